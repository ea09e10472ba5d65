package scaffold

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks/registry/registrytest"
)

// changeEvent is Debezium's event for a row with the fields id and name. before and after are JSON.
func changeEvent(op, before, after string) record.Record {
	const (
		row    = `"type":"struct","optional":true,"fields":[{"field":"id","type":"int32"},{"field":"name","type":"string","optional":true}]`
		schema = `{"type":"struct","name":"dbz.shop.users.Envelope","fields":[{"field":"before",` + row + `},{"field":"after",` + row + `},` +
			`{"field":"source","type":"struct","fields":[{"field":"db","type":"string"},{"field":"table","type":"string"}]},` +
			`{"field":"op","type":"string"},{"field":"ts_ms","type":"int64"}]}`
	)
	return record.Record{
		Key:   []byte(`{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":7}}`),
		Value: fmt.Appendf(nil, `{"schema":%s,"payload":{"before":%s,"after":%s,"source":{"db":"shop","table":"Users"},"op":%q,"ts_ms":1772359200123}}`, schema, before, after, op),
	}
}

// newChangeImporter has topics in which row 7 is written and then deleted. Only the change events have its key.
func newChangeImporter(t *testing.T) (_ importer, avroTopic string) {
	const (
		jsonSchema = `{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"name","type":"string"},{"field":"change","type":"string"}]}`
		avroSchema = `{"type":"record","name":"R","fields":[{"name":"id","type":"int"},{"name":"name","type":"string"},{"name":"change","type":"string"}]}`
	)
	registry, topics := new(registrytest.Registry), newImporter(t).topics
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	id := registry.Add("rows", registrytest.Schema{Text: avroSchema})
	for _, change := range []string{"U", " delete"} {
		row := fmt.Sprintf(`{"id":7,"name":"Ann","change":%q}`, change)
		for topic, value := range map[string][]byte{
			"rows": []byte(row), "typedRows": fmt.Appendf(nil, `{"schema":%s,"payload":%s}`, jsonSchema, row),
			"avroRows": registrytest.Avro(t, id, map[string]any{"id": 7, "name": "Ann", "change": change}, avroSchema),
		} {
			topics[topic] = append(topics[topic], record.Record{Key: []byte("8"), Value: value})
		}
	}
	for _, topic := range []string{"rows", "typedRows", "avroRows"} {
		topics[topic] = append(topics[topic], record.Record{Key: []byte("8")})
	}
	topics["timed"] = []record.Record{{Value: []byte(`{"schema":{"type":"struct","fields":[{"field":"ms","type":"int64"},{"field":"iso","type":"string"}]},` +
		`"payload":{"ms":1772359200123,"iso":"2026-03-02T01:00:00+02:00"}}`)}}
	deletion := changeEvent("d", `{"id":7,"name":"Ann"}`, "null")
	topics["changes"] = []record.Record{changeEvent("u", "null", `{"id":7,"name":"Ann"}`), deletion, {Key: deletion.Key}}
	return importerOf(t, topics), "topics=avroRows\nvalue.converter=io.confluent.connect.avro.AvroConverter\nvalue.converter.schema.registry.url=" + server.URL + "\n"
}

