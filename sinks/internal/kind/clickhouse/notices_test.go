package clickhouse

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

// noticesWith returns the sink's notices that contain some words.
func noticesWith(sink sinks.Sink, words string) []string {
	return slices.DeleteFunc(sink.(sinks.Notifier).Notices(), func(notice string) bool { return !strings.Contains(notice, words) })
}

// warnsOnce expects exactly one notice with the first words, and the other words in that notice.
func warnsOnce(t *testing.T, sink sinks.Sink, words ...string) string {
	t.Helper()
	found := noticesWith(sink, words[0])
	if len(found) != 1 {
		t.Fatalf("the notices are %q, want one with %q", sink.(sinks.Notifier).Notices(), words[0])
	}
	for _, w := range words[1:] {
		if !strings.Contains(found[0], w) {
			t.Errorf("the notice is %q, want %q in it", found[0], w)
		}
	}
	return found[0]
}

func watch(t *testing.T, sink sinks.Sink) {
	t.Helper()
	watcher, ok := sink.(sinks.Watcher)
	if !ok {
		t.Fatal("an idle sink does not refresh its notices")
	}
	bulktest.Check(t, watcher.Watch(t.Context()))
}

func (d *database) savedNotices(t *testing.T) {
	t.Run("Key", d.savedKeyNotice)
	t.Run("Version", d.savedVersionNotice)
	t.Run("Zone", d.savedZoneNotice)
	t.Run("Columns", d.savedColumnNotices)
	t.Run("Outage", d.noticeSavedAfterOutage)
	t.Run("Privileges", d.unsavedNotice)
}

func (d *database) savedKeyNotice(t *testing.T) {
	const words = "differs from the events' key (n)"
	s := d.create(t, "n UInt8, v UInt8"+marks, byVersion+"(n, v)"+window)
	narrowKey := change(0, "c", 1, `"v":1`)
	sink := bulktest.Open(t, s, unwrapped())
	bulktest.Deliver(t, sink, batchOf(1, narrowKey), nil)
	warns(t, bulktest.Open(t, s, unwrapped()), words)

	ignoring := *s
	ignoring.IgnoreEventKey = true
	warns(t, bulktest.Open(t, &ignoring, unwrapped()), "")

	wideKey := change(1, "c", 1, `"v":1`)
	wideKey.Key = []byte(`{"n":1,"v":1}`)
	bulktest.Deliver(t, sink, batchOf(2, wideKey), nil)
	warns(t, sink, "")
	warns(t, bulktest.Open(t, s, unwrapped()), "")

	bulktest.Deliver(t, sink, batchOf(3, narrowKey), nil)
	for key, want := range map[string]string{"v": words, "n": ""} {
		d.sql(t, "DROP TABLE %s", s.Table)
		d.sql(t, "CREATE TABLE %s (n UInt8, v UInt8%s) ENGINE = %s", s.Table, marks, byVersion+key+window)
		warns(t, bulktest.Open(t, s, unwrapped()), want)
	}
}

func (d *database) savedVersionNotice(t *testing.T) {
	s := d.create(t, "n UInt8, v UInt64"+marks, "ReplacingMergeTree(v, is_deleted) ORDER BY n"+window)
	bulktest.Deliver(t, bulktest.Open(t, s, unwrapped()), batchOf(1, change(0, "d", 1, `"v":0`)), nil)
	warns(t, bulktest.Open(t, s, unwrapped()), "REPLICA IDENTITY FULL")
	d.sql(t, "ALTER TABLE forebay_notices UPDATE seen = seen - 86401 WHERE target = '%s' SETTINGS mutations_sync = 1", parseTableName(s.Table).name)
	warns(t, bulktest.Open(t, s, unwrapped()), "")
}

const (
	zonedColumns = "n UInt8, at DateTime('Asia/Tokyo')"
	withoutZone  = `{"n":1,"at":"2026-03-01 10:00:00"}`
	zoneWords    = "without a time zone"
)

func (d *database) savedZoneNotice(t *testing.T) {
	s := d.create(t, zonedColumns, plain)
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), bulktest.Batch(1, withoutZone), nil)
	restarted := bulktest.Open(t, s, fields())
	warnsOnce(t, restarted, zoneWords, `"at"`)
	bulktest.Equal(t, "notices of another table", noticesWith(bulktest.Open(t, d.create(t, zonedColumns, plain), fields()), zoneWords), nil)

	zoned := fields()
	zoned.TimeZone = "UTC"
	bulktest.Equal(t, "notices with timeZone", noticesWith(bulktest.Open(t, s, zoned), zoneWords), nil)
	d.sql(t, "ALTER TABLE %s MODIFY COLUMN at DateTime('UTC')", s.Table)
	watch(t, restarted)
	bulktest.Equal(t, "notices after the ALTER", noticesWith(restarted, zoneWords), nil)
}

func (d *database) savedColumnNotices(t *testing.T) {
	s := d.growing(t, "n UInt8, a Nullable(Int64) COMMENT 'forebay: field=a', INDEX i a TYPE minmax")
	d.sql(t, "ALTER TABLE %s MODIFY SETTING alter_column_secondary_index_mode = 'throw'", s.Table)
	b := bulktest.Batch(1, `{"n":1,"":1}`, `{"n":2,"a":0.5}`)
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, bulktest.Refused{1: `column "a"`})
	restarted := bulktest.Open(t, s, fields())
	warnsOnce(t, restarted, "too narrow", `"a"`)
	warnsOnce(t, restarted, "not being stored")

	d.sql(t, "ALTER TABLE %s DROP INDEX i", s.Table)
	restarted = bulktest.Open(t, s, withRest())
	bulktest.Deliver(t, restarted, bulktest.Batch(2, `{"n":2,"a":0.5}`), nil)
	warns(t, restarted, "")
	warns(t, bulktest.Open(t, s, withRest()), "")
}

func (d *database) noticeSavedAfterOutage(t *testing.T) {
	s := d.create(t, zonedColumns, heeding)
	var down atomic.Bool
	down.Store(true)
	s.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() && r.Method == http.MethodPost && strings.Contains(r.URL.RawQuery, "forebay_notices") {
			http.Error(w, "Code: 241. DB::Exception: memory limit exceeded", http.StatusInternalServerError)
			return
		}
		bulktest.Proxy(d.Addr).ServeHTTP(w, r)
	})
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, withoutZone), nil)
	warnsOnce(t, sink, zoneWords)
	down.Store(false)
	watch(t, sink)
	warnsOnce(t, bulktest.Open(t, s, fields()), zoneWords)
}

func (d *database) unsavedNotice(t *testing.T) {
	d.sql(t, "DROP TABLE IF EXISTS forebay_notices")
	s := d.create(t, zonedColumns, heeding)
	s.User, s.Password = "writer", "secret"
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, withoutZone), nil)
	warnsOnce(t, sink, zoneWords, "will not survive a restart", "CREATE TABLE", "forebay_notices")
}
