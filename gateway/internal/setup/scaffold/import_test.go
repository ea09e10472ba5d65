package scaffold

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/gateway/internal/setup/dryrun"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/record"
	"forebay/sinks/registry/registrytest"
)

const (
	personSchema = `{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"_id","type":"string"},{"field":"ssn","type":"string"},` +
		`{"field":"at","type":"int64","name":"org.apache.kafka.connect.data.Timestamp"},{"field":"born","type":"int32","name":"io.debezium.time.Date"},` +
		`{"field":"home","type":"struct","fields":[{"field":"zip_code","type":"string"}]}]}`
	person = `{"id":1,"_id":"x","ssn":"078","at":1772359200123,"born":9000,"home":{"zip_code":"0150"}}`

	jsonWorker   = "key.converter=org.apache.kafka.connect.storage.StringConverter\nvalue.converter=org.apache.kafka.connect.json.JsonConverter\n"
	plain        = "topics=plain\nvalue.converter=org.apache.kafka.connect.json.JsonConverter\nvalue.converter.schemas.enable=false\n"
	jdbc         = "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector\ntopics=people\nconnection.url=jdbc:postgresql://db.invalid/shop\nconnection.user=u\n"
	debeziumJDBC = "connector.class=io.debezium.connector.jdbc.JdbcSinkConnector\ntopics=people\nconnection.url=jdbc:postgresql://db.invalid/shop\nconnection.username=u\n"
	search       = "connector.class=io.confluent.connect.elasticsearch.ElasticsearchSinkConnector\ntopics=people\nconnection.url=http://127.0.0.1:1\n"
	objects      = "connector.class=io.confluent.connect.s3.S3SinkConnector\ntopics=people\ns3.bucket.name=lake\nformat.class=io.confluent.connect.s3.format.json.JsonFormat\n"
	asBytes      = "format.class=io.confluent.connect.s3.format.bytearray.ByteArrayFormat\nvalue.converter=ByteArrayConverter\n"
	parquet      = "format.class=io.confluent.connect.s3.format.parquet.ParquetFormat\n"
	iceberg      = "connector.class=org.apache.iceberg.connect.IcebergSinkConnector\ntopics=people\niceberg.catalog.type=rest\niceberg.catalog.uri=http://127.0.0.1:1\n"
)

// transformed lists transforms, each as "CLASS key=value …".
func transformed(transforms ...string) string {
	var aliases []string
	var lines string
	for i, transform := range transforms {
		alias, words := fmt.Sprint("t", i), strings.Fields(transform)
		aliases, words[0] = append(aliases, alias), "type=org.apache.kafka.connect.transforms."+words[0]
		for _, word := range words {
			lines += "transforms." + alias + "." + word + "\n"
		}
	}
	return lines + "transforms=" + strings.Join(aliases, ",") + "\n"
}

// importer imports connectors for the topics of one broker.
type importer struct {
	Options
	topics  map[string][]record.Record
	cluster *kfake.Cluster
}

func importerOf(t *testing.T, topics map[string][]record.Record) importer {
	cluster := brokerWith(t, topics)
	return importer{Options{Brokers: cluster.ListenAddrs(), Kinds: builtInKinds()}, topics, cluster}
}

func newImporter(t *testing.T) importer {
	withSchema := []record.Record{{Key: []byte("k1"), Value: []byte(`{"schema":` + personSchema + `,"payload":` + person + `}`), Timestamp: 1772359200123}}
	topics := map[string][]record.Record{
		"people": withSchema, "eu.People": withSchema, "empty": nil,
		"plain": {{Key: []byte("k1"), Value: []byte(strings.ReplaceAll(person, ",", ",\n"))}},
	}
	return importerOf(t, topics)
}

// run returns the result, and the path of the configuration.
func (in importer) run(t *testing.T, worker string, connectors ...string) (*Imported, string) {
	t.Helper()
	o, dir := in.Options, t.TempDir()
	o.Path, o.ConnectWorker, o.FromConnect = filepath.Join(t.TempDir(), "forebay.toml"), filepath.Join(dir, "worker.properties"), []string{dir}
	must(t, os.WriteFile(o.ConnectWorker, []byte(jsonWorker+worker), 0o600))
	for i, text := range connectors {
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".properties")), fmt.Appendf(nil, "name=c%d\n%s", i, text), 0o600))
	}
	result, err := Import(t.Context(), o)
	must(t, err)
	return result, o.Path
}

