package clickhouse

import (
	"bytes"
	"io"
	"net/http"
	"testing"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

func loses(t *testing.T, sink sinks.Sink, want ...string) {
	t.Helper()
	var got []string
	for _, n := range bulktest.NoticeSet(sink).Lasting(notice.UnstoredField) {
		got = append(got, n.Subject.Field)
	}
	bulktest.Equal(t, "unstored fields", got, want)
}

func (d *database) unstored(t *testing.T) {
	t.Run("Ends", d.unstoredFieldsEnd)
	t.Run("Rivals", d.unstoredRivals)
	t.Run("Rejected", d.unstoredRejected)
	t.Run("NoFalseAlarm", d.unstoredNoFalseAlarm)
}

func (d *database) unstoredFieldsEnd(t *testing.T) {
	s := d.create(t, "n UInt8, copy Nullable(Int64)", heeding)
	b := bulktest.Batch(1, `{"n":1,"userId":1,"x":2,"":3}`)
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, b, nil)
	sink = bulktest.Restart(t, sink, s, fields())
	loses(t, sink, "", "userId", "x")
	warnsOnce(t, sink, "has no column", `‹"userId"›, ‹"x"›`, "Set addColumns = true")

	adding, omitting := *s, *s
	adding.AddColumns, omitting.AddColumnsStated = true, true
	added := bulktest.Restart(t, sink, &adding, fields())
	loses(t, added, "")
	warnsOnce(t, added, "has no column", "Set mapping.rest")
	omitted := bulktest.Restart(t, sink, &omitting, fields())
	loses(t, omitted)
	bulktest.Deliver(t, omitted, b, nil)
	loses(t, omitted)
	reading := &sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "copy", Value: "json(value).x"}}}
	loses(t, bulktest.Restart(t, sink, s, reading), "", "userId")
	bulktest.Equal(t, "saved after a new mapping", notice.AfterNewMapping(bulktest.NoticeSet(sink).Save()).IsZero(), true)

	d.sql(t, "ALTER TABLE %s ADD COLUMN user_id UInt8, ADD COLUMN _rest Nullable(String)", s.Table)
	bulktest.Watch(t, sink)
	loses(t, sink, "", "x")
	loses(t, bulktest.Restart(t, sink, s, withRest()))
}

func (d *database) unstoredRivals(t *testing.T) {
	s := d.create(t, "id UInt8", heeding)
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"id":1,"_id":2}`), nil)
	bulktest.Watch(t, sink)
	loses(t, sink, "_id")
	d.sql(t, "ALTER TABLE %s ADD COLUMN _id UInt8", s.Table)
	bulktest.Watch(t, sink)
	loses(t, sink)
}

func (d *database) unstoredRejected(t *testing.T) {
	s := d.growing(t, "n UInt8")
	s.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a short one fails at the server
		if bytes.Contains(body, []byte("ADD COLUMN IF NOT EXISTS `illegal`")) {
			http.Error(w, "Code: 44. DB::Exception: Cannot add column", http.StatusBadRequest)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		bulktest.Proxy(d.Addr).ServeHTTP(w, r)
	})
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"illegal":2,"legal":3}`), nil)
	loses(t, bulktest.Restart(t, sink, s, fields()), "illegal")
}

func (d *database) unstoredNoFalseAlarm(t *testing.T) {
	s := d.create(t, "n UInt8, m UInt8 MATERIALIZED n, _op String", heeding)
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"m":1,"none":null}`, `{"n":300,"x":1}`), bulktest.Refused{1: "UInt8"})
	loses(t, sink)

	sink = bulktest.Open(t, s, &sinks.Mapping{Unwrap: "debezium-flat"})
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":1,"__deleted":"false","__op":"c","__table":"t","__source_ts_ms":1,"__v":1}`), nil)
	loses(t, sink, "__v")
}
