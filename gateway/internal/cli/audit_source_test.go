package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSourceAuditDistinguishesLagFromDifferences(t *testing.T) {
	onBothEngines(t, func(t *testing.T, server *sourceServer) {
		h := newCopyHarness(t, server, "items", "busy")
		h.inBoth("INSERT INTO items SELECT g, g FROM " + numbers(4))
		h.in(h.source, "CREATE TABLE other (id int PRIMARY KEY)")
		h.in(h.copied, "CREATE TABLE children (id int, FOREIGN KEY (id) REFERENCES items (id) ON DELETE CASCADE)")
		h.configureCopy("", "")
		h.start()
		kill := h.attach()
		h.must(h.update("items", 1, 0))

		t.Log("lag, with a row that changes all the time, and one that changes and changes back")
		h.lag.Store(int64(2 * time.Second))
		stop := h.load(func(n int) error {
			return errors.Join(h.update("items", 100+n*37%9000, -n), h.update("busy", 1, n), h.update("busy", 2, 1), h.update("busy", 2, 0))
		})
		if check := h.expect(exitOK, ""); check.Equal < 10000 || !slices.Equal(check.NotReceived, []string{h.schema + ".other"}) {
			t.Errorf("%d equal rows, and not received: %q", check.Equal, check.NotReceived)
		}

		t.Log("differences while the source is busy")
		h.in(h.copied, "UPDATE items SET n = NULL WHERE id = 3; DELETE FROM items WHERE id = 9999; INSERT INTO items VALUES (-5, 0), (20000, 0); INSERT INTO children VALUES (-5)")
		planted := []string{"items absent 1 id=9999", "items changed 1 id=3", "items deleted 2 id=-5"}
		h.expect(exitFailure, "", planted...)

		t.Log("differences while the source is idle")
		stop()
		check := h.expect(exitFailure, "", planted...)
		if notes := check.Tables[1].Notes; !slices.Equal(notes, []string{"The values differ in these columns: n."}) {
			t.Errorf("the notes are %q", notes)
		}
		h.must(h.update("items", 20000, 7))
		h.await("the key to return", func() bool { return h.number(h.copied, "SELECT n FROM items WHERE id = 20000") == 7 })
		h.in(h.copied, strings.Join(check.Repair.Copy, ";\n"))
		if kept := h.number(h.copied, "SELECT count(*) FROM children") + h.number(h.copied, "SELECT count(*) FROM items WHERE id = 20000"); kept != 2 {
			t.Error("the repair has cascaded, or deleted a key that has returned")
		}
		h.repair(check)
		h.expect(exitOK, "")

		t.Log("a stalled sink")
		h.lag.Store(0)
		h.order("sinks pause copy")
		h.must(h.update("items", 5, -1))
		h.expect(exitUnproved, "--wait 15s", "items: the pipeline has not caught up: the sink has not delivered")
		h.order("sinks resume copy")

		t.Log("Debezium is down")
		kill()
		h.gate.Lock()
		defer h.gate.Unlock()
		h.must(h.update("items", 6, -1))
		h.expect(exitUnproved, "--wait 10s", "items: the pipeline has not caught up")
	})
}

func TestSourceAuditWaitsForRepeatedEvents(t *testing.T) {
	h := newCopyHarness(t, postgresSource(t), "items")
	h.configureCopy("", "")
	h.start()
	h.attach()
	for n := range 40 {
		h.must(h.update("items", 2*min(n%39, 1), n)) // only the first and the last event are of key 0
	}
	h.await("the events", func() bool { return h.number(h.copied, "SELECT coalesce(max(n), 0) FROM items") == 39 })
	// The repeated events are older than the audit, and take longer than any fixed pause.
	began, stale := time.Now(), `{"op":"u","after":{"id":%d,"n":%d},"source":{"name":"dbz","db":"shop","schema":"public","table":"items","ts_ms":1}}`
	for n := range 40 {
		id := 2 * min(n%39, 1)
		h.events <- &kgo.Record{
			Topic: h.topic("items"), Timestamp: began.Add(time.Duration(n) * 300 * time.Millisecond),
			Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, stale, id, n),
		}
	}
	h.await("the copy to move backward", func() bool { return h.number(h.copied, "SELECT n FROM items WHERE id = 0") == 0 })
	h.expect(exitOK, "")
}