// rows returns what the first sink would write for its first topic.
func (in importer) rows(t *testing.T, result *Imported, path string) string {
	t.Helper()
	f, err := validate.Load(path, builtInKinds())
	must(t, err)
	sink, topic := result.Connectors[0].Sinks[0], "eu.People"
	if listed := f.Sinks[sink].Topics; len(listed) > 0 {
		topic = listed[0]
	}
	var records []record.Record
	for _, rec := range in.topics[topic] {
		rec.Topic = record.LogTopic(result.Connectors[0].Receiver, topic)
		records = append(records, rec)
	}
	if len(records) == 0 {
		return ""
	}
	var out strings.Builder
	_, err = dryrun.Run(t.Context(), dryrun.Config{File: f, Sink: sink, Records: records, Warn: func(string) {}, Rows: &out, Notes: &out})
	must(t, err)
	return out.String()
}

// These connectors are not in Maven Central, so the expected rows follow their source code.
func TestAnImportedSinkWritesWhatItsConnectorWrote(t *testing.T) {
	in := newImporter(t)
	for name, c := range map[string]struct {
		connector string
		want      []string
	}{
		"JDBC keeps Debezium's numbers": {jdbc, []string{`"born":9000`, `table = "people"`, `group = "connect-c0"`, "create = false", `topics = ["people"]`}},
		"JDBC with a key that is text":  {jdbc + "insert.mode=upsert\npk.mode=record_key\npk.fields=k\ndelete.enabled=true\nfields.whitelist=ssn", []string{`{"k":"k1","ssn":"078","_topic"`, "deleteOnNil = true"}},
		"JDBC with only its key left":   {jdbc + "pk.mode=record_value\npk.fields=id\nfields.whitelist=ssn\n" + transformed("ReplaceField$Value renames=ssn:tax"), []string{`include = ["id"]`, `{"id":1,"_topic"`}},
		"JDBC with Kafka's key":         {jdbc + "pk.mode=kafka\ntopics=eu.People", []string{`"__connect_topic":"eu.People"`, `table = "eu.People"`}},
		"JDBC without quotes":           {jdbc + "topics=eu.People\nquote.sql.identifiers=never\ntable.name.format=shop.${topic}", []string{`table = "eu.people"`}},
		"Aiven's normalized names":      {aivenJDBC + "topics=eu.People\ntable.name.normalize=true\ntable.name.format=k-${topic}", []string{`table = "k_eu_People"`}},
		"a pattern with a router":       {jdbc + "topics=\ntopics.regex=eu.*\n" + transformed(`RegexRouter regex=eu\\.(.*) replacement=$1_copy`), []string{`{"table":"People_copy"`, "topicsPattern"}},
		"a pattern that needs a list":   {jdbc + "topics=\ntopics.regex=eu.*", []string{`table = "eu.People"`, "are NOT consumed"}},
		"a chain":                       {jdbc + transformed("ReplaceField$Value renames=ssn:tax,home:h", "MaskField$Value fields=tax replacement=*", "Flatten$Value delimiter=_", "ReplaceField$Value renames=h_zip_code:zip"), []string{`"zip":"0150"`, `"tax":"*"`, `mask = { ssn = "*" }`}},
		"a topic without records":       {jdbc + "topics=empty\n" + transformed("MaskField$Value fields=ssn", "Cast$Value spec=n:int32"), []string{`mask = { ssn = "" }`, "int(field)", "has assumed the usual types"}},
		"a document":                    {search + "topics=eu.People\nbehavior.on.null.values=delete", []string{`"_index":"eu.people","_id":"k1"`, `"at":1772359200123`, `"born":9000`, `order = "offset"`, "deleteOnNil"}},
		"a document without its key":    {search + plain + "key.ignore=true", []string{`"_id":"plain+0+0"`}},
		"a document with a field's ID":  {search + plain + transformed("ValueToKey fields=id", "ExtractField$Key field=id"), []string{`"_id":"1"`}},
		"lines of JSON":                 {objects + transformed("ReplaceField$Value exclude=ssn,home"), []string{`partition=0/` + "\t" + `{"_id":"x","at":1772359200123,"born":9000,"id":1}`, `prefix = "topics/people"`}},
		"folders by a field":            {objects + plain + "partitioner.class=io.confluent.connect.storage.partitioner.FieldPartitioner\npartition.field.name=home.zip_code,none", []string{"home.zip_code=0150/none=null/\t{"}},
		"folders by a field's time":     {objects + "partitioner.class=io.confluent.connect.storage.partitioner.HourlyPartitioner\ntimezone=Europe/Oslo\ntimestamp.extractor=RecordField\ntimestamp.field=at", []string{"year=2026/month=03/day=01/hour=11/"}},
		"folders of a pattern":          {objects + "topics=\ntopics.regex=eu.*\npartitioner.class=TimeBasedPartitioner\ntimezone=UTC\ntimestamp.extractor=Record\npath.format='dt'=YYYY-MM-dd\npartition.duration.ms=3600000", []string{"eu.People/dt=2026-03-01/", `prefix = "topics"`}},
		"Parquet":                       {objects + parquet + "partitioner.class=FieldPartitioner\npartition.field.name=ssn", []string{"ssn=078/", "born=9000", `id = "INT32"`, `compression = "snappy"`}},
		"tables that a field names":     {iceberg + "iceberg.tables.dynamic-enabled=true\niceberg.tables.route-field=to\n" + transformed("InsertField$Value static.field=to static.value=DB.T"), []string{"db.t\t", `gather = { time = "5m" }`}},
		"dead letters":                  {jdbc + "errors.tolerance=all\nerrors.deadletterqueue.topic.name=bad", []string{`refused = "sink:dlq_bad"`, `topic = "bad"`, "replicas = 3"}},
		"tolerance without a topic":     {jdbc + "errors.tolerance=all\nconsumer.override.group.id=own\nconsumer.override.auto.offset.reset=latest", []string{`refused = "park"`, `group = "own"`, `startFrom = "latest"`}},
	} {
		t.Run(name, func(t *testing.T) {
			result, path := in.run(t, "", c.connector)
			if r := result.Connectors[0]; !r.IsImported() {
				t.Fatal(r.Refusals)
			}
			all := written(t, path) + in.rows(t, result, path) + strings.Join(result.Connectors[0].Differences, "\n")
			for _, want := range c.want {
				if !strings.Contains(all, want) {
					t.Errorf("%s is missing in\n%s", want, all)
				}
			}
		})
	}
}

