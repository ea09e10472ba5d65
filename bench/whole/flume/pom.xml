<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>forebay.peers</groupId>
  <artifactId>flume</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <flume.version>1.11.0</flume.version>
    <!-- The source asks for 2.7.2, with a class of kafka_2.13 that it names and never runs. -->
    <kafka.version>4.4.0</kafka.version>
    <slf4j.version>1.7.36</slf4j.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.flume</groupId><artifactId>flume-ng-node</artifactId><version>${flume.version}</version>
      <exclusions>
        <exclusion><groupId>org.apache.flume.flume-ng-channels</groupId><artifactId>flume-jdbc-channel</artifactId></exclusion>
        <exclusion><groupId>org.apache.flume.flume-ng-sinks</groupId><artifactId>flume-hdfs-sink</artifactId></exclusion>
        <exclusion><groupId>org.apache.flume.flume-ng-sinks</groupId><artifactId>flume-irc-sink</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>org.apache.flume.flume-ng-sources</groupId><artifactId>flume-kafka-source</artifactId><version>${flume.version}</version></dependency>
    <dependency><groupId>org.apache.flume.flume-ng-channels</groupId><artifactId>flume-file-channel</artifactId><version>${flume.version}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>${kafka.version}</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>${slf4j.version}</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>${slf4j.version}</version></dependency>
  </dependencies>
</project>
