package sqltest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// eventCases are the cases for change events that are repeated, or that lack a part of their row.
type eventCases struct{ FieldCases }

func (c eventCases) changeEvents(t *testing.T) {
	t.Run("RowlessUpdates", c.rowlessUpdates)
	t.Run("SnapshotWithoutVersion", c.snapshotWithoutVersion)
	t.Run("RewoundSnapshot", c.rewoundSnapshot)
	t.Run("VersionMissing", c.versionMissing)
	t.Run("LeftField", c.leftField)
}

const placeholderBody = `"body":"__debezium_unavailable_value"`

// eventAt returns a change event without a schema. position is both its source.lsn and its
// source.ts_ms, and may be "null".
func eventAt(position, op string, id int, fields string) record.Record {
	after := fmt.Sprintf(`{"id":%d,%s}`, id, fields)
	if op == "d" {
		after = "null"
	}
	return record.Record{
		Topic: "t", Key: fmt.Appendf(nil, `{"id":%d}`, id),
		Value: fmt.Appendf(nil, `{"before":null,"after":%s,"source":{"lsn":%s,"ts_ms":%[2]s},"op":%q}`, after, position, op),
	}
}

// copyInto creates a table with the columns id, body and further ones, and opens a sink for it.
func (c eventCases) copyInto(t *testing.T, target sqlsink.Target, columns string) *leaders {
	t.Helper()
	c.DB.Exec(t, "CREATE TABLE "+target.Table+" (id int PRIMARY KEY, body text, "+columns+")")
	target.Mode, target.Absent = sqlsink.Upsert, sqlsink.Keep
	source := mapping.Config{Unwrap: "debezium"}
	if target.Version != "" {
		source.Columns = []mapping.Column{{Name: target.Version, Value: "source.lsn", Type: "int"}}
	}
	return c.leaders(t, target, source)
}

func (c eventCases) rowlessUpdates(t *testing.T) {
	l := c.copyInto(t, sqlsink.Target{Table: "rowless"}, "n int")
	repeated, refused := l.deliver(eventAt("1", "u", 1, placeholderBody), eventAt("2", "c", 2, `"body":"b"`), eventAt("3", "d", 1, ""))
	if len(refused) > 0 {
		t.Errorf("refused %v", refused)
	}
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", repeated)

	recs := []record.Record{
		eventAt("4", "d", 3, ""), eventAt("5", "u", 3, placeholderBody), // the delete is earlier
		eventAt("6", "d", 2, ""), eventAt("6", "c", 4, placeholderBody), // the key has changed
		eventAt("7", "u", 5, placeholderBody), eventAt("8", "d", 5, ""), // the delete is in another partition
	}
	for i := range recs {
		recs[i].Offset = int64(10 + i)
	}
	recs[5].Partition = 1
	var parkable record.Parkable
	var got []string
	Must(t, l.sink.Deliver(parkable.Attach(t.Context()), sinktest.NewBatch(1, 2, recs), func(_ context.Context, all []sinks.Refusal) error {
		for _, r := range all {
			got = append(got, fmt.Sprint(r.Offset, parkable.Has(r), strings.Contains(r.Reason, "Debezium repeated")))
		}
		return nil
	}))
	if want := "11 true true, 13 false false, 14 true true"; strings.Join(got, ", ") != want {
		t.Errorf("the refusals are %q, want %s", got, want)
	}
	c.DB.Expect(t, "SELECT count(*) FROM rowless", "0")

	soft := c.copyInto(t, sqlsink.Target{Table: "rowless_soft", SoftDelete: "deleted"}, "deleted boolean")
	_, refused = soft.deliver(eventAt("1", "u", 1, placeholderBody), eventAt("2", "d", 1, ""))
	reasonsHave(t, refused, "the row is missing")
}

