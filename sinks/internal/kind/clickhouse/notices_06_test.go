package clickhouse

import (
	"bytes"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

// saveAs06 gives a sink's table the rows that version 0.6 wrote for one of the targets in the file.
func (d *database) saveAs06(t *testing.T, s *Settings, target string) {
	t.Helper()
	rows, err := os.ReadFile("testdata/forebay_notices.jsonl")
	bulktest.Check(t, err)
	var own strings.Builder
	for line := range bytes.Lines(rows) {
		if bytes.HasPrefix(line, []byte(`{"target":"`+target+`"`)) {
			own.WriteString(strings.ReplaceAll(string(line), target, parseTableName(s.Table).name))
		}
	}
	d.sql(t, "CREATE TABLE IF NOT EXISTS forebay_notices (target String, sink String, cause String, subject String, detail String, "+
		"text String, seen UInt32) ENGINE = ReplacingMergeTree() ORDER BY (target, sink, cause, subject)")
	d.Call(t, http.MethodPost, "/?query="+url.QueryEscape("INSERT INTO forebay_notices FORMAT JSONEachRow"), own.String())
}

// age06 sets how many seconds ago version 0.6 saw its incidents.
func (d *database) age06(t *testing.T, seconds int) {
	t.Helper()
	d.sql(t, "ALTER TABLE forebay_notices UPDATE seen = %d WHERE 1 SETTINGS mutations_sync = 1", time.Now().Unix()-int64(seconds))
}

func (d *database) noticesOf06(t *testing.T) {
	t.Run("Key", d.keyNoticeOf06)
	t.Run("Version", d.versionNoticesOf06)
	t.Run("Zone", d.zoneNoticeOf06)
	t.Run("Repeats", d.repeatsNoticeOf06)
	t.Run("Columns", d.columnNoticesOf06)
	t.Run("Outage", d.noticesOf06AfterAnOutage)
}

func (d *database) keyNoticeOf06(t *testing.T) {
	s, ended := d.create(t, "n UInt8, v UInt8"+marks, wideKeyTable), d.create(t, "n UInt8, v UInt8"+marks, byVersion+"n"+window)
	d.saveAs06(t, s, "t1")
	d.saveAs06(t, ended, "t5")
	hasCodes(t, bulktest.Open(t, ended, unwrapped()))

	sink := bulktest.Open(t, s, unwrapped())
	hasCodes(t, sink, notice.KeyMismatch)
	bulktest.Deliver(t, sink, batchOf(1, change(0, "c", 1, `"v":1`)), nil)
	hasCodes(t, sink, notice.KeyMismatch)
	bulktest.Deliver(t, sink, batchOf(2, withWideKey(change(1, "c", 1, `"v":1`))), nil)
	hasCodes(t, bulktest.Restart(t, sink, s, unwrapped()))
}

func (d *database) versionNoticesOf06(t *testing.T) {
	s := d.create(t, "n UInt8, v UInt64"+marks, byFieldTable)
	d.saveAs06(t, s, "t2")
	d.age06(t, 86_401)
	hasCodes(t, bulktest.Open(t, s, unwrapped()))

	d.age06(t, 80_000)
	sink := bulktest.Open(t, s, unwrapped())
	imported := bulktest.Notices(sink)
	hasCodes(t, sink, notice.StaleRows, notice.StaleRows, notice.StaleRows)
	bulktest.Deliver(t, sink, withAllVersionProblems(), nil)
	bulktest.Equal(t, "notices after the same records", bulktest.Notices(sink), imported)
}

func (d *database) zoneNoticeOf06(t *testing.T) {
	s := d.create(t, zonedColumns, plain)
	d.saveAs06(t, s, "t3")
	sink := bulktest.Open(t, s, fields())
	warnsOnce(t, sink, zoneWords)
	bulktest.Deliver(t, sink, bulktest.Batch(1, withoutZone), nil)
	warnsOnce(t, sink, zoneWords)
	bulktest.Equal(t, "notices with timeZone", noticesWith(bulktest.Open(t, s, &sinks.Mapping{Fields: "json", TimeZone: "UTC"}), zoneWords), nil)
}

func (d *database) repeatsNoticeOf06(t *testing.T) {
	s := d.create(t, "n UInt8", heeding)
	d.saveAs06(t, s, "t3")
	d.age06(t, 0)
	sink := bulktest.Open(t, s, fields())
	hasCodes(t, sink, notice.DuplicatesPossible)
	today := (&deduplication{expiries: []expiry{{table: parseTableName(s.Table)}}}).expired(time.Hour)[0]
	_, found := bulktest.NoticeSet(sink).Find(today.Code, today.Subject)
	bulktest.Equal(t, "has today's subject", found, true)
}

func (d *database) columnNoticesOf06(t *testing.T) {
	s := d.withFixedColumn(t)
	d.saveAs06(t, s, "t4")
	sink := bulktest.Open(t, s, fields())
	hasCodes(t, sink, notice.UnstoredField, notice.ColumnTooNarrow)
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"":1}`, `{"n":2,"a":0.5}`), bulktest.Refused{1: `column "a"`})
	hasCodes(t, sink, notice.UnstoredField, notice.ColumnTooNarrow)

	s = d.growing(t, "n UInt8")
	d.saveAs06(t, s, "t6")
	sink = bulktest.Open(t, s, fields())
	warnsOnce(t, sink, "longer than 255 bytes")
	long := strings.Repeat("x", 300)
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"`+long+`":1}`), nil)
	loses(t, bulktest.Restart(t, sink, s, fields()), long)
}

func (d *database) noticesOf06AfterAnOutage(t *testing.T) {
	s := d.create(t, zonedColumns, heeding)
	d.saveAs06(t, s, "t3")
	var down atomic.Bool
	down.Store(true)
	s.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() && strings.Contains(r.URL.RawQuery, "forebay_notices") {
			http.Error(w, "Code: 241. DB::Exception: memory limit exceeded", http.StatusInternalServerError)
			return
		}
		bulktest.Proxy(d.Addr).ServeHTTP(w, r)
	})
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1}`), nil)
	hasCodes(t, sink)
	down.Store(false)
	bulktest.Watch(t, sink)
	warnsOnce(t, sink, zoneWords)
}
