package io.dlock.benchmarks;

import java.io.File;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;

import org.jspecify.annotations.Nullable;

/**
 * Loads another build of dlock, and a copy of the benchmarks that uses it. All other
 * classes are shared, so both builds run on equally warm libraries.
 */
final class BaselineClassLoader extends URLClassLoader {

	/**
	 * Creates a class loader.
	 * @param classPath the jars of the other build
	 */
	BaselineClassLoader(String classPath) throws IOException {
		super(new URL[0], BaselineClassLoader.class.getClassLoader());
		for (String jar : classPath.split(File.pathSeparator, -1)) {
			addURL(Path.of(jar).toRealPath().toUri().toURL());
		}
		addURL(BaselineClassLoader.class.getProtectionDomain().getCodeSource().getLocation());
	}

	@Override
	protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
		if (!name.startsWith("io.dlock.")) {
			return super.loadClass(name, resolve);
		}
		Class<?> loaded = findLoadedClass(name);
		return (loaded != null) ? loaded : findClass(name);
	}

	@Override
	public @Nullable URL getResource(String name) {
		return name.startsWith("io/dlock/") ? findResource(name) : super.getResource(name);
	}

}
