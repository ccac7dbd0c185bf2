<?xml version="1.0" encoding="UTF-8"?>
<!-- A user's project. `check` runs a copy of it with the profile `old` or `new`; -Dboot and -Dtestcontainers choose other releases. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>trial</groupId>
  <artifactId>trial-swap-tests</artifactId>
  <version>0</version>

  <properties>
    <maven.compiler.release>${java}</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <argLine>-XX:TieredStopAtLevel=1</argLine>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>org.testcontainers</groupId><artifactId>testcontainers-bom</artifactId><version>${testcontainers}</version>
        <type>pom</type><scope>import</scope>
      </dependency>
      <dependency>
        <groupId>org.springframework.boot</groupId><artifactId>spring-boot-dependencies</artifactId><version>${boot}</version>
        <type>pom</type><scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <!-- This scope keeps the jar under test out of the local repository. -->
    <dependency>
      <groupId>trial</groupId><artifactId>trial-swap</artifactId><version>0</version>
      <scope>system</scope><systemPath>${project.basedir}/trial-swap.jar</systemPath>
    </dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-test</artifactId></dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-testcontainers</artifactId></dependency>
    <dependency><groupId>org.springframework.kafka</groupId><artifactId>spring-kafka</artifactId></dependency>
    <dependency><groupId>org.springframework.kafka</groupId><artifactId>spring-kafka-test</artifactId></dependency>
  </dependencies>

  <profiles>
    <!-- It stands for a project that has not been upgraded, and has no launcher of its own. -->
    <profile>
      <id>old</id>
      <properties><set>old</set><java>17</java><boot>3.1.12</boot><testcontainers>1.19.8</testcontainers><surefire>2.22.2</surefire></properties>
      <dependencies>
        <dependency><groupId>org.testcontainers</groupId><artifactId>kafka</artifactId></dependency>
        <dependency><groupId>org.testcontainers</groupId><artifactId>junit-jupiter</artifactId></dependency>
        <dependency><groupId>org.junit.vintage</groupId><artifactId>junit-vintage-engine</artifactId></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>new</id>
      <properties><set>new</set><java>25</java><boot>4.2.1</boot><testcontainers>2.0.5</testcontainers><surefire>3.7.0</surefire></properties>
      <dependencies>
        <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-kafka</artifactId></dependency>
        <dependency><groupId>org.testcontainers</groupId><artifactId>testcontainers-kafka</artifactId></dependency>
        <dependency><groupId>org.testcontainers</groupId><artifactId>testcontainers-junit-jupiter</artifactId></dependency>
        <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-launcher</artifactId></dependency>
      </dependencies>
    </profile>
  </profiles>

  <build>
    <testResources>
      <testResource><directory>common</directory><includes><include>*.xml</include></includes></testResource>
    </testResources>
    <plugins>
      <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <compileSourceRoots><root>${project.basedir}/common</root><root>${project.basedir}/${set}</root></compileSourceRoots>
          <proc>none</proc>
          <skipMain>true</skipMain>
        </configuration>
      </plugin>
      <plugin><artifactId>maven-surefire-plugin</artifactId><version>${surefire}</version></plugin>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <configuration><outputFile>target/classpath</outputFile></configuration>
      </plugin>
    </plugins>
  </build>
</project>
