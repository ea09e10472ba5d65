package e2e_test

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"forebay/internal/test/await"
	"forebay/internal/test/debezium"
	"forebay/internal/test/icebergrows"
	"forebay/internal/test/testserver"
)

const (
	// The producers write purchasesAtFirst before the first import, purchasesBeside before the first
	// comparison, and purchasesInAll by the second.
	purchasesAtFirst, purchasesBeside, purchasesInAll = 60, 90, 400
	// drawnChains is the number of seeded chains for PostgreSQL, and drawnLakeChains that for Iceberg.
	drawnChains, drawnLakeChains = 16, 3
	connectPatience              = 3 * time.Minute
)

// installation is a real Kafka Connect with its destinations. Each destination has a copy, which only Forebay writes.
type installation struct {
	t                      *testing.T
	topics                 *connectTopics
	db, copyDB             *sql.DB
	postgres, catalog, dir string
	avro                   []string
	connectors             []debezium.Connector
	worker                 *debezium.Worker
}

// TestConnectIsReplaced first runs the imported configuration beside Connect, and compares the destinations row by row.
// It then stops the connectors while the producers write, and lets Forebay continue in their destinations.
func TestConnectIsReplaced(t *testing.T) {
	debezium.Needed(t)
	beside, successor := newNewcomer(t), newNewcomer(t)
	in := newInstallation(t, beside.b)
	all := slices.Concat(in.topics.running(), in.topics.pausing())
	for n := range purchasesAtFirst {
		in.topics.send(n, slices.DeleteFunc(slices.Clone(all), in.topics.isQuiet)...)
	}
	in.startConnect()
	in.awaitFirstCommits()
	in.copyEmptyTables()
	beside.initialize("forebay init --from-connect " + in.writeCopies() + " --connect-worker " + in.worker.Properties())
	beside.edit(`\[audit\]`, "[batch]\ninterval = \"500ms\"\n[audit]")
	beside.types("forebay validate --connect")
	beside.nodes[0].up()
	for n := purchasesAtFirst; n < purchasesBeside; n++ {
		in.topics.send(n, all...)
	}
	in.awaitGroups("connect-copy_")
	beside.types("forebay drain")
	in.awaitEqual(beside.nodes[0])
	beside.types("forebay drain --undo")

	in.stopConnectMidStream()
	successor.initialize("forebay init --from-connect " + in.worker.URL() + " --connect-worker " + in.worker.Properties())
	successor.edit(`\[audit\]`, "[batch]\ninterval = \"500ms\"\n[audit]")
	if plan := successor.types("forebay validate --connect"); strings.Contains(plan, "OLDEST") || strings.Contains(plan, "is in use by") {
		t.Errorf("the plan does not continue at the connectors' offsets:\n%s", plan)
	}
	in.checkRehearsals(successor)
	successor.nodes[0].up()
	in.awaitGroups("connect-")
	in.awaitGroups("connect-copy_")
	successor.types("forebay drain")
	beside.types("forebay drain")
	in.awaitEqual(successor.nodes[0])
	if rows := in.destinations(in.db, "db", "")["fixed_appends"]; len(rows) != purchasesInAll {
		t.Errorf("the table has %d rows for %d purchases", len(rows), purchasesInAll)
	}
}

func newInstallation(t *testing.T, b *broker) *installation {
	registry := "http://" + testserver.Registry(t).Addr
	in := &installation{
		t: t, topics: newConnectTopics(t, b, registry+testserver.RegistryPath), dir: t.TempDir(),
		postgres: testserver.Postgres(t, testserver.Options{}).Addr, catalog: "http://" + testserver.Iceberg(t, testserver.Options{}).Addr,
		avro: debezium.AvroValues(registry),
	}
	in.db = openPostgres(t, "postgres://postgres@"+in.postgres+"/postgres")
	in.postToCatalog("", `{"namespace":["db"]}`) // the connectors would race to create it
	in.addTableConnectors()
	in.addChangeConnectors()
	in.addLakeConnectors()
	in.addLaterConnectors()
	in.connectors = append(in.connectors, debezium.Connector{Name: "lines", Plugin: debezium.FileSink, Set: chain{}.then("Filter", "predicate=marked").with(
		"connector.class=FileStreamSink", "topics="+in.topics.plain, "file="+filepath.Join(in.dir, "lines"), stringKeys, "value.converter=org.apache.kafka.connect.storage.StringConverter",
	)})
	return in
}