// The expected results follow the connectors' source code.
func TestFormerAndRelatedConnectorsAreTranslated(t *testing.T) {
	in, avroRows := newChangeImporter(t)
	const (
		changes   = "topics=changes\nkey.converter=JsonConverter\n"
		byField   = tabular + "iceberg.tables.cdc-field=change\niceberg.tables.default-id-columns=id\n"
		cdc       = "transforms=d\ntransforms.d.type=org.apache.iceberg.connect.transforms.DebeziumTransform\n"
		unwrap    = "transforms=u\ntransforms.u.type=io.debezium.transforms.UnwrapFromEnvelope\n"
		upserts   = jdbc + changes + "insert.mode=upsert\npk.mode=record_key\ndelete.enabled=true\n"
		avroFiles = "format.class=io.confluent.connect.s3.format.avro.AvroFormat\n"
		byTime    = objects + parquet + "topics=timed\npartitioner.class=HourlyPartitioner\ntimestamp.extractor=RecordField\n"
		ownFormat = "topics=people\nformat.class=io.confluent.connect."
	)
	deletes := []string{`id=7 name="Ann" change="U"`, "\ndelete id=7", "filtered out", "-id=8"}
	for name, c := range map[string]struct {
		connector string
		// want lists parts of the configuration, the notes and the rows. Those after a minus must be absent.
		want []string
	}{
		"Tabular's group":          {tabular, []string{`group = "cg-control-c0"`, "audit = false"}},
		"Tabular's own group":      {tabular + "connector.class=IcebergSink\niceberg.control.group-id=g", []string{`group = "g"`}},
		"upserts":                  {tabular + plain + "topics=rows\niceberg.tables.upsert-mode-enabled=true\niceberg.tables.default-id-columns=name\niceberg.table.db.t.id-columns=id", []string{`mode = "upsert"`, `key = ["id"]`, "rewrite_data_files", "-audit = false", "-deleteOnNil"}},
		"deletes in JSON":          {byField + plain + "topics=rows", deletes},
		"deletes with schemas":     {byField + "topics=typedRows", deletes},
		"deletes in Avro":          {byField + avroRows, deletes},
		"deletes by the event":     {byField + changes + "iceberg.tables.cdc-field=__op\n" + transformed("ExtractNewRecordState add.fields=op delete.handling.mode=rewrite"), []string{`__op="u" id=7 name="Ann"`, "\ndelete id=7", "filtered out"}},
		"DebeziumTransform":        {byField + changes + cdc + "iceberg.tables.cdc-field=_cdc.op\niceberg.tables=\niceberg.tables.dynamic-enabled=true\niceberg.tables.route-field=_cdc.target\ntransforms.d.cdc.target.pattern=lake.{db}_{table}", []string{"lake.shop_users\t_cdc=", `\"source\":\"shop.Users\",\"target\":\"lake.shop_Users\"`, "lake.shop_users\tdelete id=7"}},
		"a history of changes":     {iceberg + "iceberg.tables=db.t\n" + changes + cdc, []string{`{\"key\":{\"id\":7},\"offset\":0,\"op\":\"D\"`, `\"ts\":\"2026-03-01T10:00:00.123Z\"}" id=7 name="Ann"`, "-delete id"}},
		"UnwrapFromEnvelope":       {upserts + unwrap, []string{`op not in ["d", "t"]`}},
		"its former setting":       {upserts + unwrap + "transforms.u.drop.deletes=false", []string{`-op not in`}},
		"an index of another name": {search + "topic.index.map=other:a,people:persons", []string{`"_index":"persons"`, "with --ignore-setting topic.index.map"}},
		"indexes of a pattern":     {search + "topics=\ntopics.regex=eu.*\ntopic.index.map=eu.People:persons", []string{`"_index":"persons"`}},
		"generated IDs":            {search + "use.autogenerated.ids=true\nbehavior.on.null.values=delete", []string{`"_id":"people+0+0+1772359200123"`, "-deleteOnNil", `-order =`}},
		"an upsert has an ID":      {search + "use.autogenerated.ids=true\nwrite.method=upsert", []string{`"_id":"k1"`}},
		"an index for each day":    {search + "topics=eu.People\nkey.ignore=true\n" + transformed("TimestampRouter timestamp.format=yyyy_MM.dd"), []string{`"_index":"eu.people-2026_03.01","_id":"eu.People-2026_03.01+0+0"`}},
		"a table for each month":   {jdbc + transformed("TimestampRouter timestamp.format=yyMM topic.format=t${timestamp}_${topic}"), []string{`"table":"t2603_people"`}},
		"a folder for each day":    {objects + transformed("TimestampRouter"), []string{"people-20260301/partition=0/"}},
		"text as JSON":             {objects + "topics=plain\nvalue.converter=StringConverter", []string{"\t" + `"{\"id\":1,`}},
		"TombstoneHandler":         {objects + plain + "topics=rows\ntransforms=t\ntransforms.t.type=io.confluent.connect.transforms.TombstoneHandler", []string{`"id":7`, "filtered out"}},
		"Avro from Avro":           {objects + avroRows + avroFiles + "avro.codec=zstandard\nbehavior.on.null.values=ignore\npartitioner.class=FieldPartitioner\npartition.field.name=name", []string{`format = "avro"`, `"zstd"`, "name=Ann/\t" + `id=7 name="Ann" change="U"` + "\n", "-INT32"}},
		"Avro from JSON":           {objects + avroFiles + "topics=\ntopics.regex=eu.*\n" + transformed("ReplaceField$Value exclude=ssn", "InsertField$Value offset.field=o"), []string{"eu.People/partition=0/", "born=9000", "o=0", "-INT32", "-078"}},
		"an object for each value": {objects + asBytes + "topics=plain\nflush.size=1", []string{`newlines = "refuse"`, "leave this connector in Connect", `-"ssn"`}},
		"objects with many values": {objects + asBytes + "flush.size=100\nformat.bytearray.separator=\\n", []string{`"ssn"`, "-newlines"}},
		"days with an hour":        {objects + "partitioner.class=TimeBasedPartitioner\ntimezone=UTC\ntimestamp.extractor=Record\npath.format=dd/HH/mm\npartition.duration.ms=86400000", []string{"01/00/00/\t"}},
		"Parquet by a number":      {byTime + "timezone=Europe/Oslo\ntimestamp.field=ms", []string{"day=01/hour=11/", "ms=1772359200123"}},
		"Parquet by text":          {byTime + "timezone=UTC\ntimestamp.field=iso", []string{"day=01/hour=23/", `iso="2026-03-02T01:00:00+02:00"`}},
		"a renamed key":            {upserts + transformed("ExtractNewRecordState", "ReplaceField$Value renames=id:user_no", "ReplaceField$Key renames=id:user_no"), []string{`key = ["user_no"]`, `"user_no":7`, `-"id":7`, "-refused:"}},
		"a renamed key as an ID":   {search + changes + transformed("ExtractNewRecordState", "ReplaceField$Key renames=id:no", "ExtractField$Key field=no"), []string{`"_id":"7"`}},
		"no schemas to unwrap":     {search + plain + transformed("ExtractNewRecordState"), []string{"has schemas.enable=false", "-unwrap ="}},
		"a proxy":                  {objects + "s3.proxy.url=http://me:hunter2@127.0.0.1:1", []string{"HTTPS_PROXY", "-hunter2"}},
		"GCS":                      {"connector.class=io.confluent.connect.gcs.GcsSinkConnector\ngcs.bucket.name=lake\ngcs.compression.type=gzip\n" + ownFormat + "gcs.format.json.JsonFormat", []string{"[sinks.c0.gcs]", `prefix = "topics/people"`, `"gzip"`, "partition=0/"}},
		"Azure":                    {"connector.class=AzureBlobStorageSinkConnector\nazblob.account.name=lake\nazblob.account.key=aHVudGVy\n" + ownFormat + "azure.blob.format.parquet.ParquetFormat", []string{"[sinks.c0.azure]", `container = "default"`, `ssn="078"`, "-aHVudGVy"}},
		"Nessie":                   {tabular + "iceberg.catalog.type=nessie\niceberg.catalog.uri=http://127.0.0.1:1/api/v2\niceberg.catalog.ref=dev", []string{`catalog = "http://127.0.0.1:1/iceberg/dev"`}},
		"Glue":                     {tabular + "topics=empty\niceberg.catalog.type=glue\niceberg.catalog.client.region=eu-west-1\niceberg.catalog.glue.id=123", []string{`"https://glue.eu-west-1.amazonaws.com/iceberg"`, `warehouse = "123"`}},
	} {
		t.Run(name, func(t *testing.T) {
			result, path := in.run(t, "", c.connector)
			if r := result.Connectors[0]; !r.IsImported() || len(r.Ignored) > 0 {
				t.Fatal(r.Refusals, r.Ignored)
			}
			all := written(t, path) + in.rows(t, result, path) + strings.Join(result.Connectors[0].Differences, "\n")
			for _, want := range c.want {
				if part, isAbsent := strings.CutPrefix(want, "-"); strings.Contains(all, part) == isAbsent {
					t.Errorf("want %s in\n%s", want, all)
				}
			}
		})
	}
}

