<?xml version="1.0" encoding="UTF-8"?>
<!-- Only lists the libraries that tests/applications/build downloads. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>org.pgraft</groupId>
  <artifactId>debezium-application</artifactId>
  <version>3.8.0.Final</version>

  <!-- Debezium names this repository, but Maven Central has all that it needs here. -->
  <repositories>
    <repository>
      <id>confluent</id>
      <url>file:///nonexistent</url>
    </repository>
  </repositories>

  <dependencies>
    <dependency>
      <groupId>io.debezium</groupId>
      <artifactId>debezium-embedded</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>io.debezium</groupId>
      <artifactId>debezium-connector-postgres</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
