package scaffold

import (
	"errors"
	"io/fs"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/sinks/kinds"
	"forebay/sinks/registry/registrytest"
)

// builtInKinds returns all kinds of sink that are part of Forebay.
func builtInKinds() config.Kinds { return config.BuiltIn(kinds.All()...) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func values(texts ...string) (records []record.Record) {
	for _, text := range texts {
		records = append(records, record.Record{Value: []byte(text)})
	}
	return records
}

var orders = values(`{"id":1,"city":"Köln"}`, `{"id":2,"city":"Oslo","paid":true}`)

// options starts a broker whose topic orders has these records. The files go into a new folder.
func options(t *testing.T, to string, records []record.Record) Options {
	t.Helper()
	return optionsOfTopics(t, to, map[string][]record.Record{"orders": records})
}

func optionsOfTopics(t *testing.T, to string, topics map[string][]record.Record) Options {
	t.Helper()
	return Options{Brokers: brokerWith(t, topics).ListenAddrs(), Topic: "orders", To: to, Path: filepath.Join(t.TempDir(), "forebay.toml"), Kinds: builtInKinds()}
}

func brokerWith(t *testing.T, topics map[string][]record.Record) *kfake.Cluster {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, slices.Collect(maps.Keys(topics))...))
	must(t, err)
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	must(t, err)
	defer client.Close()
	var sent []*kgo.Record
	for topic, records := range topics {
		for _, rec := range records {
			var headers []kgo.RecordHeader
			for _, h := range rec.Headers {
				headers = append(headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
			}
			sent = append(sent, &kgo.Record{Topic: topic, Key: rec.Key, Value: rec.Value, Headers: headers})
		}
	}
	must(t, client.ProduceSync(t.Context(), sent...).FirstErr())
	return cluster
}

// written returns a configuration without comments and alignment, after the checks of a start.
func written(t *testing.T, path string) string {
	t.Helper()
	_, err := validate.Load(path, builtInKinds())
	must(t, err)
	text, err := os.ReadFile(path)
	must(t, err)
	bare := regexp.MustCompile(`(?m) *# .*$`).ReplaceAllString(string(text), "")
	return regexp.MustCompile(` +=`).ReplaceAllString(bare, " =")
}

// tree returns the content of each file below a folder.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(data)
		return err
	}))
	return files
}

const (
	postgres = "postgres://forebay@db.invalid/shop"
	lake     = "s3://lake/orders?endpoint=http://127.0.0.1:1"
	catalog  = "iceberg:http://127.0.0.1:1/api?warehouse=lake&namespace=shop"
)

