<?xml version="1.0" encoding="UTF-8"?>
<!-- The scripts `build` and `write-agent` run this file. They set `revision` and `work`, and fill ${work}/resources. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>trial</groupId>
  <artifactId>trial-swap</artifactId>
  <version>${revision}</version>

  <properties>
    <revision>0-SNAPSHOT</revision>
    <work>${project.basedir}/../../../../target/plugins/swap-java</work>
    <jar.package>trial.swap</jar.package>
    <jar.premain>Entries</jar.premain>
    <!-- The jar joins existing projects, whose Spring may scan it and cannot read newer class files. -->
    <maven.compiler.release>11</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2020-01-01T00:00:00Z</project.build.outputTimestamp>
  </properties>

  <dependencies>
    <!-- The user's project brings these, in releases of its choice. Old ones here keep newer methods out of the code. -->
    <dependency>
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-launcher</artifactId>
      <version>1.9.2</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-engine</artifactId>
      <version>5.9.2</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.testcontainers</groupId>
      <artifactId>testcontainers</artifactId>
      <version>1.19.0</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework</groupId>
      <artifactId>spring-test</artifactId>
      <version>5.3.39</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-clients</artifactId>
      <version>3.4.1</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <directory>${work}/target</directory>
    <resources>
      <resource><directory>${work}/resources</directory></resource>
    </resources>
    <plugins>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.5.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <executions>
          <execution>
            <id>default-compile</id>
            <configuration>
              <compileSourceRoots>
                <root>${project.basedir}/src/main/java</root>
                <root>${project.basedir}/../../junit/src/main/java/trial/internal</root>
              </compileSourceRoots>
              <createMissingPackageInfoClass>false</createMissingPackageInfoClass>
              <!-- Inline concatenation spares each test run the start-up of invokedynamic. -->
              <compilerArgs><arg>-Xlint:all,-classfile,-path</arg><arg>-Werror</arg><arg>-XDstringConcat=inline</arg></compilerArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.7.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>3.5.1</version>
        <configuration>
          <archive>
            <addMavenDescriptor>false</addMavenDescriptor>
            <manifestEntries><Premain-Class>${jar.package}.${jar.premain}</Premain-Class></manifestEntries>
          </archive>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <executions>
          <execution>
            <phase>package</phase>
            <goals><goal>shade</goal></goals>
            <configuration>
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <relocations>
                <!-- trial-junit has these classes too, perhaps in another release. -->
                <relocation><pattern>trial.internal</pattern><shadedPattern>${jar.package}.shaded.internal</shadedPattern></relocation>
                <!-- The last dot spares the name of the property trial.swap. -->
                <relocation><pattern>trial.swap.</pattern><shadedPattern>${jar.package}.</shadedPattern></relocation>
              </relocations>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