func TestASettingThatCannotBeTranslatedRefusesOnlyItsConnector(t *testing.T) {
	in := newImporter(t)
	for connector, want := range map[string]string{
		"connector.class=com.example.Sink\ntopics=people":                                                                                         "connector.class",
		jdbc + "insert.mode=update":                                                                                                               "insert.mode",
		jdbc + "connection.url=jdbc:oracle:thin:@db":                                                                                              "connection.url",
		jdbc + "connection.url=${vault:db:url}":                                                                                                   "connection.url",
		jdbc + "value.converter=com.example.Converter":                                                                                            "value.converter",
		jdbc + "topics=\ntopics.regex=(?!a).*":                                                                                                    "topics.regex",
		jdbc + "delete.enabled=true\npk.mode=record_key\npk.fields=k":                                                                             "delete.enabled",
		jdbc + "consumer.override.interceptor.classes=com.example.Decrypt":                                                                        "consumer.override.interceptor.classes",
		jdbc + "consumer.override.security.protocol=SSL\nconsumer.override.ssl.truststore.location=a.jks":                                         "consumer.override.ssl.truststore.location",
		jdbc + transformed("HoistField$Value field=x"):                                                                                            "transforms.t0.type",
		jdbc + transformed("ReplaceField$Value exclude=_id"):                                                                                      "transforms",
		jdbc + transformed("MaskField$Value fields=home"):                                                                                         "transforms.t0.fields",
		jdbc + transformed("TimestampConverter$Value field=at target.type=string format=ww"):                                                      "transforms.t0.format",
		jdbc + "topics=empty\n" + transformed("Flatten$Value delimiter=_", "ReplaceField$Value renames=a_b:c"):                                    "transforms.t1.renames",
		jdbc + transformed("MaskField$Value fields=ssn predicate=p") + "predicates.p.type=HasHeaderKey\npredicates.p.name=h":                      "transforms.t0.predicate",
		debeziumJDBC + "field.include.list=other:ssn":                                                                                             "field.include.list",
		debeziumJDBC + "field.include.list=ssn\n" + transformed("ReplaceField$Value renames=ssn:tax"):                                             "field.include.list",
		search + transformed("Cast$Key spec=string"):                                                                                              "transforms.t0.type",
		objects + plain + "format.class=io.confluent.connect.s3.format.avro.AvroFormat":                                                           "format.class",
		objects + transformed("InsertField$Value offset.field=o"):                                                                                 "transforms",
		objects + "partitioner.class=TimeBasedPartitioner\ntimezone=UTC\npath.format=HH/mm\npartition.duration.ms=600000":                         "partition.duration.ms",
		objects + asBytes + "format.bytearray.separator=":                                                                                         "format.bytearray.separator",
		objects + asBytes + `format.bytearray.separator=\\n`:                                                                                      "format.bytearray.separator",
		objects + "partitioner.class=TimeBasedPartitioner\ntimezone=America/Santiago\npath.format=dd/HH\npartition.duration.ms=86400000":          "partition.duration.ms",
		objects + parquet + "partitioner.class=DailyPartitioner\ntimezone=America/Lima\ntimestamp.extractor=RecordField\ntimestamp.field=ssn":     "timestamp.field",
		objects + parquet + "topics=empty\npartitioner.class=DailyPartitioner\ntimezone=UTC\ntimestamp.extractor=RecordField\ntimestamp.field=at": "timestamp.field",
		jdbc + "pk.mode=record_key\npk.fields=k\n" + transformed("ReplaceField$Key renames=a:k exclude=b"):                                        "transforms.t0.type",
		iceberg + "iceberg.tables=db.t\niceberg.catalog.type=hive":                                                                                "iceberg.catalog.type",
		jdbc + "topics=empty\nconnection.url=jdbc:sqlite:a.db\nkey.converter=JsonConverter\npk.mode=record_key\npk.fields=k":                      "key.converter",
		jdbc + "table.name.format=good":                                                                                                           "connector.class",
	} {
		result, path := in.run(t, "", jdbc+"table.name.format=good", connector)
		if refusals := result.Connectors[1].Refusals; len(refusals) != 1 || refusals[0].Setting != want {
			t.Errorf("%s\nhas the refusals %q, want one for %s", connector, refusals, want)
		}
		if text := written(t, path); !strings.Contains(text, "[sinks.c0]") || strings.Contains(text, "c1") {
			t.Errorf("%s\ngives\n%s", connector, text)
		}
	}
}

