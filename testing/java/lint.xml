<?xml version="1.0" encoding="UTF-8"?>
<!-- For make lint: compiles the examples against the library's sources. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.github.chronik</groupId>
  <artifactId>lint</artifactId>
  <version>local</version>
  <packaging>pom</packaging>
  <modules>
    <module>pom.xml</module>
    <module>example</module>
    <module>example-spring</module>
  </modules>
</project>
