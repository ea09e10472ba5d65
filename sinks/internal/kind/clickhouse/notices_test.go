package clickhouse

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

// noticesWith returns the sink's notices that contain some words.
func noticesWith(sink sinks.Sink, words string) []string {
	return slices.DeleteFunc(bulktest.Notices(sink), func(notice string) bool { return !strings.Contains(notice, words) })
}

// warnsOnce expects exactly one notice with the first words, and the other words in that notice.
func warnsOnce(t *testing.T, sink sinks.Sink, words ...string) string {
	t.Helper()
	found := noticesWith(sink, words[0])
	if len(found) != 1 {
		t.Fatalf("the notices are %q, want one with %q", bulktest.Notices(sink), words[0])
	}
	for _, w := range words[1:] {
		if !strings.Contains(found[0], w) {
			t.Errorf("the notice is %q, want %q in it", found[0], w)
		}
	}
	return found[0]
}

func hasCodes(t *testing.T, sink sinks.Sink, want ...notice.Code) {
	t.Helper()
	if got := bulktest.Codes(sink); !slices.Equal(got, want) {
		t.Errorf("the codes are %q, want %q: %q", got, want, bulktest.Notices(sink))
	}
}

func (d *database) savedNotices(t *testing.T) {
	t.Run("Key", d.savedKeyNotice)
	t.Run("Version", d.savedVersionNotices)
	t.Run("NullVersion", d.nullVersionNotice)
	t.Run("Zone", d.savedZoneNotice)
	t.Run("Columns", d.savedColumnNotices)
	t.Run("Idle", d.idleWithoutNotices)
	bulktest.Equal(t, "tables for notices", d.sql(t, "EXISTS TABLE forebay_notices"), "0")
}

func (d *database) idleWithoutNotices(t *testing.T) {
	s := d.create(t, "n UInt8", heeding)
	var requests atomic.Int64
	s.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		bulktest.Proxy(d.Addr).ServeHTTP(w, r)
	})
	sink := bulktest.Open(t, s, fields())
	requests.Store(0)
	bulktest.Watch(t, sink)
	bulktest.Equal(t, "requests", requests.Load(), 0)
}

const wideKeyTable = byVersion + "(n, v)" + window

func withWideKey(rec sinks.Record) sinks.Record {
	rec.Key = []byte(`{"n":1,"v":1}`)
	return rec
}

func (d *database) savedKeyNotice(t *testing.T) {
	const words = "differs from the events' key (‹n›)"
	s := d.create(t, "n UInt8, v UInt8"+marks, wideKeyTable)
	narrowKey := change(0, "c", 1, `"v":1`)
	sink := bulktest.Open(t, s, unwrapped())
	bulktest.Deliver(t, sink, batchOf(1, narrowKey), nil)
	hasCodes(t, sink, notice.KeyMismatch)
	warns(t, bulktest.Restart(t, sink, s, unwrapped()), words)

	ignoring := *s
	ignoring.IgnoreEventKey = true
	warns(t, bulktest.Restart(t, sink, &ignoring, unwrapped()), "")

	bulktest.Deliver(t, sink, batchOf(2, withWideKey(change(1, "c", 1, `"v":1`))), nil)
	warns(t, sink, "")
	warns(t, bulktest.Restart(t, sink, s, unwrapped()), "")

	bulktest.Deliver(t, sink, batchOf(3, narrowKey), nil)
	for key, want := range map[string]string{"v": words, "n": ""} {
		d.sql(t, "DROP TABLE %s", s.Table)
		d.sql(t, "CREATE TABLE %s (n UInt8, v UInt8%s) ENGINE = %s", s.Table, marks, byVersion+key+window)
		warns(t, bulktest.Restart(t, sink, s, unwrapped()), want)
	}
}

const byFieldTable = "ReplacingMergeTree(v, is_deleted) ORDER BY n" + window

// withAllVersionProblems is a batch for byFieldTable.
func withAllVersionProblems() sinks.Batch {
	first, early := change(1, "c", 1, `"x":null`), change(2, "c", 1, `"x":null`)
	early.Timestamp = first.Timestamp - 1000
	return batchOf(1, change(0, "d", 1, `"v":0`), first, early)
}