func TestAnImportKeepsSecretsOutOfTheConfigurationAndTheReport(t *testing.T) {
	in, provided := newImporter(t), filepath.Join(t.TempDir(), "db.properties")
	in.Brokers = nil
	must(t, os.WriteFile(provided, []byte("password=hunter3\n"), 0o600))
	const worker = "bootstrap.servers=SASL_PLAINTEXT://127.0.0.1:1\nconsumer.security.protocol=SASL_PLAINTEXT\nconsumer.sasl.mechanism=PLAIN\n" +
		`consumer.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \` + "\n" + ` username="app" password="hunter\\"1";`
	result, path := in.run(t, worker,
		jdbc+"table.name.format=a\nconnection.url=jdbc:postgresql://db.invalid/shop?password=hunter2",
		jdbc+"table.name.format=b\nconnection.password=${file:"+provided+":password}",
		jdbc+"table.name.format=c\nconnection.password=${vault:db:password}\nvalue.converter=io.confluent.connect.avro.AvroConverter\n"+
			"value.converter.schema.registry.url=http://127.0.0.1:1\nvalue.converter.basic.auth.credentials.source=USER_INFO\nvalue.converter.basic.auth.user.info=me:hunter4",
		search+"connection.url=http://me:hunter5@127.0.0.1:1",
		objects+"aws.access.key.id=hunter6\naws.secret.access.key=hunter7",
		iceberg+"iceberg.tables=db.t\niceberg.catalog.credential=me:hunter8")
	t.Setenv("CONNECT_C2_PASSWORD", "x")
	if public := written(t, path) + fmt.Sprint(result); strings.Contains(public, "hunter") || strings.Count(public, "[receivers.") != 6 || !strings.Contains(public, "${env:CONNECT_C2_PASSWORD}") {
		t.Error(public)
	}
	files := tree(t, filepath.Dir(path))
	if len(files) != 9 || files["c0.kafka-password"] != "hunter\"1\n" || files["c1.password"] != "hunter3\n" {
		t.Errorf("the files are %q", files)
	}
}