func TestSourceAuditRepairsWholeTables(t *testing.T) {
	onBothEngines(t, func(t *testing.T, server *sourceServer) {
		h := newCopyHarness(t, server, "emptied", "missing", "few", "truncated", "unused")
		h.in(h.source, "INSERT INTO emptied SELECT g, g FROM "+numbers(4)+"; INSERT INTO missing VALUES (1, 1); INSERT INTO few SELECT g, g FROM "+numbers(3))
		h.in(h.copied, "DROP TABLE missing, unused; INSERT INTO truncated SELECT g, g FROM "+numbers(4))
		h.configureCopy("", "")
		h.start()
		h.attach()
		check := h.expect(exitFailure, "", "emptied absent 10000 id=1", "few absent 1000 id=1", "missing absent 1", "truncated deleted 10000 id=1")
		h.in(h.source, "DELETE FROM emptied WHERE id > 10")
		h.in(h.copied, "CREATE TABLE missing (id int PRIMARY KEY, n int)")
		filters := h.repair(check)
		if whole := len(slices.DeleteFunc(slices.Clone(filters), func(f string) bool { return f != "TRUE" })); whole != 3 || len(filters) < 5 {
			t.Errorf("%d of %d signals are for whole tables", whole, len(filters))
		}
		h.expect(exitOK, "")
	})
}

func TestSourceAuditFindsKeysOfAnyOrder(t *testing.T) {
	onBothEngines(t, func(t *testing.T, server *sourceServer) {
		h := newCopyHarness(t, server, "items")
		source, copied := `COLLATE "und-x-icu"`, `COLLATE "C"`
		if h.kind == "mysql" {
			source, copied = "COLLATE utf8mb4_0900_ai_ci", "COLLATE utf8mb4_0900_bin"
		}
		const words = "CREATE TABLE %s (word varchar(40) %s, id int, n int, PRIMARY KEY (%s)); " +
			"INSERT INTO %[1]s SELECT concat(CASE g %% 3 WHEN 0 THEN 'a' WHEN 1 THEN 'B' ELSE 'é''?\"' END, g %% 70), g, g FROM %[4]s"
		h.in(h.source, fmt.Sprintf(words, "collated", source, "word, id", numbers(4)))
		h.in(h.copied, fmt.Sprintf(words, "collated", copied, "word, id", numbers(4)))
		h.inBoth(fmt.Sprintf(words, "composite", source, "word, id", numbers(4)))
		h.in(h.source, fmt.Sprintf(words, "turned", source, "word, id", numbers(3)))
		h.in(h.copied, fmt.Sprintf(words, "turned", source, "id, word", numbers(3)))
		h.configureCopy("", "")
		h.start()
		h.attach()
		if check := h.expect(exitOK, ""); check.Equal != 21000 {
			t.Errorf("%d rows are equal", check.Equal)
		}
		var want []string
		for _, table := range []string{"collated", "composite", "turned"} {
			h.in(h.copied, "UPDATE "+table+" SET word = 'A3' WHERE id = 3; UPDATE "+table+" SET n = 0 WHERE id = 5")
			want = append(want, table+" absent 1 word=a3 id=3", table+` changed 1 word=é'?"5 id=5`, table+" deleted 1 word=A3 id=3")
		}
		check := h.expect(exitFailure, "", want...)
		h.in(h.copied, strings.Join(check.Repair.Copy, ";\n"))
		h.in(h.source, strings.Join(check.Repair.Source, ";\n"))
		if left := h.number(h.copied, "SELECT count(*) FROM collated"); left != 9999 {
			t.Errorf("the repair has left %d rows", left)
		}
	})
}