func TestTheRecordsChooseTheSettings(t *testing.T) {
	schemas := new(registrytest.Registry)
	server := httptest.NewServer(schemas)
	t.Cleanup(server.Close)
	const order = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`
	avro := []record.Record{{Key: []byte{0, 0, 0, 1}, Value: registrytest.Frame(schemas.Add("Order", registrytest.Schema{Text: order}), 2)}}
	deleted := []record.Record{avro[0], {Key: avro[0].Key}}
	refunds := values(string(registrytest.Frame(schemas.Add("Refund", registrytest.Schema{Text: strings.Replace(order, "Order", "Refund", 1)}), 2)))
	words := values(string(registrytest.Frame(schemas.Add("words", registrytest.Schema{Text: `"string"`}), 2, 'a')))
	avroEvents := debezium.RecordedAvro(t, "usual", func(s string) int { return schemas.Add("events", registrytest.Schema{Text: s}) })
	events, bare := debezium.Recorded(t, "schemas", "whole"), debezium.Recorded(t, "bare", "whole")
	keyless := slices.Clone(events[:1])
	keyless[0].Key = nil
	oneKeyless := append(slices.Repeat(events[:1], 10), keyless...)
	const clock = `{"type":"record","name":"Order","fields":[{"name":"id","type":{"type":"long","connect.name":"io.debezium.time.MicroTime"}}]}`
	flatAvro := []record.Record{{Value: registrytest.Frame(schemas.Add("clocks", registrytest.Schema{Text: clock}), 2)}}
	flatConnect := values(`{"schema":{"type":"struct","fields":[{"field":"day","type":"int32","name":"io.debezium.time.Date"}]},"payload":{"day":1}}`)
	stray := append(slices.Repeat(orders, 5), values("oops")...)
	connect := values(`{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":1}}`)
	unmarked := values(`{"price":"B88=","__source_ts_ms":1}`)
	flat := []record.Record{{Key: []byte(`{"id":1}`), Value: []byte(`{"id":1,"__deleted":"false"}`)}}

	for name, c := range map[string]struct {
		records    []record.Record
		to, format string
		stated     Form
		want       Form
		has, lacks []string
		warning    string
	}{
		"JSON into a table": {
			records: orders, to: postgres, want: JSON,
			has: []string{`fields = "json"`, `rest = "_rest"`, `addColumns = true`, `refused = "park"`, `table = "orders"`},
		},
		"JSON into MySQL":  {records: orders, to: "jdbc:mysql://db.invalid/shop?user=me", want: JSON, has: []string{"[sinks.orders.mysql]", "addColumns = true"}},
		"JSON into SQLite": {records: orders, to: "sqlite:/srv/shop.db", want: JSON, has: []string{`path = "/srv/shop.db"`, "addColumns = true"}},
		"JSON into a directory": {
			records: orders, to: "/srv/out", want: JSON,
			has: []string{`encoding = "json"`, `keyEncoding = "utf8"`, "hideState = true", "gather = {", `path = "dt={day}"`}, lacks: []string{"mapping"},
		},
		"JSON into S3": {
			records: orders, to: lake, want: JSON,
			has: []string{`{ name = "paid", type = "bool" }`, `rest = "_rest"`, "gather = {", `credentials = "sdk"`, `path = "dt={day}"`, `prefix = "orders"`},
		},
		"JSON into GCS": {records: orders, to: "gs://lake", want: JSON, has: []string{`bucket = "lake"`, "gather = {"}, lacks: []string{"prefix"}},
		"JSON into Azure": {
			records: orders, to: "abfss://lake@shop.dfs.core.windows.net/a/b/", want: JSON,
			has: []string{`account = "shop"`, `container = "lake"`, `prefix = "a/b"`},
		},
		"JSON into Iceberg": {
			records: orders, to: catalog, want: JSON,
			has: []string{`catalog = "http://127.0.0.1:1/api"`, `warehouse = "lake"`, `table = "shop.orders"`, `fields = "json"`, "addColumns = true", "gather = {", "keepSnapshots", "compact"},
		},
		"text into Iceberg":     {records: values("a|1"), to: catalog, want: Raw, lacks: []string{"mapping"}},
		"Avro into Iceberg":     {records: avro, to: catalog, want: Registry, has: []string{`fields = "registry"`, `unions = "tagged"`, "addColumns = true"}},
		"Debezium into Iceberg": {records: events, to: catalog, want: Debezium, has: []string{`mode = "upsert"`, `refused = "block"`}, warning: "infinite"},
		"a byte order mark":     {records: values("\uFEFF" + `{"id":1}`), to: postgres, want: JSON},
		"a stray value":         {records: stray, to: postgres, want: JSON, warning: "1 of the 11 sampled records would be parked, for example orders/0@10: "},
		"mixed values":          {records: values(`{}`, "a", `{}`), to: postgres, want: Raw, lacks: []string{"mapping"}, warning: "only 2 of 3 sampled values"},
		"tombstones":            {records: append(slices.Clone(orders), record.Record{Key: []byte("1")}), to: postgres, want: JSON, warning: "--records debezium-flat"},
		"text":                  {records: values("a|1"), to: "/srv/out", want: Raw, has: []string{`encoding = "utf8"`}, lacks: []string{"keyEncoding"}},
		"bytes":                 {records: values("\x00\x00\x00\x00\x00\x00\x00\x07"), to: lake, want: Raw, has: []string{`encoding = "base64"`, `keyEncoding = "utf8"`}},
		"a stated form":         {records: orders, to: postgres, stated: Raw, want: Raw, lacks: []string{"mapping"}},
		"an empty topic":        {to: lake, stated: JSON, want: JSON, has: []string{`encoding = "json"`}, lacks: []string{"columns"}},
		"Connect":               {records: connect, to: postgres, want: Connect, has: []string{`unwrap = "connect"`}, lacks: []string{"upsert"}},
		"Debezium into a table": {
			records: events, to: postgres, want: Debezium,
			has: []string{`unwrap = "debezium"`, `mode = "upsert"`, `absent = "keep"`, `refused = "block"`, "replica = true", `truncates = "apply"`},
		},
		"Debezium into Parquet":        {records: events, to: lake, want: Debezium, has: []string{`unwrap = "debezium"`}, lacks: []string{"columns ="}, warning: "infinite"},
		"Debezium into a directory":    {records: events, to: "/srv/out", want: Debezium, lacks: []string{"unwrap"}},
		"Debezium without keys":        {records: keyless, to: postgres, want: Debezium, lacks: []string{"upsert"}, warning: "have no key"},
		"one event without a key":      {records: oneKeyless, to: postgres, want: Debezium, has: []string{"upsert"}},
		"Debezium's types in Connect":  {records: flatConnect, to: postgres, want: Connect, warning: "--records debezium-flat"},
		"Debezium's types in Avro":     {records: flatAvro, to: postgres, want: Registry, warning: "--records debezium-flat"},
		"Avro with tombstones":         {records: deleted, to: postgres, want: Registry, warning: "--records debezium-flat"},
		"Debezium without schemas":     {records: bare, to: postgres, want: Debezium, has: []string{"upsert"}, warning: "until you create table orders"},
		"the same into Parquet":        {records: bare, to: lake, want: Debezium, lacks: []string{"unwrap"}, warning: "decimals as base64"},
		"flattened events":             {records: flat, to: postgres, want: DebeziumFlat, has: []string{`unwrap = "debezium-flat"`, "upsert", "replica = true"}, lacks: []string{"truncates"}, warning: "no schemas"},
		"flattened events by metadata": {records: unmarked, to: postgres, want: JSON, warning: "--records debezium-flat"},
		"flattened events into files":  {records: unmarked, to: "/srv/out", want: JSON, warning: "--records debezium-flat"},
		"flattened events as JSON":     {records: flat, to: lake, stated: JSON, want: JSON, warning: "--records debezium-flat"},
		"Debezium's Avro into a table": {records: avroEvents, to: postgres, want: Debezium, has: []string{`unwrap = "debezium"`, "upsert", server.URL}},
		"Avro into a table": {
			records: avro, to: postgres, want: Registry,
			has: []string{`fields = "registry"`, `rest = "_rest"`, "addColumns = true", server.URL}, lacks: []string{"when", "subject"},
		},
		"Avro into Parquet": {
			records: avro, to: lake, want: Registry, has: []string{`fields = "registry"`, `rest = "_rest"`}, lacks: []string{"encoding", "columns ="},
		},
		"Avro into the same format": {
			records: avro, to: lake, format: "avro", want: Registry, has: []string{`format = "avro"`, `compression = "deflate"`}, lacks: []string{"rest", "columns ="},
		},
		"JSON into avro files": {records: orders, to: "/srv/out", format: "avro", want: JSON, has: []string{`format = "avro"`, "columns =", `rest = "_rest"`}},
		"Connect into Parquet": {records: connect, to: lake, want: Connect, has: []string{`unwrap = "connect"`, `rest = "_rest"`}, lacks: []string{"columns ="}},
		"Avro into a directory": {
			records: avro, to: "/srv/out", want: Registry, has: []string{`fields = "registry"`, `keyEncoding = "base64"`}, lacks: []string{"rest"},
		},
		"Avro with tombstones into files": {records: deleted, to: "/srv/out", want: Registry, has: []string{`"registry"`}},
		"Avro strings into files":         {records: words, to: "/srv/out", want: Registry, has: []string{"toJSON(decode(value))"}},
		"Avro of two types":               {records: append(refunds, avro...), to: postgres, want: Registry, warning: `["Order" "Refund"]`},
		"Avro to come":                    {to: postgres, stated: Registry, want: Registry, has: []string{`fields = "registry"`}},
	} {
		t.Run(name, func(t *testing.T) {
			o := options(t, c.to, c.records)
			o.Records, o.Format = c.stated, c.format
			if strings.Contains(name, "Avro") {
				o.Registry = server.URL
			}
			result, err := Write(t.Context(), o)
			must(t, err)
			text, warnings := written(t, o.Path), strings.Join(result.Warnings, "\n")
			if result.Records != c.want || result.Sampled != len(c.records) {
				t.Errorf("found %d records of the form %s", result.Sampled, result.Records)
			}
			if !strings.Contains(warnings, c.warning) || (c.warning == "" && result.Refused > 0) {
				t.Errorf("the warnings are %q, want %q", warnings, c.warning)
			}
			for _, part := range slices.Concat(c.has, c.lacks) {
				if want := slices.Contains(c.has, part); strings.Contains(text, part) != want {
					t.Errorf("%s: want %t in\n%s", part, want, text)
				}
			}
		})
	}
}

func TestAPatternGivesEachTopicItsOwnPlace(t *testing.T) {
	events := debezium.Recorded(t, "schemas", "whole")
	keyless := slices.Repeat([]record.Record{{Value: events[0].Value}}, len(events))
	topics := map[string][]record.Record{"dbz.shop.orders": events, "dbz.shop.notes": keyless, "other": values("a", "b", "c")}
	for _, c := range []struct{ to, table, want string }{
		{"sqlite:/srv/shop.db", "", `table = "{topic}"`},
		{catalog, "", `table = "shop.{topic}"`},
		{catalog, "{source.table}", `table = "shop.{source.table}"`},
		{catalog, "copy.{source.table}", `table = "copy.{source.table}"`},
		{lake, "", `path = "source={topic}/dt={day}"`},
		{"/srv/out", "", `path = "source={topic}/dt={day}"`},
	} {
		o := optionsOfTopics(t, c.to, topics)
		o.Topic, o.TopicPattern, o.Table = "", `dbz\.shop\..+`, c.table
		result, err := Write(t.Context(), o)
		must(t, err)
		if want := []string{"dbz.shop.notes", "dbz.shop.orders"}; !slices.Equal(result.Topics, want) || result.Sink != "dbz_shop" {
			t.Errorf("sink %s gets the topics %q", result.Sink, result.Topics)
		}
		wanted := []string{c.want, "topicsPattern", `refused = "park"`}
		if strings.HasPrefix(c.want, "table") {
			wanted = append(wanted, `mode = "upsert"`)
		}
		for _, part := range wanted {
			if text := written(t, o.Path); !strings.Contains(text, part) {
				t.Errorf("%s is missing in\n%s", part, text)
			}
		}
	}
}

func TestOneTopicKeepsItsDefaultsUnderATablePattern(t *testing.T) {
	o := optionsOfTopics(t, postgres, map[string][]record.Record{"orders": debezium.Recorded(t, "schemas", "whole")})
	o.Topic, o.Table = "orders", "copy_{source.table}"
	result, err := Write(t.Context(), o)
	must(t, err)
	if text := written(t, o.Path); result.Sink != identifier(o.Table) || !strings.Contains(text, `refused = "block"`) {
		t.Errorf("sink %s has the configuration\n%s", result.Sink, text)
	}
}

func TestAvrosOwnLogicalTypesAreNoSignOfDebezium(t *testing.T) {
	schemas := new(registrytest.Registry)
	server := httptest.NewServer(schemas)
	t.Cleanup(server.Close)
	o := options(t, postgres, []record.Record{{Value: registrytest.NewShop(t, schemas.Add).OrderV2}})
	o.Registry = server.URL
	result, err := Write(t.Context(), o)
	must(t, err)
	if len(result.Warnings) > 0 {
		t.Errorf("the warnings are %q", result.Warnings)
	}
}

func TestTheFlagSubjectIsStillAccepted(t *testing.T) {
	o := options(t, postgres, nil)
	o.Records, o.Registry, o.Subject = Registry, "http://me:hunter2@127.0.0.1:1", "orders-value"
	result, err := Write(t.Context(), o)
	must(t, err)
	if text := written(t, o.Path); strings.Contains(text, "orders-value") || strings.Contains(text, "hunter2") || !strings.Contains(text, `user = "me"`) {
		t.Errorf("the file is\n%s", text)
	}
	if !strings.Contains(strings.Join(result.Warnings, ""), "--subject has no effect") {
		t.Errorf("the warnings are %q", result.Warnings)
	}
}

func TestAConnectorsOtherTopicsRevealDebezium(t *testing.T) {
	for sibling, warns := range map[string]bool{
		"__debezium-heartbeat.dbz": true, "schemahistory.dbz": true, "dbz.schema-history": true,
		"__debezium-heartbeat.other": false, "__debezium-heartbeat.dbz.shop": false, "dbz.shop.customers": false,
	} {
		cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "dbz.shop.orders", sibling))
		must(t, err)
		t.Cleanup(cluster.Close)
		result, err := Write(t.Context(), Options{
			Brokers: cluster.ListenAddrs(), Topic: "dbz.shop.orders", To: postgres, Records: JSON, Path: filepath.Join(t.TempDir(), "forebay.toml"),
			Kinds: builtInKinds(),
		})
		must(t, err)
		if strings.Contains(strings.Join(result.Warnings, ""), "--records debezium-flat") != warns {
			t.Errorf("beside %s, the warnings are %q", sibling, result.Warnings)
		}
	}
}

