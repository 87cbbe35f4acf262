<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The last release of Kafka Streams that has StreamsEosTest. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>jackdaw</groupId><artifactId>streams-eos</artifactId><version>1</version><packaging>pom</packaging>
  <properties><maven.compiler.release>25</maven.compiler.release><kafka>4.2.2</kafka><log4j>2.26.1</log4j></properties>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>${kafka}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>${kafka}</version><classifier>test</classifier></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>${kafka}</version><classifier>test</classifier></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>${log4j}</version></dependency>
  </dependencies>
</project>