func TestTheCredentialsOfAStoreAreTranslatedAndKeptOutOfTheConfiguration(t *testing.T) {
	in := newImporter(t)
	for _, variable := range []string{"CONNECT_C0_BUCKET", "AWS_REGION", "AWS_ACCOUNT_ID"} {
		t.Setenv(variable, "value")
	}
	catalog := func(settings string) string {
		return tabular + "iceberg.catalog." + strings.Join(strings.Fields(settings), "\niceberg.catalog.")
	}
	for connector, want := range map[string]string{
		objects + "s3.credentials.provider.class=com.amazonaws.auth.profile.ProfileCredentialsProvider": "used only ProfileCredentialsProvider",
		objects + "s3.bucket.name=${file:/missing:bucket}":                                              `bucket = "${env:`,
		objects + "s3.credentials.provider.class=io.aiven.kafka.connect.util.AivenAWSCredentialsProvider\n" +
			"s3.credentials.provider.access_key_id=a1\ns3.credentials.provider.secret_access_key=hunter2": `secretKey = "${file:`,
		objects + "connector.class=GcsSinkConnector\ngcs.bucket.name=lake\n" +
			`gcs.credentials.json={"type":"authorized_user","client_id":"a","client_secret":"hunter2","refresh_token":"hunter3"}`: `credentialsFile = "c0.gcs.json"`,
		objects + "connector.class=GcsSinkConnector\ngcs.bucket.name=lake\ngcs.credentials.path=/missing/hunter.json":                                 "Set GOOGLE_APPLICATION_CREDENTIALS",
		catalog("rest.sigv4-enabled=true client.region=eu-west-1 rest.access-key-id=a1 rest.secret-access-key=hunter2"):                               `region = "eu-west-1", accessKey =`,
		catalog("s3.sse.type=kms s3.sse.key=alias/lake s3.write.storage-class=STANDARD_IA"):                                                           `encryption = "kms", kmsKey = "alias/lake"`,
		catalog("adls.auth.shared-key.account.key=hunter22 gcs.no-auth=true"):                                                                         `azure = { accountKey =`,
		catalog("type=nessie uri=http://127.0.0.1:1/api/v1 authentication.type=BEARER authentication.token=hunter2"):                                  `token = "${file:`,
		catalog("type=glue client.factory=org.apache.iceberg.aws.AssumeRoleAwsClientFactory client.assume-role.arn=arn:aws:iam::123456789012:role/r"): `region = "${env:AWS_REGION}", roleARN =`,
	} {
		result, path := in.run(t, "", connector)
		if r := result.Connectors[0]; !r.IsImported() {
			t.Errorf("%s\nhas the refusals %q", connector, r.Refusals)
		} else if all := written(t, path) + fmt.Sprint(r); !strings.Contains(all, want) || strings.Contains(all, "hunter") {
			t.Errorf("want %s and no secret in\n%s", want, all)
		}
	}
}
