<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
		xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
		xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
	<modelVersion>4.0.0</modelVersion>

	<parent>
		<groupId>io.dlock</groupId>
		<artifactId>dlock</artifactId>
		<version>0.1.0-SNAPSHOT</version>
		<relativePath>../../pom.xml</relativePath>
	</parent>
	<artifactId>races</artifactId>
	<name>dlock races</name>
	<description>Searches the lease engine and jobs for races under a controlled thread scheduler</description>

	<properties>
		<maven.install.skip>true</maven.install.skip>
		<maven.deploy.skip>true</maven.deploy.skip>
		<fray.version>0.9.2</fray.version>
	</properties>

	<dependencies>
		<dependency>
			<groupId>io.dlock</groupId>
			<artifactId>dlock-core</artifactId>
			<version>${project.version}</version>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>io.dlock</groupId>
			<artifactId>dlock-core</artifactId>
			<version>${project.version}</version>
			<type>test-jar</type>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>io.dlock</groupId>
			<artifactId>dlock-jobs</artifactId>
			<version>${project.version}</version>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>org.springframework</groupId>
			<artifactId>spring-context</artifactId>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>org.springframework</groupId>
			<artifactId>spring-tx</artifactId>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>org.springframework.boot</groupId>
			<artifactId>spring-boot</artifactId>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>ch.qos.logback</groupId>
			<artifactId>logback-classic</artifactId>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>org.junit.jupiter</groupId>
			<artifactId>junit-jupiter</artifactId>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>org.assertj</groupId>
			<artifactId>assertj-core</artifactId>
			<scope>test</scope>
		</dependency>
		<dependency>
			<groupId>org.pastalab.fray</groupId>
			<artifactId>fray-junit</artifactId>
			<version>${fray.version}</version>
			<scope>test</scope>
		</dependency>
		<!-- Only for the timeouts of tests, so transitive dependencies are excluded. -->
		<dependency>
			<groupId>io.dlock</groupId>
			<artifactId>dlock-fixtures</artifactId>
			<version>${project.version}</version>
			<scope>test</scope>
			<exclusions>
				<exclusion>
					<groupId>*</groupId>
					<artifactId>*</artifactId>
				</exclusion>
			</exclusions>
		</dependency>
		<dependency>
			<groupId>org.awaitility</groupId>
			<artifactId>awaitility</artifactId>
			<scope>test</scope>
		</dependency>
	</dependencies>

	<build>
		<plugins>
			<!-- Instruments a copy of the JDK in target/fray, and sets the properties "jvm" and "argLine" for Surefire. -->
			<plugin>
				<groupId>org.pastalab.fray.maven</groupId>
				<artifactId>fray-plugins-maven</artifactId>
				<version>${fray.version}</version>
				<executions>
					<execution>
						<phase>process-test-classes</phase>
						<goals>
							<goal>prepare-fray</goal>
						</goals>
					</execution>
				</executions>
			</plugin>
			<plugin>
				<groupId>org.apache.maven.plugins</groupId>
				<artifactId>maven-surefire-plugin</artifactId>
				<configuration>
					<includes>
						<include>*Races</include>
					</includes>
					<forkCount>1</forkCount>
					<failIfNoSpecifiedTests>true</failIfNoSpecifiedTests>
					<failIfNoTests>true</failIfNoTests>
					<argLine>@{argLine} -Xmx512m -XX:+UseSerialGC</argLine>
				</configuration>
			</plugin>
		</plugins>
	</build>

</project>