func (c eventCases) snapshotWithoutVersion(t *testing.T) {
	const query = "SELECT id, body, lsn, " + flagSQL + " FROM snapped ORDER BY 1"
	l := c.copyInto(t, sqlsink.Target{Table: "snapped", Version: "lsn", SoftDelete: "deleted"}, "lsn bigint, deleted boolean")
	first, _ := l.deliver(eventAt("10", "c", 1, `"body":"a"`), eventAt("20", "c", 2, `"body":"a"`), eventAt("21", "d", 2, ""))
	second, _ := l.deliver(
		eventAt("null", "r", 1, `"body":"b"`), eventAt("null", "r", 1, `"body":"c"`), eventAt("9", "u", 1, `"body":"stale"`),
		eventAt("null", "r", 2, `"body":"b"`), eventAt("null", "r", 3, `"body":"b"`),
		eventAt("null", "r", 4, `"body":"b"`), eventAt("40", "u", 4, `"body":"c"`), eventAt("null", "r", 4, `"body":"d"`), eventAt("41", "d", 4, ""))
	c.DB.Expect(t, query, "1|c|10|live 2|b|21|live 3|b|NULL|live 4|d|41|deleted")
	noticesHave(t, l.sink)
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", first, second)
	c.DB.Exec(t, "UPDATE snapped SET body = 'a' WHERE id = 2")
	readbacktest.Finds(t, l.sink.(readback.Source), "6 changed", first, second)

	l = c.copyInto(t, sqlsink.Target{Table: "snapped_required", Version: "lsn"}, "lsn bigint NOT NULL")
	_, refused := l.deliver(eventAt("10", "c", 1, `"body":"a"`), eventAt("null", "r", 1, `"body":"b"`), eventAt("null", "r", 2, `"body":"b"`))
	reasonsHave(t, refused, "lsn")
	c.DB.Expect(t, "SELECT * FROM snapped_required", "1|b|10")
}

// rewoundSnapshot redelivers a snapshot whose body only an update with an outdated version replaces.
func (c eventCases) rewoundSnapshot(t *testing.T) {
	l := c.copyInto(t, sqlsink.Target{Table: "resnapped", Version: "lsn"}, "lsn bigint")
	b, _ := l.deliver(eventAt("null", "r", 1, `"body":"old"`), eventAt("20", "u", 1, `"body":"new"`), eventAt("30", "u", 1, placeholderBody))
	l.rewind(1)
	b.Superseded = func(int) record.Superseded { return record.Superseded{Columns: 2} }
	Must(t, l.sink.Deliver(t.Context(), b, func(context.Context, []sinks.Refusal) error { return nil }))
	c.DB.Expect(t, "SELECT * FROM resnapped", "1|new|30")
	noticesHave(t, l.sink)
}

func (c eventCases) versionMissing(t *testing.T) {
	const warning = `no value for the version column "lsn"`
	l := c.copyInto(t, sqlsink.Target{Table: "unversioned", Version: "lsn"}, "lsn bigint")
	l.deliver(eventAt("null", "u", 1, `"body":"a"`), eventAt("null", "u", 1, `"body":"b"`), eventAt("10", "u", 1, `"body":"c"`), eventAt("20", "c", 2, `"body":"a"`))
	l.deliver(eventAt("null", "c", 1, `"body":"repeated"`), eventAt("21", "d", 2, ""), eventAt("null", "u", 2, `"body":"b"`))
	noticesHave(t, l.sink)
	l.deliver(eventAt("null", "u", 1, `"body":"lost"`))
	c.DB.Expect(t, "SELECT * FROM unversioned ORDER BY 1", "1|c|10 2|b|NULL")
	l.restartWarns(warning)
	l.target.Version = ""
	l.restartWarns()

	l = c.copyInto(t, sqlsink.Target{Table: "unversioned_chunk", Version: "lsn"}, "lsn bigint")
	l.deliver(eventAt("10", "c", 1, `"body":"a"`), eventAt("null", "u", 1, `"body":"lost"`))
	noticesHave(t, l.sink, warning)
}

func (c eventCases) leftField(t *testing.T) {
	const warning = `no longer in its change events: "doubled"`
	l := c.copyInto(t, sqlsink.Target{Table: "left_field"}, "doubled int, added int, own int, tripled int GENERATED ALWAYS AS (id * 3) STORED")
	l.deliver(eventAt("10", "r", 1, `"body":"a","doubled":2,"tripled":3`))
	l.restartWarns()
	l.deliver(eventAt("20", "u", 1, `"body":"b"`))
	l.restartWarns(warning)
	l.deliver(eventAt("10", "r", 1, `"body":"a","doubled":2,"tripled":3`))
	noticesHave(t, l.sink, warning)

	l.deliver(eventAt("30", "u", 1, `"body":"c","doubled":2,"added":1`))
	l.restartWarns()
	l.deliver(eventAt("25", "u", 2, `"body":"older than the added column"`))
	noticesHave(t, l.sink)

	l.deliver(eventAt("40", "u", 1, `"body":"d","added":1`))
	noticesHave(t, l.sink, warning)
	l.alterWarns([]string{"ALTER TABLE left_field DROP COLUMN doubled"})
}
