package connect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/setup/tomldoc"
)

// family is a connector that the import supports.
type family struct {
	title string
	// class is the full name. Connect also accepts it without the package, and without the ending Connector.
	class     string
	rules     []Rule
	translate func(*pipeline) []sink
	// keepsJSON reports whether the connector writes JSON in the form in which it arrives. It may be nil.
	keepsJSON func(settings) bool
	// prefersOwnFolders is true if each listed topic gets a sink, however many there are.
	prefersOwnFolders bool
	commitsEarly      bool
}

func families() []*family {
	return []*family{
		{title: "Confluent JDBC", class: "io.confluent.connect.jdbc.JdbcSinkConnector", rules: jdbcRules, translate: (*pipeline).jdbc},
		{title: "Aiven JDBC", class: "io.aiven.connect.jdbc.JdbcSinkConnector", rules: jdbcRules, translate: (*pipeline).jdbc},
		{title: "Debezium JDBC", class: "io.debezium.connector.jdbc.JdbcSinkConnector", rules: debeziumRules, translate: (*pipeline).debeziumJDBC},
		{
			title: "Confluent S3", class: "io.confluent.connect.s3.S3SinkConnector", rules: s3Rules, translate: (*pipeline).s3,
			keepsJSON: func(s settings) bool { return s3Format(s) != parquetFormat }, prefersOwnFolders: true,
		},
		{title: "Confluent Elasticsearch", class: elasticsearchClass, rules: searchRules, translate: (*pipeline).search},
		{title: "Aiven OpenSearch", class: "io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector", rules: searchRules, translate: (*pipeline).search},
		{title: "Apache Iceberg", class: "org.apache.iceberg.connect.IcebergSinkConnector", rules: icebergRules, translate: (*pipeline).iceberg, commitsEarly: true},
		{
			title: "FileStream", class: "org.apache.kafka.connect.file.FileStreamSinkConnector", rules: fileStreamRules, translate: (*pipeline).fileStream,
			keepsJSON: func(settings) bool { return true },
		},
	}
}

// familyOf returns nil for an unknown class. It ignores case, because Aiven has changed the spelling of OpenSearch.
func familyOf(class string, settings map[string]string) *family {
	if class == "JdbcSinkConnector" && settings["connection.username"] != "" {
		class = "io.debezium.connector.jdbc.JdbcSinkConnector"
	}
	all := families()
	i := slices.IndexFunc(all, func(f *family) bool {
		short := f.class[strings.LastIndex(f.class, ".")+1:]
		return strings.EqualFold(class, f.class) || strings.EqualFold(class, short) || strings.EqualFold(class+"Connector", short)
	})
	if i < 0 {
		return nil
	}
	return all[i]
}

// gatherFor returns the key that commits at an interval in milliseconds.
func gatherFor(millis int64) tomldoc.Entry {
	interval := min(time.Duration(millis)*time.Millisecond, 24*time.Hour)
	text := fmt.Sprint(interval.Milliseconds(), "ms")
	if interval%time.Minute == 0 {
		text = fmt.Sprint(interval.Minutes(), "m")
	} else if interval%time.Second == 0 {
		text = fmt.Sprint(interval.Seconds(), "s")
	}
	return tomldoc.Inline("gather", tomldoc.Text("time", text))
}

// withoutAudit is for a sink that appends to the connector's table.
func withoutAudit() tomldoc.Entry {
	return tomldoc.Bool("audit", false).Because("the connector's table has no columns for the partition and the offset")
}
