<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Flink and its Kafka connector. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>jackdaw</groupId><artifactId>flink</artifactId><version>1</version><packaging>pom</packaging>
  <properties><maven.compiler.release>25</maven.compiler.release><flink>2.3.0</flink><log4j>2.26.1</log4j></properties>
  <dependencies>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-clients</artifactId><version>${flink}</version></dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-streaming-java</artifactId><version>${flink}</version></dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-connector-base</artifactId><version>${flink}</version></dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-connector-kafka</artifactId><version>5.0.0-2.2</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>${log4j}</version></dependency>
  </dependencies>
</project>
