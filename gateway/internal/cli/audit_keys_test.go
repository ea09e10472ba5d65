package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// proves needs no repeats, because a strict audit waits for the sinks.
func (d auditHarness) proves(flags string, patterns ...string) {
	d.t.Helper()
	d.says(exitOK, "--strict --wait 2m "+flags, patterns...)
}

// keyed produces pairs of a key and a value. The value "" is nil.
func (d auditHarness) keyed(pairs ...string) {
	d.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		r := &kgo.Record{Topic: "clicks", Key: []byte(pairs[i])}
		if pairs[i+1] != "" {
			r.Value = []byte(pairs[i+1])
		}
		d.must(d.cl.ProduceSync(d.t.Context(), r).FirstErr())
	}
}

// followRewind runs the rewind that an audit advises for an upsert.
func (d auditHarness) followRewind(sink string) {
	d.t.Helper()
	out, _, _ := d.command("audit --sink " + sink + " -c " + d.path("forebay.toml"))
	advice := regexp.MustCompile("`forebay (sinks rewind .* --apply[^`]*?)(?: --addr|`)").FindStringSubmatch(out)
	if advice == nil {
		d.t.Fatalf("no rewind is advised:\n%s", out)
	}
	d.order(advice[1])
}

func upsertOf(name, mapping, settings string) string {
	return fmt.Sprintf("[sinks.%[1]s]\nmapping = { %[2]s }\nsqlite = { path = 'DIR/out.db', table = '%[1]s', mode = 'upsert', %[3]s }\n", name, mapping, settings)
}

func TestAuditChecksUpsertsAndDeletes(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.keyed(`{"id":1}`, `{"id":1,"v":9.5,"a":"x","more":1}`, `{"id":2}`, `{"id":2,"v":10,"a":"y"}`, `{"id":3}`, `{"id":3,"v":1}`,
		`{"id":1}`, `{"id":1,"v":10,"other":[2]}`, `{"id":2}`, `{"id":2,"v":9,"a":"z"}`, `{"id":3}`, "")
	const fields, byID = `fields = "json"`, `key = ["id"], deleteOnNil = true, addColumns = true`
	d.exec("CREATE TABLE partial (id INTEGER PRIMARY KEY, v, a, note, made DEFAULT CURRENT_TIMESTAMP, _rest TEXT)")
	d.run(d.inDir(upsertOf("plain", fields, byID) + upsertOf("newest", fields, byID+`, version = "v"`) +
		upsertOf("first", fields, byID+", ignoreDuplicates = true") +
		upsertOf("partial", fields+`, rest = "_rest"`, `deleteOnNil = true, absent = "keep", preserve = ["v"]`) + `
[sinks.raw]
sqlite = { path = "DIR/out.db", table = "raw_{topic}", mode = "upsert", key = ["key"], deleteOnNil = true }
[sinks.files]
file.dir = "DIR/files"
gather.time = "200ms"
`))
	d.says(0, "", "clicks: equal, 6 ", "partial: equal")
	d.exec("UPDATE partial SET note = 'of an application'")
	d.proves("", "(?s)(: equal, 3 .*){5}")

	d.exec(`UPDATE plain SET a = 'y' WHERE id = 2; DELETE FROM plain WHERE id = 1; INSERT INTO plain (id) VALUES (3);
		UPDATE newest SET v = 99 WHERE id = 1; UPDATE first SET a = 'z'; UPDATE partial SET _rest = '{"other":[2]}' WHERE id = 1;
		DELETE FROM raw_clicks`)
	d.says(1, "--sink plain", "absent: clicks/0 offset 3\n", `different values: clicks/0 offset 4\n +keys: plain\(id=2\)`, "still present: clicks/0 offset 5\n")
	d.says(1, "--sink newest", "1 record whose row has a higher version", "Lower the version")
	d.says(1, "--sink first", "2 records with different values that no later", "Delete the rows")
	d.says(1, "--sink partial", "1 record with different values")
	d.says(1, "--sink raw", "2 records absent")
	d.exec("UPDATE newest SET v = NULL WHERE id = 1")
	for _, sink := range []string{"plain", "newest", "partial", "raw"} {
		d.followRewind(sink)
		d.proves("--sink " + sink)
	}
	d.exec("INSERT INTO plain (id) VALUES (4)")
	d.says(exitUnproved, "--sink plain --strict", `matches no record \(1\): plain\(id=4\)`)
	d.proves("--sink plain --since oldest", "excluded for sink plain")
	d.exec("DROP TABLE plain")
	d.says(1, "--sink plain", "absent")
}

