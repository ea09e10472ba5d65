package scaffold

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

const (
	aivenJDBC = jdbc + "connector.class=io.aiven.connect.jdbc.JdbcSinkConnector\n"
	tabular   = iceberg + "connector.class=io.tabular.iceberg.connect.IcebergSinkConnector\niceberg.tables=db.t\n"
)

func TestASettingThatItsConnectorDoesNotReadIsListedAndHasNoEffect(t *testing.T) {
	in := newImporter(t)
	in.DataDir = t.TempDir()
	for _, c := range []struct{ connector, setting, similar string }{
		{jdbc, "_comment=a remark", ""},
		{jdbc, "auto.evolv=true", "auto.evolve"},
		{jdbc, "task.max=2", "tasks.max"},
		{jdbc, "table.name.normalize=true", ""},
		{jdbc, "connection.driver_class=org.postgresql.Driver", ""},
		{jdbc, "connection.ds.pool.size=5", ""},
		{jdbc, "value.converter.schemas.enable=false", ""},
		{jdbc, "transforms.unlisted.type=com.example.Own", ""},
		{jdbc, "predicates.unused.type=com.example.Own", ""},
		{jdbc, "consumer.override.max.pol.records=5", "consumer.override.max.poll.records"},
		{jdbc + plain, "value.converter.use.latest.version=true", ""},
		{jdbc + transformed("ReplaceField$Value"), "transforms.t0.exlude=ssn", "transforms.t0.exclude"},
		{aivenJDBC + "topics=eu.People\n", "quote.sql.identifiers=never", ""},
		{aivenJDBC, "connection.sslmode=require", ""},
		{debeziumJDBC, "auto.create=true", ""},
		{search + "connector.class=io.aiven.connect.elasticsearch.ElasticsearchSinkConnector\n", "write.method=upsert", ""},
		{objects, "s3.path.style.access=true", "s3.path.style.access.enabled"},
		{iceberg + "iceberg.tables=db.t\n", "iceberg.tables.upsert-mode-enabled=true", ""},
		{iceberg + "iceberg.tables=db.t\n", "iceberg.catalog.s3.region=eu-west-1", ""},
		{tabular + "iceberg.control.commit.interval-ms=1000\n", "iceberg.control.group.id=old", "iceberg.control.group-id"},
	} {
		_, without := in.run(t, "", c.connector)
		result, with := in.run(t, "", c.connector+c.setting)
		key, _, _ := strings.Cut(c.setting, "=")
		if r := result.Connectors[0]; !r.IsImported() || len(r.Ignored) != 1 || r.Ignored[0].Setting != key || r.Ignored[0].Similar != c.similar {
			t.Errorf("%s is reported as %+v", c.setting, r)
		} else if written(t, with) != written(t, without) {
			t.Errorf("%s changes the configuration to\n%s", c.setting, written(t, with))
		}
	}
}

func TestASettingThatAPluginReadsIsNeverIgnored(t *testing.T) {
	in := newImporter(t)
	const changesHeaders = "predicates.p.type=HasHeaderKey\npredicates.p.name=h\n"
	for _, c := range []struct{ connector, setting, refused string }{
		{jdbc, "connection.currentSchema=other", ""},
		{objects + parquet, "value.converter=com.example.Converter", ""},
		{jdbc, "dialect.name=com.example.Dialect", ""},
		{debeziumJDBC, "hibernate.default_schema=other", ""},
		{search, "input.data.format=AVRO", ""},
		{objects, "s3.credentials.provider.class=com.example.ProfileCredentialsProvider", ""},
		{objects, "storage.class=com.example.Storage", ""},
		{objects + "value.converter=StringConverter\n", "value.converter.converter.encoding=UTF-16", ""},
		{tabular, "iceberg.catalog.io-impl=com.example.IO", ""},
		{tabular, "iceberg.catalog.s3.acl=private", ""},
		{tabular, "iceberg.hadoop.dfs.nameservices=lake", ""},
		{tabular + "iceberg.catalog.io-impl=org.apache.iceberg.hadoop.HadoopFileIO\n", "iceberg.hadoop.fs.s3a.endpoint=http://127.0.0.1:1", ""},
		{tabular, "iceberg.control.group.id=old", ""},
		{tabular, "iceberg.tables.cdcField=op", ""},
		{tabular + plain, "iceberg.tables.cdc-field=op", ""},
		{jdbc + transformed("TimestampRouter"), "transforms.t0.timestamp.format=YYYY-ww", ""},
		{jdbc + transformed("TimestampRouter"), "transforms.t0.timestamp.format=yyyy-01", ""},
		{jdbc + changesHeaders + transformed("Filter predicate=p"), "transforms.t0.type=io.debezium.transforms.Filter", ""},
		{jdbc + changesHeaders + transformed("InsertHeader value.literal=x", "Filter predicate=p"), "transforms.t0.header=h", "transforms.t0.type"},
	} {
		result, _ := in.run(t, "", c.connector+c.setting)
		key, _, _ := strings.Cut(c.setting, "=")
		if r := result.Connectors[0]; len(r.Refusals) != 1 || r.Refusals[0].Setting != cmp.Or(c.refused, key) || len(r.Ignored) > 0 {
			t.Errorf("%s is reported as %+v", c.setting, r)
		}
	}
}

func TestOneRunReportsEveryReasonAndEachCanBeIgnored(t *testing.T) {
	in := newImporter(t)
	const worker = "consumer.interceptor.classes=com.example.Count\n"
	connector := objects + "s3.acl.canned=private\nvalue.converter=JsonConverter\nvalue.converter.schema.content={}\npartitioner.class=com.example.Folders\n" +
		transformed("HoistField$Value field=x", "ReplaceField$Value exclude=ssn")
	result, _ := in.run(t, worker, connector)
	for _, refusal := range result.Connectors[0].Refusals {
		in.IgnoredSettings = append(in.IgnoredSettings, refusal.Setting)
	}
	if got := fmt.Sprint(in.IgnoredSettings); got != "[s3.acl.canned consumer.interceptor.classes value.converter.schema.content transforms.t0.type partitioner.class]" {
		t.Fatal(result.Connectors[0].Refusals)
	}
	if reason := result.Connectors[0].Refusals[0].Reason; !strings.HasSuffix(reason, "--ignore-setting s3.acl.canned") {
		t.Error(reason)
	}
	result, path := in.run(t, worker, connector)
	r := result.Connectors[0]
	if !r.IsImported() || len(r.Ignored) != 5 || !r.Ignored[0].OnRequest {
		t.Fatalf("%+v", r)
	}
	if rows := in.rows(t, result, path); !strings.Contains(rows, `"id":1`) || strings.Contains(rows, "ssn") {
		t.Error(rows)
	}
}