func TestPasswordsStayOutOfTheConfiguration(t *testing.T) {
	t.Setenv("DB_PASSWORD", "hunter2")
	for _, c := range []struct{ to, file, content string }{
		{"postgres://me:hunter2%2F%40@db.invalid/shop?sslmode=require", "orders.password", "hunter2/@"},
		{"postgres://me:hunter2@x@a.invalid:1,b.invalid:2/shop", "orders.password", "hunter2@x"},
		{"mysql://me:@hunter2@db.invalid:3306/shop", "orders.password", "@hunter2"},
		{"mysql://me:hunter2@db.invalid:3306/shop", "orders.password", "hunter2"},
		{"jdbc:postgresql://db.invalid/shop?user=me&PASSWORD=hunter2", "orders.dsn", "jdbc:postgresql://db.invalid/shop?user=me&PASSWORD=hunter2"},
		{"postgres://me:a@db.invalid/shop?sslpassword=hunter2", "orders.dsn", "postgres://me:a@db.invalid/shop?sslpassword=hunter2"},
		{to: "postgres://me:${env:DB_PASSWORD}@db.invalid/shop"},
		{"iceberg:https://me:hunter2%2F@catalog.invalid/api", "orders.secret", "hunter2/"},
		{to: "iceberg:https://me:${env:DB_PASSWORD}@catalog.invalid/api"},
	} {
		o := options(t, c.to, orders)
		result, err := Write(t.Context(), o)
		must(t, err)
		if text := written(t, o.Path); strings.Contains(text+result.Destination, "hunter2") || !strings.Contains(text, c.file) {
			t.Errorf("%s gives\n%s", c.to, text)
		}
		files := tree(t, filepath.Dir(o.Path))
		if c.file == "" {
			if len(files) != 1 {
				t.Errorf("%s gives %d files", c.to, len(files))
			}
			continue
		}
		info, err := os.Stat(filepath.Join(filepath.Dir(o.Path), c.file))
		must(t, err)
		if files[c.file] != c.content+"\n" || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %s is %q, with mode %v", c.to, c.file, files[c.file], info.Mode())
		}
	}
}