func TestAuditChecksChangeEvents(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	event := func(op, before, after string) string {
		return fmt.Sprintf(`{"op":%q,"source":{"table":"t"},"before":%s,"after":%s}`, op, before, after)
	}
	d.keyed(`{"id":1}`, event("c", "null", `{"id":1,"n":1,"big":"text"}`), `{"id":2}`, event("c", "null", `{"id":2,"n":1,"big":""}`),
		`{"id":1}`, event("u", "null", `{"id":1,"n":2,"big":"__debezium_unavailable_value"}`),
		`{"id":2}`, event("d", `{"id":2}`, "null"), `{"id":2}`, "")
	d.exec("CREATE TABLE copy_t (id INTEGER PRIMARY KEY, n INTEGER, big TEXT)")
	d.run(d.inDir(`[sinks.copy]
refused = "drop"
mapping.unwrap = "debezium"
sqlite = { path = "DIR/out.db", table = "copy_{source.table}", mode = "upsert" }
`))
	d.says(0, "", "clicks: equal, 5 ")
	d.proves("", "copy: equal, 2 ")
	d.keyed("", event("t", "null", "null"), `{"id":3}`, event("c", "null", `{"id":3,"new":1}`))
	d.says(0, "", "copy: equal, 3 ")
	d.says(exitUnproved, "--strict", `sink copy \(fields that are not stored; refused records: 1\)`)
	d.exec("UPDATE copy_t SET big = NULL")
	d.says(1, "", "different values: clicks/0 offset 2\n")
}

func TestAuditNamesRowsOfAnEarlierMapping(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, `{"n":1}`)
	sinks := d.inDir(upsertOf("t", `fields = "json", columns = [{ name = "id", value = "int(json(value).n) + 100" }]`, `key = ["id"]`))
	stop := d.run(sinks)
	d.says(0, "", "t: equal, 1 ")
	stop()
	d.configure(strings.Replace(sinks, " + 100", "", 1))
	d.says(1, "", "earlier mapping.*--since 0-2")
	d.start()
	d.produce(0, `{"n":2}`)
	d.says(0, "--since 0-2", "t: equal, 1 ")
	d.proves("--since 0-2")
	d.says(1, "", "earlier mapping.*--since 0-2", "1 record absent")
	d.says(1, "--strict", `1 row matching no record\n +keys: t\(id=101\)\n`, "repair: Delete the rows that match no record")
	d.exec("DELETE FROM t WHERE id = 101")
	d.followRewind("t")
	d.proves("")
}

func TestAStrictAuditFailsWhileASinkLacksRecords(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	const mapping = `columns = [{ name = "k", value = "key" }, { name = "n", value = "int(value)" }]`
	sinks := d.inDir(auditedRows + upsertOf("last", mapping, `key = ["k"]`) + `refused = "park"`)
	stop := d.run(sinks)
	d.says(0, "", "rows: equal, 1 ")
	d.produce(0, "bad", "22")
	d.says(0, "", "clicks: equal, 3 ", `sink last \(refused records: 1\)`)
	d.says(exitUnproved, "--strict --wait 50ms", `sink rows \(batches not delivered: \d\)`)
	d.says(exitUsage, "--wait 1s")
	stop()

	d.run(strings.ReplaceAll(sinks, "int(value)", "value == 'bad' ? 0 : int(value)"))
	d.proves("--sink rows")
	d.says(exitUnproved, "--strict", "rewind last --to 0-2 --apply --with-refused")
	d.order("parked redrive --all") // discards the record, which a later one has replaced
	d.says(exitUnproved, "--strict --wait 2m", "last: equal", `sink last \(refused records: 1\)`)
	d.order("sinks rewind last --to 0-2 --apply --with-refused")
	d.order("sinks pause rows")
	d.produce(0, "3")
	d.says(0, "", "clicks: equal, 4 ")
	d.says(exitUnproved, "--strict --wait 1h", `sink last\. Not verified: sink rows \(batches not delivered: 1\)\.\n$`)
}

func TestAuditProvesAnUpsertWhileItsKeysChange(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.run(d.inDir(upsertOf("t", `columns = [{ name = "k", value = "key" }, { name = "v", value = "value" }]`, `key = ["k"], deleteOnNil = true`)))
	ctx, cancel := context.WithCancel(t.Context())
	var producer sync.WaitGroup
	defer producer.Wait()
	defer cancel()
	producer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			r := &kgo.Record{Topic: "clicks", Key: []byte{"aAbcdef"[i%7]}}
			if i%3 > 0 {
				r.Value = fmt.Append(nil, i)
			}
			d.cl.ProduceSync(ctx, r)
		}
	})
	d.says(0, "", "t: equal, 7 ")
	for range 5 {
		d.proves("")
		d.proves(fromKafka)
	}
}
