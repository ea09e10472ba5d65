package debezium

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/test/realkafka"
)

// connectVersion is the newest release of Kafka Connect that runs [IcebergSink]. Kafka 4.4 has moved
// the class AppInfoParser, which that connector uses.
const connectVersion = "4.3.2"

// Plugin is a connector's artifacts in Maven Central, with spaces between them.
type Plugin string

// The plugins. Later versions of the JDBC sink need jars that Maven Central lacks.
const (
	PostgresSource Plugin = "io.debezium:debezium-connector-postgres:3.7.1.Final"
	MySQLSource    Plugin = "io.debezium:debezium-connector-mysql:3.7.1.Final"
	JDBCSink       Plugin = "io.debezium:debezium-connector-jdbc:3.3.1.Final"
	IcebergSink    Plugin = "org.apache.iceberg:iceberg-kafka-connect:1.12.0 " +
		"org.apache.iceberg:iceberg-parquet:1.12.0 org.apache.iceberg:iceberg-orc:1.12.0 " +
		"org.apache.hadoop:hadoop-client-api:3.5.0 org.apache.hadoop:hadoop-client-runtime:3.5.0"
	FileSink Plugin = "org.apache.kafka:connect-file:" + connectVersion
	// AvroConverter is Apicurio's, because Confluent's is not in Maven Central.
	AvroConverter Plugin = "io.apicurio:apicurio-registry-utils-converter:2.6.13.Final"
)

const log4j = `status=error
rootLogger.level=warn
rootLogger.appenderRef.console.ref=console
appender.console.type=Console
appender.console.name=console
appender.console.layout.type=PatternLayout
appender.console.layout.pattern=%d %p %c{1} %m%n
`

// onlyCentral keeps Maven away from the vendors' repositories that Debezium's POMs name.
const onlyCentral = `<settings><mirrors><mirror>
<id>none</id><mirrorOf>*,!central</mirrorOf><url>file:///nonexistent</url>
</mirror></mirrors></settings>`

func workerJars(tb testing.TB) string {
	tb.Helper()
	return fetch(tb, "", "org.apache.kafka:connect-runtime:"+connectVersion,
		"org.apache.logging.log4j:log4j-slf4j-impl:2.26.1", "org.apache.logging.log4j:log4j-core:2.26.1")
}

// jars leaves out what the plugin must share with the worker.
func (p Plugin) jars(tb testing.TB) string {
	tb.Helper()
	shared := "connect-api,kafka-clients,slf4j-api"
	if p == AvroConverter {
		shared += ",connect-json"
	}
	if p == JDBCSink {
		shared += ",jackson-core,jackson-databind,jackson-annotations"
	}
	return fetch(tb, shared, strings.Fields(string(p))...)
}

// fetch returns a directory of [realkafka.Fetch].
func fetch(tb testing.TB, exclude string, artifacts ...string) string {
	tb.Helper()
	pom := fmt.Appendf(nil, `<project><modelVersion>4.0.0</modelVersion><packaging>pom</packaging>
<groupId>forebay.test</groupId><artifactId>debezium</artifactId><version>1</version>
<properties><includeScope>runtime</includeScope><excludeArtifactIds>%s</excludeArtifactIds></properties>
<dependencies>`, exclude)
	for _, artifact := range artifacts {
		part := strings.Split(artifact, ":")
		pom = fmt.Appendf(pom, "<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>",
			part[0], part[1], part[2])
	}
	var flags []string
	if _, err := os.Stat(os.ExpandEnv("$HOME/.m2/settings.xml")); err != nil {
		// The user's own would be replaced.
		flags = []string{"-s", filepath.Join(tb.TempDir(), "settings.xml")}
		check(tb, os.WriteFile(flags[1], []byte(onlyCentral), 0o644))
	}
	dir, err := realkafka.Fetch(strings.Split(artifacts[0], ":")[1], append(pom, "</dependencies></project>"...), []byte(log4j), flags...)
	check(tb, err)
	return dir
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