const stringKeys = "key.converter=org.apache.kafka.connect.storage.StringConverter"

func (in *installation) addJDBC(name, topics string, settings []string) {
	settings = append(slices.Clone(settings), "connection.pool.min_size=1", "connection.pool.max_size=1", "connection.pool.acquire_increment=1",
		"connection.url=jdbc:postgresql://"+in.postgres+"/postgres?stringtype=unspecified") // a rewritten batch cannot have one key twice
	if topics == in.topics.avro {
		settings = slices.Concat(settings, in.avro, []string{stringKeys})
	}
	in.connectors = append(in.connectors, debezium.Sink(name, in.postgres, topics, settings...))
}

func (in *installation) addTableConnectors() {
	schemas, avro := in.topics.schemas, in.topics.avro
	flat := withoutTombstones().then("Flatten$Value", "delimiter=_")
	in.addJDBC("fixed_appends", avro, flat.then("InsertField$Value", "timestamp.field=sent", "partition.field=part!").with("primary.key.mode=kafka"))
	in.addJDBC("fixed_route", schemas, flat.then("RegexRouter", `regex=.*-(shop)\\.(.*)`, "replacement=$1_to.$2").
		then("Filter", "predicate=marked", "negate=true").then("Filter", "predicate=named").with("collection.name.format=Routed_${topic}"))
	in.addJDBC("fixed_key", avro, flat.then("ValueToKey", "fields=id").then("ReplaceField$Value", "renames=id:number").
		then("MaskField$Value", "fields=secret", "predicate=named").with("insert.mode=upsert", "primary.key.mode=record_key"))
	in.addJDBC("fixed_deletes", schemas, chain{}.then("Flatten$Value", "delimiter=_").
		with("insert.mode=upsert", "primary.key.mode=record_key", "delete.enabled=true", "field.exclude.list=secret"))
	in.addJDBC("fixed_nested", schemas, withoutTombstones().then("ExtractField$Value", "field=address").then("Filter", "predicate=gone").
		then("Flatten$Value", "delimiter=_").then("Cast$Value", "spec=geo_zip:string").with())
	in.addJDBC("fixed_units", avro, flat.then("TimestampConverter$Value", "field=paid", "target.type=unix", "unix.precision=nanoseconds").
		then("TimestampConverter$Value", "field=paid", "target.type=string", "unix.precision=nanoseconds", "format=dd MMM yyyy'T'HH:mm:ss.SSSXXX").
		then("TimestampConverter$Value", "field=qty", "target.type=Timestamp", "unix.precision=seconds").with("insert.mode=upsert", "primary.key.mode=record_value", "primary.key.fields=id"))
	for seed := range uint64(drawnChains) {
		in.addJDBC(fmt.Sprint("drawn_", seed), []string{schemas, avro}[seed%2], drawChain(seed, true).with())
	}
}

func (in *installation) addChangeConnectors() {
	const unwrap = "io.debezium.transforms.ExtractNewRecordState"
	changes, upsert := in.topics.changes, []string{"insert.mode=upsert", "primary.key.mode=record_key"}
	in.addJDBC("changes_whole", changes, append(upsert, "delete.enabled=true"))
	in.addJDBC("changes_kept", changes, append(upsert, "collection.name.format=kept_${source.table}"))
	in.addJDBC("changes_flat", changes, chain{}.then(unwrap, "add.fields=op,table,ts_ms:at").then("ReplaceField$Value", "renames=name:label").
		then("TimestampConverter$Value", "field=seen", "target.type=Timestamp", "unix.precision=microseconds").with(append(upsert, "delete.enabled=true")...))
	in.addJDBC("changes_log", changes, chain{}.then(unwrap, "delete.tombstone.handling.mode=rewrite", "add.fields=source.table").with())
}

func (in *installation) addLake(name, topic string, settings ...string) {
	in.connectors = append(in.connectors, debezium.Connector{Name: name, Plugin: debezium.IcebergSink, Set: append([]string{
		"connector.class=org.apache.iceberg.connect.IcebergSinkConnector", "topics=" + topic, stringKeys, "value.converter.schemas.enable=" + fmt.Sprint(topic != in.topics.lake),
		"iceberg.tables=db." + name, "iceberg.kafka.bootstrap.servers=" + in.topics.b.settings().brokers[0], "iceberg.catalog.type=rest", "iceberg.catalog.uri=" + in.catalog,
		"iceberg.catalog.io-impl=org.apache.iceberg.hadoop.HadoopFileIO", "iceberg.tables.auto-create-enabled=true", "iceberg.tables.evolve-schema-enabled=true",
		"iceberg.control.commit.interval-ms=2000", "iceberg.control.commit.timeout-ms=5000", "iceberg.control.topic=" + in.topics.b.topic("control-"+name, 1),
	}, settings...)})
}

