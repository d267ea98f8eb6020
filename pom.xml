<?xml version="1.0" encoding="UTF-8"?>
<!--
  The build of pgraft: the Java engine, and by the NAR plugin the C extension that hosts it.

  Every version stands in <properties>. The Makefile is the usual way in; it sets
    revision                 the content of the file VERSION
    pgraft.extension         the version of the extension
    pgraft.build.directory   a separate directory for each PostgreSQL version
    pg.include               the server's header directory; without it no C is compiled, so that
                             `mvn test` works on a machine without PostgreSQL
    pgraft.libjvm            the libjvm.so that the extension loads unless pgraft.libjvm is set
    pgraft.liblmdb           the system's LMDB, the same one for C and Java
-->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>org.pgraft</groupId>
  <artifactId>pgraft</artifactId>
  <version>${revision}</version>
  <packaging>jar</packaging>
  <name>pgraft</name>
  <description>Automatic failover inside PostgreSQL</description>
  <licenses>
    <license>
      <name>MIT</name>
    </license>
  </licenses>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2025-01-01T00:00:00Z</project.build.outputTimestamp>
    <maven.compiler.release>25</maven.compiler.release>

    <!-- what the engine runs on -->
    <ratis.version>3.3.1</ratis.version>
    <lmdbjava.version>0.10.0</lmdbjava.version>
    <jna.version>5.19.1</jna.version>
    <simpleclient.version>0.16.0</simpleclient.version>
    <slf4j.version>2.0.20</slf4j.version>

    <!-- what the program pgraft runs on, in addition to JNA -->
    <picocli.version>4.7.7</picocli.version>
    <gson.version>2.15.0</gson.version>
    <ascii-table.version>1.13.0</ascii-table.version>
    <bouncycastle.version>1.87</bouncycastle.version>

    <!-- what the tests run on -->
    <junit.version>5.14.5</junit.version>
    <testcontainers.version>2.0.5</testcontainers.version>
    <postgresql.version>42.7.15</postgresql.version>
    <archunit.version>1.5.1</archunit.version>

    <!-- what the build runs on -->
    <nar.plugin.version>3.10.1</nar.plugin.version>
    <clean.plugin.version>3.5.0</clean.plugin.version>
    <compiler.plugin.version>3.16.0</compiler.plugin.version>
    <dependency.plugin.version>3.11.0</dependency.plugin.version>
    <enforcer.plugin.version>3.8.0</enforcer.plugin.version>
    <exec.plugin.version>3.8.1</exec.plugin.version>
    <jar.plugin.version>3.5.1</jar.plugin.version>
    <resources.plugin.version>3.5.0</resources.plugin.version>
    <cyclonedx.plugin.version>2.9.3</cyclonedx.plugin.version>
    <surefire.plugin.version>3.7.0</surefire.plugin.version>
    <spotless.plugin.version>3.12.0</spotless.plugin.version>
    <formatter.version>2.103.0</formatter.version>
    <!-- must be the version of protobuf in Ratis: shaded.protobuf.version in its pom.xml -->
    <protoc.version>3.25.9</protoc.version>
    <protoc.platform>linux-x86_64</protoc.platform>
    <jacoco.version>0.8.16</jacoco.version>
    <errorprone.version>2.54.0</errorprone.version>

    <!-- set by the Makefile -->
    <revision>0</revision>
    <pgraft.extension>0</pgraft.extension>
    <pgraft.build.directory>${project.basedir}/target</pgraft.build.directory>
    <pgraft.libjvm>libjvm.so</pgraft.libjvm>
    <pgraft.liblmdb>/usr/lib/x86_64-linux-gnu/liblmdb.so.0</pgraft.liblmdb>

    <!-- which tests run; targets of the Makefile such as "it" and "chaos" pick others -->
    <test.groups/>
    <test.order>alphabetical</test.order>
    <test.excludedGroups>cluster,guard,chaos,soak,mutations,bench,kubernetes</test.excludedGroups>
    <!-- further options for the JVM of the tests -->
    <test.options/>
    <test.agent/>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.apache.ratis</groupId>
      <artifactId>ratis-server</artifactId>
      <version>${ratis.version}</version>
      <exclusions>
        <!-- org.pgraft.consensus.ratis.RaftMetrics stands in its place -->
        <exclusion>
          <groupId>org.apache.ratis</groupId>
          <artifactId>ratis-metrics-default</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>org.apache.ratis</groupId>
      <artifactId>ratis-client</artifactId>
      <version>${ratis.version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.ratis</groupId>
      <artifactId>ratis-metrics-api</artifactId>
      <version>${ratis.version}</version>
    </dependency>
    <dependency>
      <groupId>org.lmdbjava</groupId>
      <artifactId>lmdbjava</artifactId>
      <version>${lmdbjava.version}</version>
      <exclusions>
        <!-- the system's liblmdb serves both C and Java -->
        <exclusion>
          <groupId>org.lmdbjava</groupId>
          <artifactId>native</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>net.java.dev.jna</groupId>
      <artifactId>jna</artifactId>
      <version>${jna.version}</version>
    </dependency>
    <dependency>
      <groupId>io.prometheus</groupId>
      <artifactId>simpleclient</artifactId>
      <version>${simpleclient.version}</version>
    </dependency>
    <dependency>
      <groupId>io.prometheus</groupId>
      <artifactId>simpleclient_common</artifactId>
      <version>${simpleclient.version}</version>
    </dependency>
    <dependency>
      <groupId>io.prometheus</groupId>
      <artifactId>simpleclient_hotspot</artifactId>
      <version>${simpleclient.version}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
      <version>${slf4j.version}</version>
    </dependency>
    <dependency>
      <!-- protobuf logs through java.util.logging -->
      <groupId>org.slf4j</groupId>
      <artifactId>jul-to-slf4j</artifactId>
      <version>${slf4j.version}</version>
    </dependency>

    <!-- For the program pgraft. The scope keeps them out of the worker. -->
    <dependency>
      <groupId>info.picocli</groupId>
      <artifactId>picocli</artifactId>
      <version>${picocli.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>com.google.code.gson</groupId>
      <artifactId>gson</artifactId>
      <version>${gson.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>com.github.freva</groupId>
      <artifactId>ascii-table</artifactId>
      <version>${ascii-table.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.bouncycastle</groupId>
      <artifactId>bcpkix-jdk18on</artifactId>
      <version>${bouncycastle.version}</version>
      <scope>provided</scope>
    </dependency>

    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <version>${junit.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.testcontainers</groupId>
      <artifactId>testcontainers</artifactId>
      <version>${testcontainers.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.postgresql</groupId>
      <artifactId>postgresql</artifactId>
      <version>${postgresql.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.tngtech.archunit</groupId>
      <artifactId>archunit</artifactId>
      <version>${archunit.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>${slf4j.version}</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <directory>${pgraft.build.directory}</directory>
    <finalName>pgraft</finalName>
    <sourceDirectory>java</sourceDirectory>
    <testSourceDirectory>tests/java</testSourceDirectory>
    <resources>
      <resource>
        <directory>java</directory>
        <excludes>
          <exclude>**/*.java</exclude>
          <exclude>**/*.proto</exclude>
        </excludes>
      </resource>
      <resource>
        <directory>sql</directory>
        <targetPath>org/pgraft/tool/doctor</targetPath>
        <includes>
          <include>health.sql</include>
        </includes>
      </resource>
    </resources>
    <testResources>
      <testResource>
        <directory>tests/java</directory>
        <excludes>
          <exclude>**/*.java</exclude>
        </excludes>
      </testResource>
    </testResources>

    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>${enforcer.plugin.version}</version>
        <executions>
          <execution>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <requireJavaVersion>
                  <version>${maven.compiler.release}</version>
                </requireJavaVersion>
                <requireMavenVersion>
                  <version>3.10</version>
                </requireMavenVersion>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-clean-plugin</artifactId>
        <version>${clean.plugin.version}</version>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-resources-plugin</artifactId>
        <version>${resources.plugin.version}</version>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <version>${exec.plugin.version}</version>
        <executions>
          <execution>
            <!-- the C headers of the shared memory, translated for Java; see native/shmem/README.md -->
            <id>shared-memory</id>
            <phase>generate-sources</phase>
            <goals>
              <goal>exec</goal>
            </goals>
            <configuration>
              <executable>${java.home}/bin/java</executable>
              <arguments>
                <argument>-XX:TieredStopAtLevel=1</argument>
                <argument>native/shmem/GenerateLayout.java</argument>
                <argument>native/shmem</argument>
                <argument>${project.build.directory}/generated-sources/layout</argument>
                <argument>${project.build.directory}/jni</argument>
              </arguments>
              <sourceRoot>${project.build.directory}/generated-sources/layout</sourceRoot>
            </configuration>
          </execution>
          <execution>
            <id>messages</id>
            <phase>generate-sources</phase>
            <goals>
              <goal>exec</goal>
            </goals>
            <configuration>
              <executable>${project.basedir}/scripts/generate_messages</executable>
              <arguments>
                <argument>${project.build.directory}/protoc/protoc-${protoc.version}-${protoc.platform}.exe</argument>
                <argument>${project.build.directory}/generated-sources/proto</argument>
              </arguments>
              <sourceRoot>${project.build.directory}/generated-sources/proto</sourceRoot>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>${compiler.plugin.version}</version>
        <configuration>
          <showWarnings>true</showWarnings>
          <compilerArgs>
            <!-- the class files of Ratis name annotations that are not on the class path -->
            <arg>-Xlint:all,-classfile</arg>
            <arg>-Werror</arg>
            <!-- Otherwise the JVM generates more than a hundred classes for string concatenations at each start. -->
            <arg>-XDstringConcat=inline</arg>
          </compilerArgs>
        </configuration>
        <executions>
          <execution>
            <id>default-compile</id>
            <configuration>
              <compilerArgs combine.children="append">
                <!-- the C declarations of the native methods, if there are any -->
                <arg>-h</arg>
                <arg>${project.build.directory}/jni</arg>
              </compilerArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>${surefire.plugin.version}</version>
        <configuration>
          <groups>${test.groups}</groups>
          <excludedGroups>${test.excludedGroups}</excludedGroups>
          <trimStackTrace>false</trimStackTrace>
          <!-- By default, the order depends on the file system, and a long class can run last, alone. -->
          <runOrder>${test.order}</runOrder>
          <!-- RunningTest is an extension. Classes that mostly wait ask for parallel execution. -->
          <properties>
            <configurationParameters>
              junit.jupiter.extensions.autodetection.enabled = true
              junit.jupiter.execution.parallel.enabled = true
              junit.jupiter.execution.parallel.config.strategy = fixed
              junit.jupiter.execution.parallel.config.fixed.parallelism = 8
            </configurationParameters>
          </properties>
          <!-- the flags the worker gives its JVM for lmdbjava, and threads for asynchronous calls, which often wait -->
          <argLine>
            --add-opens=java.base/java.nio=ALL-UNNAMED --add-opens=java.base/sun.nio.ch=ALL-UNNAMED
            --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow
            -Djava.util.concurrent.ForkJoinPool.common.parallelism=100 ${test.options} ${test.agent}
          </argLine>
          <!-- the engine's own SLF4J provider writes to a PostgreSQL log that is not there in a test -->
          <systemPropertyVariables>
            <slf4j.provider>org.slf4j.simple.SimpleServiceProvider</slf4j.provider>
            <slf4j.internal.verbosity>WARN</slf4j.internal.verbosity>
            <org.slf4j.simpleLogger.defaultLogLevel>error</org.slf4j.simpleLogger.defaultLogLevel>
            <lmdbjava.native.lib>${pgraft.liblmdb}</lmdbjava.native.lib>
            <java.awt.headless>true</java.awt.headless>
          </systemPropertyVariables>
        </configuration>
      </plugin>
      <plugin>
        <!-- only by "make format" and "make lint" -->
        <groupId>com.diffplug.spotless</groupId>
        <artifactId>spotless-maven-plugin</artifactId>
        <version>${spotless.plugin.version}</version>
        <configuration>
          <java>
            <includes>
              <include>java/**/*.java</include>
              <include>native/**/*.java</include>
              <include>tests/java/**/*.java</include>
            </includes>
            <palantirJavaFormat>
              <version>${formatter.version}</version>
              <formatJavadoc>true</formatJavadoc>
            </palantirJavaFormat>
          </java>
        </configuration>
      </plugin>
      <plugin>
        <!-- only by "make sbom" -->
        <groupId>org.cyclonedx</groupId>
        <artifactId>cyclonedx-maven-plugin</artifactId>
        <version>${cyclonedx.plugin.version}</version>
        <configuration>
          <outputFormat>json</outputFormat>
          <outputName>bom</outputName>
          <includeTestScope>false</includeTestScope>
          <includeProvidedScope>true</includeProvidedScope>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <version>${jar.plugin.version}</version>
        <executions>
          <execution>
            <id>default-jar</id>
            <configuration>
              <excludes>
                <exclude>org/pgraft/pooler/**</exclude>
                <exclude>org/pgraft/tool/**</exclude>
              </excludes>
            </configuration>
          </execution>
          <execution>
            <!-- the program pgraft, and the agent for PgBouncer -->
            <id>tool</id>
            <goals>
              <goal>jar</goal>
            </goals>
            <configuration>
              <classifier>tool</classifier>
              <archive>
                <manifest>
                  <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
                </manifest>
              </archive>
              <outputDirectory>${project.build.directory}/tool</outputDirectory>
              <includes>
                <include>org/pgraft/tool/**</include>
                <include>org/pgraft/pooler/**</include>
                <include>org/pgraft/shared/**</include>
              </includes>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>${dependency.plugin.version}</version>
        <executions>
          <execution>
            <id>protoc</id>
            <phase>initialize</phase>
            <goals>
              <goal>copy</goal>
            </goals>
            <configuration>
              <artifact>com.google.protobuf:protoc:${protoc.version}:exe:${protoc.platform}</artifact>
              <outputDirectory>${project.build.directory}/protoc</outputDirectory>
            </configuration>
          </execution>
          <execution>
            <id>engine-libraries</id>
            <phase>package</phase>
            <goals>
              <goal>copy-dependencies</goal>
            </goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <outputDirectory>${project.build.directory}/lib</outputDirectory>
              <overWriteSnapshots>true</overWriteSnapshots>
            </configuration>
          </execution>
          <execution>
            <id>tool-libraries</id>
            <phase>package</phase>
            <goals>
              <goal>copy-dependencies</goal>
            </goals>
            <configuration>
              <!-- packaging/installed/pgraft has the same list -->
              <includeArtifactIds>
                picocli,gson,ascii-table,jna,bcpkix-jdk18on,bcprov-jdk18on,bcutil-jdk18on
              </includeArtifactIds>
              <outputDirectory>${project.build.directory}/tool</outputDirectory>
              <stripVersion>true</stripVersion>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- the C extension; the one place where C is compiled -->
      <id>native</id>
      <activation>
        <property>
          <name>pg.include</name>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>com.github.maven-nar</groupId>
            <artifactId>nar-maven-plugin</artifactId>
            <version>${nar.plugin.version}</version>
            <executions>
              <execution>
                <id>extension</id>
                <phase>process-classes</phase>
                <goals>
                  <goal>nar-validate</goal>
                  <goal>nar-compile</goal>
                </goals>
              </execution>
            </executions>
            <configuration>
              <!-- JDK 10 and later write the headers with javac -h -->
              <javah>
                <skip>true</skip>
              </javah>
              <java>
                <include>true</include>
                <!-- libjvm is opened by the worker after the fork, never linked -->
                <link>false</link>
              </java>
              <c>
                <name>gcc</name>
                <sourceDirectory>${project.basedir}/native</sourceDirectory>
                <includes>
                  <include>**/*.c</include>
                </includes>
                <includePaths>
                  <includePath>${project.build.directory}/jni</includePath>
                </includePaths>
                <clearDefaultOptions>true</clearDefaultOptions>
                <options>
                  <option>-c</option>
                  <!-- an option, since NAR copies whole include paths -->
                  <option>-isystem${pg.include}</option>
                  <option>-I${project.basedir}/native</option>
                  <option>-D_GNU_SOURCE</option>
                  <option>-DPGRAFT_LIBJVM="${pgraft.libjvm}"</option>
                  <option>-DPGRAFT_VERSION="${pgraft.extension}"</option>
                  <option>-std=gnu11</option>
                  <!-- The Makefile writes this file, and the one for the linker. -->
                  <option>@${project.build.directory}/compiler.flags</option>
                  <option>-fPIC</option>
                  <option>-fvisibility=hidden</option>
                  <!-- PostgreSQL 15 leaves it empty; later versions define the same -->
                  <option>-DPGDLLEXPORT=__attribute__((visibility("default")))</option>
                  <!-- PostgreSQL's headers rely on these -->
                  <option>-fno-strict-aliasing</option>
                  <option>-fwrapv</option>
                  <option>-fexcess-precision=standard</option>
                  <option>-Wall</option>
                  <option>-Wextra</option>
                  <option>-Werror</option>
                  <option>-Wmissing-prototypes</option>
                  <option>-Wvla</option>
                  <!-- a function of SQL without arguments does not look at fcinfo -->
                  <option>-Wno-unused-parameter</option>
                </options>
              </c>
              <linker>
                <options>
                  <option>@${project.build.directory}/linker.flags</option>
                </options>
                <sysLibs>
                  <sysLib>
                    <name>lmdb</name>
                    <type>shared</type>
                  </sysLib>
                </sysLibs>
              </linker>
              <libraries>
                <library>
                  <type>plugin</type>
                  <linkCPP>false</linkCPP>
                </library>
              </libraries>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- protoc has other names for the processors than Java -->
    <profile>
      <id>aarch64</id>
      <activation>
        <os>
          <arch>aarch64</arch>
        </os>
      </activation>
      <properties>
        <protoc.platform>linux-aarch_64</protoc.platform>
      </properties>
    </profile>
    <profile>
      <id>ppc64le</id>
      <activation>
        <os>
          <arch>ppc64le</arch>
        </os>
      </activation>
      <properties>
        <protoc.platform>linux-ppcle_64</protoc.platform>
      </properties>
    </profile>
    <profile>
      <id>s390x</id>
      <activation>
        <os>
          <arch>s390x</arch>
        </os>
      </activation>
      <properties>
        <protoc.platform>linux-s390_64</protoc.platform>
      </properties>
    </profile>
    <profile>
      <!-- static analysis with Error Prone, by "make analyze" -->
      <id>analyze</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-compiler-plugin</artifactId>
            <configuration>
              <compilerArgs combine.children="append">
                <arg>-XDcompilePolicy=simple</arg>
                <arg>--should-stop=ifError=FLOW</arg>
                <arg>-Xlint:-processing</arg>
                <arg>-Xplugin:ErrorProne -XepExcludedPaths:.*/generated-sources/proto/.* ${errorprone.options}</arg>
              </compilerArgs>
              <annotationProcessorPaths>
                <path>
                  <groupId>com.google.errorprone</groupId>
                  <artifactId>error_prone_core</artifactId>
                  <version>${errorprone.version}</version>
                </path>
              </annotationProcessorPaths>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- JaCoCo and gcov, by "make coverage"; see tests/coverage -->
      <id>coverage</id>
      <activation>
        <property>
          <name>env.PGRAFT_COVERAGE</name>
        </property>
      </activation>
      <properties>
        <jacoco.directory>${project.build.directory}/jacoco</jacoco.directory>
        <test.agent>
          "-javaagent:${jacoco.directory}/agent.jar=destfile=${jacoco.directory}/tests.exec,includes=org.pgraft.*"
        </test.agent>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-dependency-plugin</artifactId>
            <executions>
              <execution>
                <id>jacoco</id>
                <phase>package</phase>
                <goals>
                  <goal>copy</goal>
                </goals>
                <configuration>
                  <outputDirectory>${jacoco.directory}</outputDirectory>
                  <artifactItems>
                    <artifactItem>
                      <groupId>org.jacoco</groupId>
                      <artifactId>org.jacoco.agent</artifactId>
                      <version>${jacoco.version}</version>
                      <classifier>runtime</classifier>
                      <destFileName>agent.jar</destFileName>
                    </artifactItem>
                    <artifactItem>
                      <groupId>org.jacoco</groupId>
                      <artifactId>org.jacoco.cli</artifactId>
                      <version>${jacoco.version}</version>
                      <classifier>nodeps</classifier>
                      <destFileName>cli.jar</destFileName>
                    </artifactItem>
                  </artifactItems>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>com.github.maven-nar</groupId>
            <artifactId>nar-maven-plugin</artifactId>
            <version>${nar.plugin.version}</version>
            <configuration>
              <c>
                <options combine.children="append">
                  <option>--coverage</option>
                  <option>-O0</option>
                  <option>-U_FORTIFY_SOURCE</option>
                  <option>-fprofile-abs-path</option>
                  <!-- All processes share the counters, and counters.ld finds them by their sections. -->
                  <option>-fprofile-update=atomic</option>
                  <option>-fdata-sections</option>
                  <!-- Otherwise gcov resets the counters at fork() and exec(). -->
                  <option>-fno-builtin</option>
                </options>
              </c>
              <linker>
                <options combine.children="append">
                  <option>--coverage</option>
                </options>
              </linker>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