func TestAnErrorNamesItsCauseAndLeavesNothing(t *testing.T) {
	base := options(t, postgres, orders)
	for name, c := range map[string]struct {
		change func(*Options)
		want   string
		usage  bool
	}{
		"a typo in the topic":   {func(o *Options) { o.Topic = "order" }, `did you mean "orders"?`, false},
		"an empty topic":        {func(o *Options) { o.Brokers = options(t, "", nil).Brokers }, "has no records to sample", false},
		"no registry":           {func(o *Options) { o.Brokers = options(t, "", values("\x00\x00\x00\x00\x01\x02")).Brokers }, "pass --registry URL", false},
		"a wrong stated form":   {func(o *Options) { o.Records = Debezium }, "all 2 sampled records would be refused", false},
		"an unknown form":       {func(o *Options) { o.Records = "xml" }, "expected one of", true},
		"a broker's URL":        {func(o *Options) { o.Brokers = []string{"kafka"} }, "receiver.kafka.brokers", true},
		"another kind":          {func(o *Options) { o.To = "clickhouse://me:hunter2@db/shop" }, "forebay config example", true},
		"Go's form for MySQL":   {func(o *Options) { o.To = "me:hunter2@tcp(db)/shop" }, "mysql://USER@HOST/DATABASE", true},
		"libpq's keywords":      {func(o *Options) { o.To = "host=db password=hunter2" }, "postgres://USER@HOST/DATABASE", true},
		"a slash in a password": {func(o *Options) { o.To = "mysql://me:hunter2/x@db.invalid/shop" }, "percent-encoded", true},
		"a database's file":     {func(o *Options) { o.To = "shop.db" }, "use sqlite:shop.db", true},
		"keys of a bucket":      {func(o *Options) { o.To = "s3://key:hunter2@lake/x" }, "from the environment", true},
		"a key as a parameter":  {func(o *Options) { o.To = "s3://lake/x?secretKey=hunter2" }, "endpoint, region", true},
		"the log's own folder":  {func(o *Options) { o.To = filepath.Dir(o.Path) }, "its own directory", true},
		"a table of files":      {func(o *Options) { o.To, o.Table = "/srv/out", "t" }, "--table applies only when --to is a database", true},
		"a token of a catalog":  {func(o *Options) { o.To = catalog + "&token=hunter2" }, "warehouse, namespace", true},
		"a catalog's host":      {func(o *Options) { o.To = "iceberg://me:hunter2@catalog.invalid" }, "URL of a REST catalog", true},
		"a client alone":        {func(o *Options) { o.To = "iceberg:https://hunter2@catalog.invalid" }, "both a client and", true},
		"a topic and a pattern": {func(o *Options) { o.TopicPattern = ".+" }, "not both", true},
		"a pattern of a prefix": {func(o *Options) { o.Topic, o.TopicPattern = "", "ord" }, "selects no topics", false},
		"a shell's pattern":     {func(o *Options) { o.Topic, o.TopicPattern = "", "*ers" }, "topicsPattern", true},
		"two nodes":             {func(o *Options) { o.Nodes = []string{"a", "b"} }, "3 or 5 hosts", true},
		"a path as a node's id": {func(o *Options) { o.Nodes = []string{"../a=a", "b", "c"} }, "expected HOST", true},
		"loopback and a host":   {func(o *Options) { o.Nodes = []string{"localhost", "b", "c"} }, "mixes loopback", true},
		"SQLite on three hosts": {func(o *Options) { o.To, o.Nodes = "sqlite:x", []string{"a", "b", "c"} }, "cannot share", true},
		"no Kafka password":     {func(o *Options) { o.KafkaUser = "me" }, "KAFKA_PASSWORD is not set", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(KafkaPassword, "")
			must(t, os.Unsetenv(KafkaPassword))
			o := base
			o.Path = filepath.Join(t.TempDir(), "forebay.toml")
			c.change(&o)
			_, err := Write(t.Context(), o)
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") || errors.Is(err, ErrUsage) != c.usage {
				t.Errorf("got %v, want %s", err, c.want)
			}
			if files := tree(t, filepath.Dir(o.Path)); len(files) > 0 {
				t.Errorf("it leaves %v", files)
			}
		})
	}
}