func (in *installation) addLakeConnectors() {
	in.addLake("lake_avro", in.topics.lakeAvro, slices.Concat(in.avro, chain{}.then("ReplaceField$Value", "exclude=secret").with("iceberg.tables.default-partition-by=bucket(id, 2),month(paid)"))...)
	in.addLake("lake_routed", in.topics.lake, chain{}.then("ReplaceField$Value", "include=id,address,price,created").
		then("TimestampConverter$Value", "field=created", "target.type=Timestamp").with("iceberg.tables=db.lake_low,db.lake_high",
		"iceberg.tables.route-field=address.city", "iceberg.table.db.lake_low.route-regex=city[01]", "iceberg.table.db.lake_high.route-regex=city[12]")...)
	for seed := range uint64(drawnLakeChains) {
		in.addLake(fmt.Sprint("lake_", seed), in.topics.lake, drawChain(100+seed, false).with()...)
	}
}

func (in *installation) startConnect() {
	in.worker = debezium.Start(in.t, debezium.Options{
		Brokers: in.topics.b.settings().brokers, Connectors: in.connectors, Plugins: []debezium.Plugin{debezium.AvroConverter},
		Set:  []string{"offset.flush.interval.ms=1000", "task.shutdown.graceful.timeout.ms=60000"},
		Java: []string{"-Xmx2g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"},
	})
}

// setting returns the last value of a key.
func setting(c debezium.Connector, key string) (value string) {
	for _, line := range c.Set {
		if rest, found := strings.CutPrefix(line, key+"="); found {
			value = rest
		}
	}
	return value
}

// awaitFirstCommits does not wait for the end of a topic, because a connector does not commit the records that a transform drops.
func (in *installation) awaitFirstCommits() {
	for _, c := range in.connectors {
		isQuiet := in.topics.isQuiet(setting(c, "topics"))
		in.worker.AwaitWithin("the first commits of "+c.Name, connectPatience, func() bool { return isQuiet || len(in.topics.b.committed("connect-"+c.Name)) > 0 })
	}
}

// awaitGroups waits until the group of each connector, with a prefix, has committed the end of its topic.
func (in *installation) awaitGroups(prefix string) {
	b := in.topics.b
	for _, c := range in.connectors {
		ends := b.ends(setting(c, "topics"))
		in.worker.AwaitWithin("the commits of "+prefix+c.Name, connectPatience, func() bool { return maps.Equal(b.committed(prefix+c.Name), ends) })
	}
}

const createStatements = `SELECT format('CREATE TABLE %I (%s%s)', relname,
  (SELECT string_agg(format('%I %s%s', attname, format_type(atttypid, atttypmod), CASE WHEN attnotnull THEN ' NOT NULL' END), ', ' ORDER BY attnum)
   FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0),
  (SELECT ', ' || pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'))
FROM pg_class c WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace`

// copyEmptyTables gives the copies the columns and keys that the connectors have created.
func (in *installation) copyEmptyTables() {
	t := in.t
	for _, statement := range []string{"CREATE DATABASE copy", "ALTER TABLE changes_log ADD _op text"} { // the import asks for that column
		_, err := in.db.ExecContext(t.Context(), statement)
		must(t, err)
	}
	in.copyDB = openPostgres(t, "postgres://postgres@"+in.postgres+"/copy")
	for _, statement := range in.column(in.db, createStatements) {
		_, err := in.copyDB.ExecContext(t.Context(), statement)
		must(t, err)
	}
	in.postToCatalog("", `{"namespace":["copy"]}`)
	for _, table := range in.lakeTables() {
		schema, err := json.Marshal(icebergrows.Load(t, in.catalog, "db."+table).Schema())
		must(t, err)
		in.postToCatalog("/copy/tables", fmt.Sprintf(`{"name":%q,"schema":%s}`, table, schema))
	}
}

