<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Avro, in the release that defines the behaviour of schemas/avro. 1.12.2 refuses {"type": NAME} for a named type. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>jackdaw</groupId><artifactId>avro</artifactId><version>1</version><packaging>pom</packaging>
  <properties><maven.compiler.release>25</maven.compiler.release></properties>
  <dependencies>
    <dependency><groupId>org.apache.avro</groupId><artifactId>avro</artifactId><version>1.12.1</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>2.0.20</version></dependency>
  </dependencies>
</project>
