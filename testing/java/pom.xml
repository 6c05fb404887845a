<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.github.chronik</groupId>
  <artifactId>chroniktest</artifactId>
  <version>local</version>
  <description>A Kafka-compatible cluster for tests, as an extension of JUnit Jupiter</description>
  <url>https://github.com/chronik/chronik</url>
  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>
  <properties>
    <!-- The oldest Java of JUnit 6 and Spring Boot. -->
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <output>target</output>
  </properties>
  <dependencies>
    <!-- The oldest JUnit that works, that of Spring Boot 3.2. Users bring their own. -->
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <version>5.10.5</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
  <build>
    <directory>${output}</directory>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <compilerArgs>
            <arg>-Xlint:all</arg>
            <arg>-Werror</arg>
          </compilerArgs>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