func TestNothingIsReplaced(t *testing.T) {
	base := options(t, "postgres://me:secret@db.invalid/shop", orders)
	for existing, nodes := range map[string][]string{
		"forebay.toml": nil, "orders.password": nil, "forebay-data/node.json": nil,
		"n3/n3.key": {"3"}, "certs/ca.key": {"3"}, "n2/forebay-data/node.json": {"3"},
	} {
		o, dir := base, t.TempDir()
		o.Path, o.Nodes = filepath.Join(dir, "forebay.toml"), nodes
		must(t, createAll(dir, []file{{path: existing, data: []byte("mine"), mode: 0o600}}))
		if _, err := Write(t.Context(), o); err == nil {
			t.Errorf("%s is no obstacle", existing)
		}
		if diff := cmp.Diff(map[string]string{existing: "mine"}, tree(t, dir)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestAFileThatAppearsMeanwhileUndoesTheOthers(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "b"), []byte("mine"), 0o600))
	err := createAll(dir, []file{{path: "n1/a", mode: 0o600}, {path: "b", mode: 0o600}})
	entries, _ := os.ReadDir(dir)
	if err == nil || len(entries) != 1 || tree(t, dir)["b"] != "mine" {
		t.Errorf("got %v, and the folder has %v", err, entries)
	}
}