func (d *database) savedVersionNotices(t *testing.T) {
	s := d.create(t, "n UInt8, v UInt64"+marks, byFieldTable)
	sink := bulktest.Open(t, s, unwrapped())
	began := time.Now()
	bulktest.Deliver(t, sink, withAllVersionProblems(), nil)
	for _, n := range bulktest.NoticeSet(sink).Lasting() {
		if n.Until.Before(began.Add(incidentLife)) || n.Until.After(time.Now().Add(incidentLife)) {
			t.Errorf("%q expires at %v, want a day after the batch", n.Message, n.Until)
		}
	}
	sink = bulktest.Restart(t, sink, s, unwrapped())
	hasCodes(t, sink, notice.StaleRows, notice.StaleRows, notice.StaleRows)
	warnsOnce(t, sink, "REPLICA IDENTITY FULL")

	d.sql(t, "DROP TABLE %s", s.Table)
	d.sql(t, "CREATE TABLE %s (n UInt8, v UInt64%s) ENGINE = %s", s.Table, marks, byVersion+"n"+window)
	bulktest.Watch(t, sink)
	hasCodes(t, sink)
}

func (d *database) nullVersionNotice(t *testing.T) {
	s := d.create(t, "n UInt8, v UInt64"+marks, byFieldTable)
	s.Nulls = defaultNulls
	sink := bulktest.Open(t, s, unwrapped())
	bulktest.Deliver(t, sink, batchOf(1, change(0, "c", 1, `"v":null`), change(1, "u", 1, `"v":5`)), nil)
	hasCodes(t, sink)
	bulktest.Deliver(t, sink, batchOf(2, change(2, "r", 1, `"v":null`)), nil)
	sink = bulktest.Restart(t, sink, s, unwrapped())
	hasCodes(t, sink, notice.VersionMissing)
	s.Nulls = refuseNulls
	hasCodes(t, bulktest.Restart(t, sink, s, unwrapped()))
}

const (
	zonedColumns = "n UInt8, at DateTime('Asia/Tokyo')"
	withoutZone  = `{"n":1,"at":"2026-03-01 10:00:00"}`
	zoneWords    = "without a time zone"
)

func (d *database) savedZoneNotice(t *testing.T) {
	s := d.create(t, zonedColumns, plain)
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, withoutZone), nil)
	sink = bulktest.Restart(t, sink, s, fields())
	warnsOnce(t, sink, zoneWords, `"at"`)
	hasCodes(t, sink, notice.TimeZone, notice.DuplicatesPossible)
	other := d.create(t, zonedColumns, plain)
	bulktest.Equal(t, "notices of another table", noticesWith(bulktest.Restart(t, sink, other, fields()), zoneWords), nil)

	zoned := fields()
	zoned.TimeZone = "UTC"
	bulktest.Equal(t, "notices with timeZone", noticesWith(bulktest.Restart(t, sink, s, zoned), zoneWords), nil)
	d.sql(t, "ALTER TABLE %s MODIFY COLUMN at DateTime('UTC')", s.Table)
	bulktest.Watch(t, sink)
	bulktest.Equal(t, "notices after the ALTER", noticesWith(sink, zoneWords), nil)
}

// withFixedColumn returns a table whose column a cannot be widened.
func (d *database) withFixedColumn(t *testing.T) *Settings {
	t.Helper()
	s := d.growing(t, "n UInt8, a Nullable(Int64) COMMENT 'forebay: field=a', INDEX i a TYPE minmax")
	d.sql(t, "ALTER TABLE %s MODIFY SETTING alter_column_secondary_index_mode = 'throw'", s.Table)
	return s
}

func (d *database) savedColumnNotices(t *testing.T) {
	s := d.withFixedColumn(t)
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"":1}`, `{"n":2,"a":0.5}`), bulktest.Refused{1: `column "a"`})
	sink = bulktest.Restart(t, sink, s, fields())
	warnsOnce(t, sink, "too narrow", `"a"`)
	hasCodes(t, sink, notice.UnstoredField, notice.ColumnTooNarrow)

	d.sql(t, "ALTER TABLE %s DROP INDEX i", s.Table)
	sink = bulktest.Restart(t, sink, s, withRest())
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":2,"a":0.5}`), nil)
	warns(t, sink, "")
	warns(t, bulktest.Restart(t, sink, s, withRest()), "")
}
