package io.dlock;

import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.FieldVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.core.io.ClassPathResource;
import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the methods and fields which dlock uses exist. This matters on the oldest
 * Spring Boot, which runs the classes that were compiled against the latest libraries.
 */
@Tag("slow")
@Tag("oldest")
class LinkageTests {

	private final Map<String, ClassFile> classes = new HashMap<>();

	@Test
	void everyReferencedMemberExists() throws IOException {
		Set<Member> references = new HashSet<>();
		for (Resource file : new PathMatchingResourcePatternResolver().getResources("classpath*:io/dlock/**/*.class")) {
			if (!file.getURL().toString().matches(".*(test-classes|-tests\\.jar|fixtures).*")) {
				references.addAll(new ClassFile(file).references);
			}
		}
		Set<String> missing = new TreeSet<>();
		for (Member member : references) {
			if (!member.owner().matches("(\\[|java/).*") && !exists(member.owner(), member.signature())) {
				missing.add(member.owner() + "." + member.signature());
			}
		}
		// dlock checks that these are available before it uses them.
		missing.removeIf((member) -> member.contains("MaintNotificationsConfig"));
		assertThat(references).anyMatch((member) -> member.owner().startsWith("com/zaxxer/"));
		assertThat(missing).isEmpty();
	}

	private boolean exists(String owner, String signature) throws IOException {
		if (!this.classes.containsKey(owner)) {
			this.classes.put(owner, new ClassFile(new ClassPathResource(owner + ".class")));
		}
		ClassFile type = this.classes.get(owner);
		boolean found = type.signatures.contains(signature);
		for (String supertype : type.supertypes) {
			found = found || (!signature.startsWith("<init>") && exists(supertype, signature));
		}
		return found;
	}

	private record Member(String owner, String signature) {
	}

	private static final class ClassFile extends ClassVisitor {

		private final Set<String> supertypes = new HashSet<>();

		private final Set<String> signatures = new HashSet<>();

		private final Set<Member> references = new HashSet<>();

		ClassFile(Resource file) throws IOException {
			super(SpringAsmInfo.ASM_VERSION);
			if (file.exists()) {
				ClassReader reader = new ClassReader(file.getContentAsByteArray());
				reader.accept(this, ClassReader.SKIP_DEBUG);
				this.supertypes.addAll(Set.of(reader.getInterfaces()));
				if (reader.getSuperName() != null) {
					this.supertypes.add(reader.getSuperName());
				}
			}
		}

		@Override
		public FieldVisitor visitField(int access, String field, String type, String generics, Object value) {
			this.signatures.add(field + type);
			return null;
		}

		@Override
		public MethodVisitor visitMethod(int access, String method, String type, String generics, String[] thrown) {
			this.signatures.add(method + type);
			return new MethodVisitor(SpringAsmInfo.ASM_VERSION) {

				@Override
				public void visitMethodInsn(int opcode, String owner, String name, String descriptor,
						boolean isInterface) {
					addReference(owner, name + descriptor);
				}

				@Override
				public void visitFieldInsn(int opcode, String owner, String name, String descriptor) {
					addReference(owner, name + descriptor);
				}

				@Override
				public void visitInvokeDynamicInsn(String name, String descriptor, Handle bootstrap,
						Object... arguments) {
					for (Object argument : arguments) {
						if (argument instanceof Handle target) {
							addReference(target.getOwner(), target.getName() + target.getDesc());
						}
					}
				}

			};
		}

		private void addReference(String owner, String signature) {
			this.references.add(new Member(owner, signature));
		}

	}

}