func TestEachNodeGetsAFolderThatIsEnough(t *testing.T) {
	o := options(t, "postgres://me:secret@db.invalid/shop", orders)
	o.Nodes = []string{"gw.a=a.invalid", "b.invalid:9000", "[2001:db8::1]"}
	result, err := Write(t.Context(), o)
	must(t, err)
	var groups []string
	for i, id := range []string{"gw.a", "n2", "n3"} {
		elsewhere := filepath.Join(t.TempDir(), "etc")
		must(t, os.Rename(filepath.Dir(result.Configurations[i]), elsewhere))
		f, err := validate.Load(filepath.Join(elsewhere, "forebay.toml"), builtInKinds())
		must(t, err)
		want := map[string]string{"gw.a": "a.invalid:8421", "n2": "b.invalid:9000", "n3": "[2001:db8::1]:8421"}
		if diff := cmp.Diff(want, f.Cluster.Peers); diff != "" || f.Node.ID != id || f.Node.DataDir != installedDataDir {
			t.Errorf("node %s has the id %s and the log %s: %s", id, f.Node.ID, f.Node.DataDir, diff)
		}
		if files := tree(t, elsewhere); len(files) != 5 || files["ca.key"] != "" {
			t.Errorf("node %s has %d files", id, len(files))
		}
		groups = append(groups, f.Receiver.Kafka.Group)
	}
	if !result.Remote || len(slices.Compact(groups)) != 1 || tree(t, filepath.Dir(o.Path))["certs/ca.key"] == "" {
		t.Errorf("got %+v, with the groups %v", result, groups)
	}
}