func TestAnImportFindsTheTypesOfEachRegistryFormat(t *testing.T) {
	registry := new(registrytest.Registry)
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	const avro, proto = `{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`, `syntax = "proto3"; message R { int32 n = 1; }`
	topics := map[string][]record.Record{
		"avro.Avro":         {{Value: registrytest.Avro(t, registry.Add("a", registrytest.Schema{Text: avro}), map[string]any{"n": 5}, avro)}},
		"protobuf.Protobuf": {{Value: registrytest.Protobuf(t, registry.Add("p", registrytest.Schema{Type: "PROTOBUF", Text: proto}), map[string]string{"main.proto": proto}, `{"n":5}`)}},
		"json.JsonSchema":   {{Value: registrytest.Frame(registry.Add("j", registrytest.Schema{Type: "JSON", Text: `{"type":"object","properties":{"n":{"type":"integer"}}}`}), []byte(`{"n":5}`)...)}},
	}
	in := importerOf(t, topics)
	for topic := range topics {
		result, path := in.run(t, "", jdbc+transformed("MaskField$Value fields=n")+
			fmt.Sprintf("topics=%s\nvalue.converter=io.confluent.connect.%[1]sConverter\nvalue.converter.schema.registry.url=%s", topic, server.URL))
		if rows := in.rows(t, result, path); !strings.Contains(rows, `{"n":0,`) {
			t.Errorf("%s gives %s", topic, rows)
		}
		if text, _ := os.ReadFile(path); strings.Contains(string(text), "unions") == (topic == "json.JsonSchema") {
			t.Errorf("only Avro and Protobuf have unions, but %s gives\n%s", topic, text)
		}
	}
}

func TestATopicThatMayNotBeReadDoesNotStopTheSamplingOfOthers(t *testing.T) {
	in := newImporter(t)
	in.cluster.ControlKey(kmsg.Metadata.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		in.cluster.KeepControl()
		topics := request.(*kmsg.MetadataRequest).Topics
		if len(topics) != 1 || *topics[0].Topic != "secret" {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.MetadataResponse)
		response.Topics = []kmsg.MetadataResponseTopic{{Topic: topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return response, nil, true
	})
	// The last connector is sampled only after one of the others has failed.
	var connectors []string
	for i := range 9 {
		connectors = append(connectors, fmt.Sprint(jdbc, "topics=secret\ntable.name.format=t", i))
	}
	result, _ := in.run(t, "", append(connectors, jdbc)...)
	for i, c := range result.Connectors {
		if hasFailed := strings.Contains(strings.Join(c.Differences, "\n"), "Kafka could not be read"); hasFailed != (i < len(connectors)) {
			t.Errorf("connector %d has the notes %q", i, c.Differences)
		}
	}
}

func TestAnImportWithoutAnyConnectorWritesNothing(t *testing.T) {
	in := newImporter(t)
	result, path := in.run(t, "", "connector.class=io.debezium.connector.mysql.MySqlConnector", jdbc+"insert.mode=update")
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) || !result.Connectors[0].IsSource {
		t.Errorf("the result is %+v, and the file gives %v", result, err)
	}
}
