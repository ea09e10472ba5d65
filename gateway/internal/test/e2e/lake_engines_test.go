package e2e_test

import (
	_ "embed"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"forebay/internal/test/await"
	"forebay/internal/test/pyspark"
	"forebay/internal/test/testserver"
)

//go:embed testdata/iceberg_engines.py
var icebergEnginesScript string

func TestLakeTablesOfOtherEnginesAreTakenOver(t *testing.T) {
	sharedKafka(t)
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	spark := pyspark.Start(t, pyspark.Options{Catalog: catalog, Functions: icebergEnginesScript})
	spark.SQL("CREATE NAMESPACE db")
	expectRows := func(t *testing.T, table string, count, sum int64) {
		t.Helper()
		if n, total := spark.SQL("SELECT count(*) FROM "+table), spark.SQL("SELECT sum(n) FROM "+table); n != count || total != sum {
			t.Errorf("the table has %d rows with the sum %d, want %d and %d", n, total, count, sum)
		}
	}
	t.Run("imported", func(t *testing.T) {
		r, folder := newLakeRepair(t, catalog, "", ", addColumns = true"), t.TempDir()
		spark.SQL("CREATE TABLE " + r.table + " (id bigint, n bigint)")
		spark.Ask("plain_file " + folder)
		spark.SQL(fmt.Sprintf("CALL system.add_files('%s', '`parquet`.`%s`')", r.table, folder))
		r.start(lakeID, lakeN)
		r.send(0, "1=1")
		expectRows(t, r.table, 2, 21)
	})
	t.Run("equality", func(t *testing.T) {
		r := newLakeRepair(t, catalog, "", ", addColumns = true")
		spark.SQL("CREATE TABLE " + r.table + " (id bigint, n bigint)")
		spark.SQL("INSERT INTO " + r.table + " SELECT id, 10 * id FROM range(1, 4, 1, 1)")
		spark.Ask("delete_by_equality " + r.table)
		r.start(lakeID, lakeN)
		r.produce(0, "1=1")
		var advice string
		await.That(t, "the advice", func() bool {
			advice = regexp.MustCompile(`CALL .*\)\)`).FindString(r.g.sink("lake").LastError)
			return advice != ""
		}, r.g.show)
		spark.SQL(strings.NewReplacer("CATALOG", "lake", "TABLE", r.table).Replace(advice))
		r.send(0, "4=4")
		expectRows(t, r.table, 3, 35)
	})
}

// An append to a table for each partition is rewound by the printed statements.
func TestLakeAppendsToSeveralTablesAreRewound(t *testing.T) {
	sharedKafka(t)
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	spark := pyspark.Start(t, pyspark.Options{Catalog: catalog})
	r := newLakeRepair(t, catalog, "", "")
	r.g.settings.sinks = fmt.Sprintf("[sinks.lake]\n"+`gather = { time = "200ms" }`+"\n"+`iceberg = { catalog = %q, table = "db.p{partition}" }`, catalog)
	r.g.configure()
	r.g.up()
	r.send(0, "1=1", "2=2")
	r.send(1, "3=3")
	r.g.audits("lake", "equal")
	spark.SQL("TRUNCATE TABLE db.p1")
	r.g.audits("lake", "1 absent")
	out, said, _ := r.g.command("sinks", "rewind", "lake", "--to", "oldest")
	statements := regexp.MustCompile(`DELETE FROM [^;]+`).FindAllString(out, -1)
	if len(statements) != 2 {
		t.Fatalf("the rewind says %s%s", out, said)
	}
	for _, statement := range statements {
		spark.SQL(statement)
	}
	r.says("sinks resume lake", 1, "--accept-repeats")
	r.says("sinks resume lake --accept-repeats", 0, "")
	r.send(1, "4=4")
	r.g.audits("lake", "equal")
}