func TestASecondGatewayGetsAnotherGroup(t *testing.T) {
	o, groups := options(t, postgres, orders), map[string]bool{}
	for range 3 {
		o.Path = filepath.Join(t.TempDir(), "forebay.toml")
		_, err := Write(t.Context(), o)
		must(t, err)
		f, err := config.Load(o.Path, builtInKinds())
		must(t, err)
		groups[f.Receiver.Kafka.Group] = true
	}
	if len(groups) == 1 {
		t.Errorf("all have the group %v", groups)
	}
}

func TestIdentifier(t *testing.T) {
	for topic, want := range map[string]string{
		"dbz.public.Orders": "dbz_public_orders", "user-clicks": "user_clicks", "2024": "kafka_2024", "forebay_x": "kafka_forebay_x",
		"_x": "kafka__x", strings.Repeat("a", 249): strings.Repeat("a", maxIdentifier),
	} {
		if got := identifier(topic); got != want {
			t.Errorf("%s gives %s, want %s", topic, got, want)
		}
	}
}

func TestTheKafkaPasswordMayComeFromTheEnvFile(t *testing.T) {
	t.Setenv(KafkaPassword, "")
	must(t, os.Unsetenv(KafkaPassword))
	o := options(t, "out", nil)
	o.KafkaUser, o.Records, o.Brokers = "me", Raw, []string{"127.0.0.1:1"}
	must(t, os.WriteFile(filepath.Join(filepath.Dir(o.Path), "forebay.env"), []byte("KAFKA_PASSWORD=hunter2\n"), 0o600))
	_, err := Write(t.Context(), o)
	must(t, err)
	f, err := config.Load(o.Path, builtInKinds())
	must(t, err)
	if got := f.Receiver.Kafka.SASL.Password; got != "hunter2" {
		t.Errorf("the password is %q", string(got))
	}
}