func (in *installation) postToCatalog(path, body string) {
	request, err := http.NewRequestWithContext(in.t.Context(), http.MethodPost, in.catalog+"/v1/namespaces"+path, strings.NewReader(body))
	must(in.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	must(in.t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		in.t.Fatalf("%s: %s", body, response.Status)
	}
}

func (in *installation) lakeTables() (tables []string) {
	for _, c := range in.connectors {
		if list := setting(c, "iceberg.tables"); list != "" {
			tables = append(tables, strings.Split(strings.ReplaceAll(list, "db.", ""), ",")...)
		}
	}
	return tables
}

// writeCopies returns a directory with the connectors' properties, in which the names and destinations are those of the copies.
func (in *installation) writeCopies() string {
	dir := in.t.TempDir()
	toCopy := strings.NewReplacer("/postgres?", "/copy?", "db.lake_", "copy.lake_", filepath.Join(in.dir, "lines"), filepath.Join(in.dir, "copy_lines"))
	for _, c := range in.connectors {
		text := read(in.t, filepath.Join(filepath.Dir(in.worker.Properties()), "connector-"+c.Name+".properties"))
		must(in.t, os.WriteFile(filepath.Join(dir, c.Name+".properties"), []byte(toCopy.Replace(text)+"\nname=copy_"+c.Name), 0o600))
	}
	return dir
}

func (in *installation) column(db *sql.DB, query string) (values []string) {
	rows, err := db.QueryContext(in.t.Context(), query)
	must(in.t, err)
	defer rows.Close()
	for rows.Next() {
		var value string
		must(in.t, rows.Scan(&value))
		values = append(values, value)
	}
	must(in.t, rows.Err())
	return values
}

// destinations returns the sorted rows of each table, and the lines of the files.
func (in *installation) destinations(db *sql.DB, namespace, filePrefix string) map[string][]string {
	all := map[string][]string{}
	for _, table := range in.column(db, "SELECT tablename FROM pg_tables WHERE tablename NOT LIKE 'forebay%' AND schemaname = 'public'") {
		all[table] = in.column(db, fmt.Sprintf("SELECT (to_jsonb(t) - '_op')::text FROM %q t", table))
	}
	for _, table := range in.lakeTables() {
		all[table] = nil
		for row := range icebergrows.Load(in.t, in.catalog, namespace+"."+table).Rows(in.t) {
			maps.DeleteFunc(row, func(name string, _ []parquet.Value) bool { return row.Get(name).IsNull() })
			all[table] = append(all[table], fmt.Sprint(row))
		}
	}
	files, _ := filepath.Glob(filepath.Join(in.dir, filePrefix+"lines.d", "batch-*"))
	for _, file := range append(files, filepath.Join(in.dir, filePrefix+"lines")) {
		text, _ := os.ReadFile(file) // only the connector's file may be missing
		for line := range bytes.Lines(text) {
			all["lines"] = append(all["lines"], string(line))
		}
	}
	for _, rows := range all {
		slices.Sort(rows)
	}
	return all
}

// awaitEqual waits until each destination equals its copy.
func (in *installation) awaitEqual(g *gateway) {
	var differences string
	await.That(in.t, "equal destinations", func() bool {
		original, copied := in.destinations(in.db, "db", ""), in.destinations(in.copyDB, "copy", "copy_")
		differences = ""
		for name, rows := range original {
			if diff := cmp.Diff(rows, copied[name]); diff != "" || len(rows) == 0 {
				differences += fmt.Sprintf("%s has %d rows, and its copy %d:\n%.1500s\n", name, len(rows), len(copied[name]), diff)
			}
		}
		return differences == "" && len(original) == len(copied) && len(original) > len(in.connectors)
	}, func() string { return differences }, g.show)
}

// stopConnectMidStream follows the steps that the import prints. Only the producers for Iceberg pause.
func (in *installation) stopConnectMidStream() {
	c, left := in.topics, slices.Clone(in.connectors)
	for n := purchasesBeside; n < purchasesInAll; n++ {
		c.send(n, c.running()...)
		if n%5 == 0 && len(left) > 0 {
			in.worker.Stop(left[0].Name)
			left = left[1:]
		}
	}
	for _, connector := range in.connectors {
		in.worker.AwaitWithin(connector.Name+" to leave its group", connectPatience, func() bool {
			described, err := c.b.admin.DescribeGroups(in.t.Context(), "connect-"+connector.Name)
			return err == nil && len(described["connect-"+connector.Name].Members) == 0
		})
	}
	for n := purchasesBeside; n < purchasesInAll; n++ {
		c.send(n, c.pausing()...)
	}
}
