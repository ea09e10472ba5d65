package sqltest

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// noticesHave expects one notice for each part.
func noticesHave(t *testing.T, sink sinks.Sink, parts ...string) {
	t.Helper()
	got := sink.(sinks.Notifier).Notices()
	if !slices.EqualFunc(got, parts, func(notice, part string) bool { return strings.Contains(record.Reveal(notice), part) }) {
		t.Errorf("the notices are %q, want %q", got, parts)
	}
}

func noticeSet(sink sinks.Sink) *notice.Set { return sink.(notice.Reporter).NoticeSet() }

// savedNotices returns what the gateway would read from its log.
func savedNotices(t *testing.T, sink sinks.Sink) (saved notice.Saved) {
	t.Helper()
	text, err := json.Marshal(noticeSet(sink).Save())
	Must(t, err)
	Must(t, json.Unmarshal(text, &saved))
	return saved
}

// unstoredCases are the cases for fields that no column stores.
type unstoredCases struct{ FieldCases }

func (c unstoredCases) unstored(t *testing.T) {
	t.Run("Lasts", c.unstoredLasts)
	t.Run("BeforeSettle", c.unstoredBeforeSettle)
	t.Run("Settings", c.unstoredSettings)
	t.Run("Metadata", c.unstoredMetadata)
}

func (c unstoredCases) unstoredLasts(t *testing.T) {
	l := c.leaders(t, insertInto("lossy"), ofJSON())
	l.deliver(Lines(`{"id":1}`)...)
	l.deliver(Lines(`{"id":2,"_id":0,"shipTo":"x","coupon":"y","none":null}`)...)
	l.deliver(Lines(`{"id":3}`, `{"id":"x","refused":1}`)...) // a refused record has lost nothing
	l.restartWarns(`for "_id", "coupon", "shipTo", so those values are not stored`)
	l.expectNotes(0)

	l.alterWarns([]string{"ALTER TABLE lossy ADD COLUMN ship_to text", "ALTER TABLE lossy ADD COLUMN other text"}, `for "_id", "coupon", so`)
	l.reopen()
	if n := l.sink.(sinks.UnstoredCounter).UnstoredFields(); n != 2 {
		t.Errorf("%d unstored fields after a restart", n)
	}

	l.target.AddColumns = true
	l.restartWarns()
	l.deliver(Lines(`{"id":5,"":1}`)...)
	l.restartWarns(`Set rest =`)
	l.target.AddColumns = false
	l.restartWarns(`Set addColumns = true`)

	l.target.AddColumnsStated = true
	l.restartWarns()
	l.deliver(Lines(`{"id":6,"coupon":"z"}`)...)
	noticesHave(t, l.sink)
}

func (c unstoredCases) unstoredBeforeSettle(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE unsettled (id int)")
	sink := Open(t, c.sink(t, insertInto("unsettled"), ofJSON()), 1, 1)
	var inSettle []notice.Notice
	Must(t, sink.Deliver(t.Context(), sinktest.NewBatch(1, 1, Lines(`{"id":1,"a":1}`)), func(context.Context, []record.Refusal) error {
		inSettle = noticeSet(sink).List()
		return nil
	}))
	want := notice.Subject{Table: "unsettled", Field: record.Private("a")}
	if len(inSettle) != 1 || inSettle[0].Code != notice.UnstoredField || inSettle[0].Subject != want {
		t.Errorf("settle sees the notices %q", inSettle)
	}
}

// unstoredSettings uses a table that a person has created.
func (c unstoredCases) unstoredSettings(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE chosen (id int, doubled int, _rest text)")
	l := c.leaders(t, sqlsink.Target{Table: "chosen", Mode: sqlsink.Insert}, ofJSON())
	l.deliver(Lines(`{"id":1,"_id":1,"a":1}`)...)
	l.restartWarns(`for "_id", "a", so`)
	l.source = ofJSON(mapping.Column{Name: "doubled", Value: "2 * json(value).a"})
	l.restartWarns(`for "_id", so`)
	if left := notice.AfterNewMapping(savedNotices(t, l.sink)); !left.IsZero() {
		t.Errorf("a mapping that excludes the field would not end %v", left)
	}
	l.source = withRest()
	l.restartWarns()
}

func (c unstoredCases) unstoredMetadata(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE flat_copy (id int PRIMARY KEY)")
	l := c.leaders(t, upsertInto("flat_copy"), mapping.Config{Unwrap: "debezium-flat"})
	l.deliver(Lines(`{"id":1,"__op":"c","__deleted":"false","__table":"t","__source_ts_ms":5,"__lsn":7,"__v":1}`)...)
	noticesHave(t, l.sink, `for "__v", so`)
}
