<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>precedence</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-kafka</artifactId><version>4.2.1</version></dependency>
    <!-- It brings Quarkus's core, SmallRye Config, and the SnakeYAML that Spring Boot needs too. -->
    <dependency><groupId>io.quarkus</groupId><artifactId>quarkus-config-yaml</artifactId><version>3.38.1</version></dependency>
  </dependencies>
</project>
