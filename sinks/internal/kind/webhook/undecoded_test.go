package webhook

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/notice"
	"forebay/internal/test/debezium"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

func TestEventsWithoutSchemasWarn(t *testing.T) {
	const event = `{"op":"c","after":{"day":20513,"price":"B88=","name":"a b","ok":true},"source":{}}`
	day := sinks.Column{Name: "day", Type: "date"}
	price := sinks.Column{Name: "price", Type: "decimal(10,2)"}
	for name, c := range map[string]struct {
		mapping     sinks.Mapping
		accepts     bool
		sent, named string
	}{
		"as they came": {sent: `"day":20513,"price":"B88="`, named: `such as ‹"day"›, ‹"price"›.`},
		"accepted":     {accepts: true, sent: `"day":20513,"price":"B88="`},
		"one type":     {mapping: sinks.Mapping{Columns: []sinks.Column{day, {Name: "price"}}}, sent: `"B88="`, named: `such as ‹"price"›.`},
		"all types":    {mapping: sinks.Mapping{Columns: []sinks.Column{day, price}}, sent: `"day":"2026-03-01","price":19.99`},
		"an own value": {mapping: sinks.Mapping{Value: `toJSON([row.day, connectDecimal(row.price, 2)])`}, sent: "19.99", named: `such as ‹"day"›.`},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReceiver(t)
			s := at(r.url)
			s.AcceptUndecoded = c.accepts
			c.mapping.Unwrap = "debezium"
			sink := bulktest.Open(t, s, &c.mapping)
			bulktest.Deliver(t, sink, bulktest.Batch(1, event), nil)
			if !strings.Contains(r.bodies[0], c.sent) {
				t.Errorf("sent %s, want %s in it", r.bodies[0], c.sent)
			}
			if got := noticesOf(sink); !strings.Contains(got, c.named) || (c.named == "" && got != "") {
				t.Errorf("the notice is %q, want one that names %q", got, c.named)
			}
		})
	}
}

func TestRecordedEvents(t *testing.T) {
	for connector, warns := range map[string]bool{"schemas": false, "bare": true} {
		server := newRESTServer(t)
		s := server.settings("/{column.id}")
		s.Format = single
		sink := bulktest.Open(t, s, &sinks.Mapping{Unwrap: "debezium"})
		recs := debezium.Recorded(t, connector, "whole")
		bulktest.Deliver(t, sink, sinktest.NewBatch(1, 1, recs), nil)
		bulktest.Equal(t, "a warning", noticesOf(sink) != "", warns)
		for i, rec := range recs {
			deletes := rec.Value == nil || strings.Contains(string(rec.Value), `"op":"d"`)
			bulktest.Equal(t, "a DELETE", strings.HasPrefix(server.done[i], "DELETE /rows/"), deletes)
		}
	}
}

func TestAcceptUndecodedEndsASavedWarning(t *testing.T) {
	s, m := at(newReceiver(t).url), &sinks.Mapping{Unwrap: "debezium"}
	sink := bulktest.Open(t, s, m)
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"op":"c","after":{"day":20513},"source":{}}`), nil)
	bulktest.Equal(t, "codes", bulktest.Codes(bulktest.Restart(t, sink, s, m)), []notice.Code{notice.EventsWithoutSchema})
	s.AcceptUndecoded = true
	bulktest.Equal(t, "codes with acceptUndecoded", bulktest.Codes(bulktest.Restart(t, sink, s, m)), nil)
}

func TestTheWarningEndsAfterTheLastSuchEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := &undecodedFields{notices: new(notice.Set), reported: map[string]bool{}}
		attempt := func() {
			u.begin()
			u.note(&sinks.Row{Fields: []sinks.Field{{Name: []byte("day"), Value: typed.Value{Class: typed.Int, Connect: true}}}})
		}
		attempt()
		saved := u.notices.Revision()
		time.Sleep(time.Minute)
		attempt()
		bulktest.Equal(t, "the revision after a further event", u.notices.Revision(), saved)
		time.Sleep(undecodedNoticeTime)
		bulktest.Equal(t, "notices", len(u.notices.List()), 1)
		time.Sleep(time.Second)
		bulktest.Equal(t, "notices", u.notices.List(), nil)
	})
}
