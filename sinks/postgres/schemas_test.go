package postgres

import (
	"strings"
	"testing"

	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

const bySchema = "{source.schema}.{source.table}"

func expectWarnings(t *testing.T, sink sinks.Sink, code notice.Code, want int) {
	t.Helper()
	if got := sink.(notice.Reporter).NoticeSet().Lasting(code); len(got) != want {
		t.Errorf("got %d warnings with the code %s, want %d: %v", len(got), code, want, got)
	}
}

func TestTablesOfSeveralSchemas(t *testing.T) {
	f := flavor(testserver.Postgres(t, quick()))
	for name, test := range map[string]func(*testing.T, *sqltest.DB){
		"Chosen": chosenSchemas, "Dotted": dottedTables, "Named": namedSchema, "MergedInABatch": mergedInABatch, "MergedAcrossLanes": mergedAcrossLanes,
		"Confined": confinedUser,
	} {
		t.Run(name, func(t *testing.T) { test(t, f.New(t)) })
	}
}

func chosenSchemas(t *testing.T, d *sqltest.DB) {
	long, longer := strings.Repeat("s", maxName), strings.Repeat("t", maxName+1)
	d.Exec(t, "CREATE SCHEMA shop", "CREATE TABLE shop.users (id int PRIMARY KEY, up int)")
	sink := openCopy(t, d, sqlsink.Target{Table: bySchema}, sqltest.Identity(1, 1))
	sqltest.Deliver(t, sink, 1, 1, changesOf("shop.users c 1 1", "Crm.users c 1 2", "shop.a.b c 1 3", long+"."+long+" c 1 4",
		"shop."+longer+" c 1 5", "pg_catalog.users c 1 6", d.Space+".forebay_ledger c 1 7"), 4)
	sqltest.Deliver(t, sink, 1, 2, changesOf("shop.users c 2 1", "Crm.users u 1 8", "shop.users d 1 1"))
	for table, want := range map[string]string{
		"shop.users": "2|1", `"Crm".users`: "1|8", `shop."a.b"`: "1|3", long + "." + long: "1|4",
		`"pg_catalog.users"`: "1|6", `"` + d.Space + `.forebay_ledger"`: "1|7",
	} {
		d.Expect(t, "SELECT id, up FROM "+table, want)
	}
	expectWarnings(t, sink, notice.TablesMerged, 0)
	expectWarnings(t, sink, notice.SettingIgnored, 0)
}

// dottedTables: version 0.6 has created tables with a dot in their names.
func dottedTables(t *testing.T, d *sqltest.DB) {
	d.Exec(t, `CREATE TABLE "old.users" (id int PRIMARY KEY, up int)`, `CREATE TABLE "both.users" (id int PRIMARY KEY, up int)`,
		`CREATE SCHEMA "both"`, `CREATE TABLE "both".users (id int PRIMARY KEY, up int)`)
	sink := openCopy(t, d, sqlsink.Target{Table: bySchema}, sqltest.Identity(1, 1))
	sqltest.Deliver(t, sink, 1, 1, changesOf("old.users c 1 1", "both.users c 2 2"))
	d.Expect(t, `SELECT id FROM "old.users" UNION ALL SELECT id FROM "both.users" UNION ALL SELECT -id FROM "both".users`, "1 2")
	d.Expect(t, "SELECT to_regnamespace('old')", "NULL")
	expectWarnings(t, sink, notice.SettingIgnored, 1)

	d.Exec(t, `INSERT INTO "both".users SELECT id, up FROM "both.users"`, `DROP TABLE "both.users"`)
	sqltest.Deliver(t, sink, 1, 2, changesOf("both.users c 3 3"))
	d.Expect(t, `SELECT id FROM "both".users ORDER BY 1`, "2 3")
	expectWarnings(t, sink, notice.SettingIgnored, 0)
}

// confinedUser: version 0.6 needed privileges only in the sink's own schema.
func confinedUser(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE ROLE confined LOGIN", "GRANT ALL ON SCHEMA "+d.Space+" TO confined", `CREATE TABLE "old.users" (id int PRIMARY KEY)`,
		"CREATE SCHEMA closed", "CREATE SCHEMA granted AUTHORIZATION confined")
	target := sqlsink.Target{Table: bySchema, Mode: sqlsink.Upsert, Create: true, AddColumns: true}
	sqltest.Deliver(t, copyAs(t, d, "confined", target).Open().Sink, 1, 1, changesOf("missing.t c 1 1", "closed.t c 2 2", "granted.t c 3 3"))
	d.Expect(t, `SELECT id FROM "missing.t" UNION ALL SELECT id FROM "closed.t" UNION ALL SELECT id FROM granted.t`, "1 2 3")
}

// namedSchema: after a schema, a dot is part of the table's name.
func namedSchema(t *testing.T, d *sqltest.DB) {
	sink := openCopy(t, d, sqlsink.Target{Table: d.Space + "." + bySchema}, sqltest.Identity(1, 1))
	sqltest.Deliver(t, sink, 1, 1, changesOf("flat.users c 1 1"))
	d.Expect(t, `SELECT id FROM "flat.users"`, "1")
}

func mergedInABatch(t *testing.T, d *sqltest.DB) {
	events := changesOf("shop.users c 1 1", "shop.carts c 1 1", "crm.users c 1 2")
	for i := range events {
		events[i].Topic = "all"
	}
	for pattern, isIntended := range map[string]bool{"{source.table}": false, "all_{source.table}": true} {
		sink := openCopy(t, d, sqlsink.Target{Table: pattern, MergeTables: isIntended}, sqltest.Identity(1, 1))
		sqltest.Deliver(t, sink, 1, 1, events)
		want := map[bool]int{false: 1}[isIntended]
		expectWarnings(t, sink, notice.TablesMerged, want)

		var plan preflight.SinkPlan
		sqltest.Must(t, sink.(preflight.Checker).Plan(t.Context(), preflight.Sample{Records: events}, &plan))
		if got := preflight.WarningsOf(&plan); len(got) != want {
			t.Errorf("the plan for %s has the warnings %q, want %d", pattern, got, want)
		}
	}
}

func mergedAcrossLanes(t *testing.T, d *sqltest.DB) {
	for i, c := range []struct {
		event    string
		warnings int
	}{{"shop.users c 1 1", 0}, {"shop.users c 2 1", 0}, {"crm.users c 1 2", 1}} {
		id := sqltest.Identity(1, 1)
		id.Lane, id.Next.Lane, id.Newest.Lane = uint32(i), uint32(i), uint32(i)
		sink := openCopy(t, d, sqlsink.Target{Table: "users"}, id)
		batch := sinktest.NewBatch(1, 1, changesOf(c.event))
		batch.ID.Lane = id.Lane
		sqltest.Must(t, sink.Deliver(t.Context(), batch, sinktest.Accept))
		expectWarnings(t, sink, notice.TablesMerged, c.warnings)
	}
}