func TestSourceAuditRespectsTheMapping(t *testing.T) {
	h := newCopyHarness(t, postgresSource(t), "items")
	h.in(h.source, "ALTER TABLE items ADD secret text, ADD title text; INSERT INTO items VALUES (1, 1, 's', 't')")
	h.in(h.copied, "ALTER TABLE items ADD name text, ADD gone boolean, ADD _offset bigint; INSERT INTO items VALUES (1, 1, 't', false, 7), (2, 2, '', true, 8)")
	const soft, hides = `softDelete = "gone"`, `exclude = ["secret"]` + "\n"
	const renames = hides + `rename = { title = "name" }` + "\n"
	for _, c := range []struct{ mapping, database, want string }{
		{renames, soft, ""},
		{renames + `when = 'op != "t" && source.table != "other"'`, soft, ""},
		{`mask = { secret = "x" }` + "\n" + `rename = { title = "name" }`, soft, ""},
		{`include = ["id", "n"]` + "\n" + `columns = [{ name = "name", value = "row.title" }]`, soft, ""},
		{"", soft + "\naddColumns = false", ""},
		{hides, soft, "items: column title has no column in the copy"},
		{hides + `rest = "_rest"`, soft + "\naddColumns = false", "items: column title has no column in the copy"},
		{renames + `when = 'op == "d" || row.n > 0'`, soft, "items: mapping.when filters"},
		{renames + `when = 'op != "d"'`, soft, "items: mapping.when filters"},
		{renames + `columns = [{ name = "n", value = "row.n + 1" }]`, soft, "items: column n "},
		{renames + `hash = ["id"]` + "\n" + `hashKey = "a key of more than sixteen bytes"`, soft, "items: the key column id is hidden"},
		{renames, soft + "\nmergeTables = true", "items: with mergeTables"},
	} {
		h.configureCopy(c.mapping, c.database)
		if c.want == "" {
			h.expect(exitOK, "")
		} else {
			h.expect(exitUnproved, "", c.want)
		}
	}

	h.configureCopy(renames+`when = 'source.table != "items"'`, soft)
	h.expect(exitUnproved, "") // no table was compared
	h.configureCopy(renames, soft)
	h.expect(exitUnproved, "--source "+h.dsn("copy"), "items: --source names the copy itself")
	h.in(h.source, "CREATE ROLE reader LOGIN; ALTER ROLE reader SET default_transaction_read_only = on; GRANT SELECT ON items TO reader")
	asReader := "--source " + strings.Replace(h.dsn("shop"), "postgres@", "reader@", 1)
	h.expect(exitOK, asReader)
	h.in(h.source, "ALTER TABLE items ENABLE ROW LEVEL SECURITY")
	h.expect(exitUnproved, asReader, "items: row-level security may hide rows of the source")

	h.start()
	h.attach()
	h.in(h.copied, "UPDATE items SET gone = false")
	h.repair(h.expect(exitFailure, "", "items deleted 1 id=2"))
	if h.number(h.copied, "SELECT count(*) FROM items WHERE gone") != 1 {
		t.Error("the repair has not marked the row as deleted")
	}
}

func TestSourceAuditJoinsPartitions(t *testing.T) {
	h := newCopyHarness(t, postgresSource(t), "items_low", "items_high")
	h.in(h.source, `CREATE TABLE items (id int PRIMARY KEY, n int) PARTITION BY RANGE (id); ALTER TABLE items ATTACH PARTITION items_high DEFAULT;
		ALTER TABLE items ATTACH PARTITION items_low FOR VALUES FROM (0) TO (10); INSERT INTO items VALUES (1, 1), (11, 11)`)
	h.in(h.copied, "INSERT INTO items_low VALUES (1, 1); INSERT INTO items_high VALUES (11, 11); CREATE TABLE items AS TABLE items_low UNION TABLE items_high")
	h.configureCopy("", `key = ["id"]`)
	for _, tables := range []int{2, 1} {
		if check := h.expect(exitOK, ""); len(check.Tables) != tables || check.Equal != 2 || len(check.NotReceived) > 0 {
			t.Errorf("%d tables have %d equal rows, and not received: %q", len(check.Tables), check.Equal, check.NotReceived)
		}
		h.configureCopy("", `key = ["id"]`)
		h.edit("{source.table}", "items")
	}
	h.in(h.source, "ALTER TABLE items DETACH PARTITION items_low")
	h.expect(exitUnproved, "", "items_high: it receives several source tables")
}

func TestSourceAuditNeverPrintsThePassword(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	address := freeAddress(t)
	for _, kind := range []string{"postgres", "mysql"} {
		d.configure(fmt.Sprintf("[sinks.copy]\nmapping.unwrap = \"debezium\"\n%s = { dsn = \"%[1]s://u@%s/d\", table = \"{source.table}\", mode = \"upsert\" }\n", kind, address))
		for _, arguments := range []string{"--source %s://u:hunter2@%s/d", "--source %s://u:hunter2/x@%s/d", "--source %s://u:x@hunter2@%s:x/d", "%s://u:hunter2@%s/d"} {
			out, errs, code := d.command("audit --strict -c " + d.path("forebay.toml") + " " + fmt.Sprintf(arguments, kind, address))
			if code == exitOK || strings.Contains(out+errs, "hunter2") {
				t.Errorf("%s: exit code %d with:\n%s%s", arguments, code, out, errs)
			}
		}
	}
	d.says(2, "--max-rate 5", "requires --source")
	d.says(2, "--source x --from-kafka", "cannot be combined with --source")
	d.says(exitFailure, "--source postgres://u@"+address+"/d", "no sink copies a database into postgres")
}
