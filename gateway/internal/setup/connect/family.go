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
	class string
	// keys has all settings that the connector reads. Its rules may also cover those of related connectors.
	keys      keySet
	rules     []Rule
	translate func(*pipeline) []sink
	// groupOf returns the group with the connector's offsets. It is nil if that is the group of its consumers.
	groupOf func(settings) string
	// keepsJSON reports whether the connector writes JSON in the form in which it arrives. It may be nil.
	keepsJSON func(settings) bool
	// logicalTypes is nil if the connector decodes Connect's own types, or none if it writes JSON.
	logicalTypes func(settings) logicalTypes
	// prefersOwnFolders is true if each listed topic gets a sink, however many there are.
	prefersOwnFolders bool
	commitsEarly      bool
}

func families() []*family {
	const tabularClass = "io.tabular.iceberg.connect.IcebergSinkConnector"
	return []*family{
		{title: "Confluent JDBC", class: "io.confluent.connect.jdbc.JdbcSinkConnector", keys: confluentJDBCKeys, rules: jdbcRules, translate: (*pipeline).jdbc, logicalTypes: typesOfJDBC},
		{title: "Aiven JDBC", class: "io.aiven.connect.jdbc.JdbcSinkConnector", keys: aivenJDBCKeys, rules: jdbcRules, translate: (*pipeline).jdbc, logicalTypes: typesOfJDBC},
		{title: "Debezium JDBC", class: "io.debezium.connector.jdbc.JdbcSinkConnector", keys: debeziumJDBCKeys, rules: debeziumRules, translate: (*pipeline).debeziumJDBC, logicalTypes: always(debeziumTypes)},
		storageFamily("Confluent S3", "io.confluent.connect.s3.S3SinkConnector", s3Keys, s3Rules, (*pipeline).s3),
		storageFamily("Confluent GCS", "io.confluent.connect.gcs.GcsSinkConnector", gcsKeys, gcsRules, (*pipeline).gcs),
		storageFamily("Confluent Azure Blob Storage", "io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector", azureKeys, azureRules, (*pipeline).azure),
		{title: "Confluent Elasticsearch", class: elasticsearchClass, keys: confluentSearchKeys, rules: searchRules, translate: (*pipeline).search, logicalTypes: always(timesAsNumber)},
		{title: "Aiven Elasticsearch", class: aivenElasticsearchClass, keys: sharedSearchKeys, rules: searchRules, translate: (*pipeline).search, logicalTypes: always(timesAsNumber)},
		{title: "Aiven OpenSearch", class: "io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector", keys: openSearchKeys, rules: searchRules, translate: (*pipeline).search, logicalTypes: always(timesAsNumber)},
		icebergFamily("Apache Iceberg", "org.apache.iceberg.connect.IcebergSinkConnector", apacheIcebergKeys, nil),
		icebergFamily("Tabular Iceberg", tabularClass, tabularKeys, controlGroup),
		icebergFamily("Tabular Iceberg 0.4", tabularClass, earlyTabularKeys, controlGroup),
		{
			title: "FileStream", class: "org.apache.kafka.connect.file.FileStreamSinkConnector", keys: "file", rules: fileStreamRules, translate: (*pipeline).fileStream,
			keepsJSON: func(settings) bool { return true },
		},
	}
}

func storageFamily(title, class string, keys keySet, own []Rule, translate func(*pipeline) []sink) *family {
	return &family{
		title: title, class: class, keys: keys, rules: slices.Concat(own, storageRules), translate: translate,
		keepsJSON: func(s settings) bool { return !hasTypedObjects(s) }, prefersOwnFolders: true,
	}
}

func icebergFamily(title, class string, keys keySet, groupOf func(settings) string) *family {
	rules := slices.Concat(icebergRules, under("iceberg.catalog.", catalogRules))
	return &family{title: title, class: class, keys: keys, rules: rules, translate: (*pipeline).iceberg, groupOf: groupOf, commitsEarly: true}
}

// familyOf returns nil for an unknown class. It ignores case, because Aiven has changed the spelling of OpenSearch.
// Of several connectors with that name, it returns the first that knows the most of the settings.
func familyOf(class string, keys []string) (best *family) {
	mostKnown := -1
	for _, f := range families() {
		short := f.class[strings.LastIndex(f.class, ".")+1:]
		if !strings.EqualFold(class, f.class) && !strings.EqualFold(class, short) && !strings.EqualFold(class+"Connector", short) {
			continue
		}
		if known := len(slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !f.keys.has(key) })); known > mostKnown {
			best, mostKnown = f, known
		}
	}
	return best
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
