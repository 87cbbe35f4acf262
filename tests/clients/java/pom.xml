<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache's Java client and its command line tools, for the tests in this directory only. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>jackdaw</groupId><artifactId>clients</artifactId><version>1</version><packaging>pom</packaging>
  <properties><maven.compiler.release>25</maven.compiler.release><kafka>4.4.0</kafka><log4j>2.26.1</log4j></properties>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${kafka}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>${kafka}</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>${log4j}</version></dependency>
  </dependencies>
</project>
