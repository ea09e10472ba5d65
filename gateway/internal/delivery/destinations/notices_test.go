package destinations

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/replicate/state"
	"forebay/sinks"
)

// noticeLane has one sink, and room for a fixed number of values.
type noticeLane struct {
	values  map[string]string
	room    int
	writes  int
	failure error
	isMixed bool
}

func newNoticeLane() *noticeLane { return &noticeLane{values: map[string]string{}, room: 1024} }

func (l *noticeLane) Value(key string) (string, bool) {
	value, found := l.values[key]
	return value, found
}

func (l *noticeLane) SpareValues() int        { return l.room - len(l.values) }
func (*noticeLane) Sinks() []record.SinkState { return make([]record.SinkState, 1) }

func (l *noticeLane) set(_ context.Context, key, value string) error {
	switch {
	case l.failure != nil:
		return l.failure
	case len(value) > state.MaxValue:
		return errors.New("the value is too large")
	case value == "":
		delete(l.values, key)
	default:
		l.values[key] = value
	}
	l.writes++
	return nil
}

// noticeLeader is the store of a new leader, with the sets of its sink and its mapping.
type noticeLeader struct {
	*noticeStore
	ofSink, ofMapping *notice.Set
}

func (l *noticeLane) lead(c *config.Sink) noticeLeader {
	store := newNoticeStore(noticePlace{sink: "s", lane: l, set: l.set, allRun07: func() bool { return !l.isMixed }}, c)
	store.watch(nil, &sinkbuild.Diagnostics{NoticeSet: new(notice.Set)})
	store.restore()
	sources := store.sources.Load()
	return noticeLeader{store, sources.sink.NoticeSet, sources.mapping}
}

func (l noticeLeader) mustSave(t *testing.T) {
	t.Helper()
	if err := l.save(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func (l noticeLeader) wantCodes(t *testing.T, want ...notice.Code) {
	t.Helper()
	var got []notice.Code
	for _, n := range l.list() {
		got = append(got, n.Code)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the codes differ (-want +got):\n%s", diff)
	}
}

func lasting(code notice.Code, basis string) notice.Lasting {
	return notice.Lasting{Notice: notice.Notice{Code: code, Message: "a problem"}, Basis: basis}
}

func TestNoticesCostAnEntryOnlyWhenTheyChange(t *testing.T) {
	lane := newNoticeLane()
	for range 2 {
		leader := lane.lead(&config.Sink{})
		for range 3 {
			leader.ofSink.Raise(lasting(notice.ColumnType, "int"))
			leader.mustSave(t)
		}
	}
	if lane.writes != 1 {
		t.Errorf("one notice has cost %d entries", lane.writes)
	}
	leader := lane.lead(&config.Sink{})
	leader.wantCodes(t, notice.ColumnType)
	leader.ofSink.End(func(notice.Lasting) bool { return true })
	leader.mustSave(t)
	if len(lane.values) > 0 {
		t.Errorf("a sink without notices has the values %q", lane.values)
	}
}

func TestABatchIsNotSettledBeforeItsNoticesAreSaved(t *testing.T) {
	lane := newNoticeLane()
	leader, settled := lane.lead(&config.Sink{}), 0
	settle := leader.savingFirst(func(context.Context, []record.Refusal) error {
		settled++
		lane.lead(&config.Sink{}).wantCodes(t, notice.UnstoredField)
		return nil
	})
	leader.ofSink.Raise(lasting(notice.UnstoredField, ""))
	lane.failure = errors.New("not the leader")
	if err := settle(t.Context(), nil); !errors.Is(err, lane.failure) {
		t.Errorf("settle returned %v", err)
	}
	lane.failure = nil
	if err := settle(t.Context(), nil); err != nil || settled != 1 {
		t.Errorf("the batch was settled %d times: %v", settled, err)
	}
}

func TestANewMappingEndsTheNoticesWithoutABasis(t *testing.T) {
	lane := newNoticeLane()
	unset, plain := &config.Sink{Mapping: &sinks.Mapping{}}, &config.Sink{Mapping: &sinks.Mapping{Unions: "plain"}}
	leader := lane.lead(unset)
	leader.ofMapping.Raise(lasting(notice.AmbiguousUnion, ""))
	leader.ofSink.Raise(lasting(notice.ColumnType, "int"))
	leader.ofSink.Raise(lasting(notice.MixedTypes, ""))
	leader.mustSave(t)
	lane.lead(unset).wantCodes(t, notice.AmbiguousUnion, notice.ColumnType, notice.MixedTypes)
	lane.lead(plain).wantCodes(t, notice.ColumnType)
	if checksumOf(plain) != checksumOf(unset) {
		t.Error("accepting plain unions changes the mapping's checksum")
	}
}

func TestANoticeLeavesTheValuesThatDeliveriesNeed(t *testing.T) {
	lane := newNoticeLane()
	lane.room = sinkstate.Reserve(1)
	leader := lane.lead(&config.Sink{})
	leader.ofSink.Raise(lasting(notice.ColumnType, "int"))
	leader.mustSave(t)
	leader.wantCodes(t, notice.ColumnType, notice.WarningsUnsaved)
	lane.lead(&config.Sink{}).wantCodes(t)

	lane.room++
	leader.mustSave(t)
	leader.wantCodes(t, notice.ColumnType)
	lane.lead(&config.Sink{}).wantCodes(t, notice.ColumnType)
}

func TestNoticesOfALaterFormatAreLeftAlone(t *testing.T) {
	lane := newNoticeLane()
	lane.values["notices/s"] = "2:later"
	leader := lane.lead(&config.Sink{})
	leader.ofSink.Raise(lasting(notice.ColumnType, "int"))
	leader.mustSave(t)
	leader.wantCodes(t, notice.ColumnType, notice.WarningsUnsaved)
	if lane.writes > 0 {
		t.Errorf("the value is now %q", lane.values["notices/s"])
	}
}

func TestTheNoticesOfManyTablesFitIntoOneValue(t *testing.T) {
	digest := func(i int) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i))) }
	lane := newNoticeLane()
	leader := lane.lead(&config.Sink{})
	for i := range 1000 { // five columns in each of 200 tables
		leader.ofSink.Raise(notice.Lasting{Notice: notice.Reset(fmt.Sprint("shop_table_", i/5), fmt.Sprint("column_", i)), Basis: digest(i)[:16]})
	}
	leader.mustSave(t)
	if n := lane.lead(&config.Sink{}).ofSink.Count(notice.ColumnsReset); n != 1000 {
		t.Errorf("the next leader has %d notices", n)
	}

	for i := range 1024 {
		leader.ofSink.Raise(notice.Lasting{Notice: notice.Unstored("t", digest(i)+digest(-i), "Add it")})
	}
	leader.ofSink.Raise(lasting(notice.ColumnType, "int"))
	leader.mustSave(t)
	next := lane.lead(&config.Sink{})
	unstored := slices.DeleteFunc(next.list(), func(n notice.Notice) bool { return n.Code != notice.UnstoredField })
	if len(unstored) != 2 || next.ofSink.Count(notice.ColumnType) != 1 {
		t.Errorf("a flood has displaced another code, or its omission is not reported: %v", unstored)
	}
}

func TestTheValueOfVersion06IsImportedOnce(t *testing.T) {
	settings := &config.Sink{}
	sent, _ := json.Marshal(undecodedByHTTP{Fields: []string{"price"}, Last: time.Now()})
	old, _ := json.Marshal(misread{
		mappingIdentity: identityOf(settings), Sink: string(sent), Refusing: record.Acceptance{Refused: 20},
		Texts: []string{
			`unstored field ‹"coupon"›: version 1 of subject "orders-value" does not define this field, so its values are not stored.`,
			`messages of type shop.Order contain field number 9, which is not in their schema, so the field's values are not stored.`,
			`topic "db.orders" appears to contain flattened Debezium events, because its records have the field __deleted.`,
			`column "price" receives ambiguous numbers such as 1.500 from delimited text.`,
			`the schema registry does not list the other versions of schema ID 4, so if a hidden Protobuf field is renamed`,
		},
	})
	ofMapping := []notice.Notice{
		{Code: notice.UnstoredField, Subject: notice.Subject{Field: "coupon"}},
		{Code: notice.UnknownField, Subject: notice.Subject{Field: "shop.Order"}},
		{Code: notice.UndecodedEvents, Subject: notice.Subject{Table: "db.orders"}},
		{Code: notice.AmbiguousNumbers, Subject: notice.Subject{Column: "price"}},
		{Code: notice.SchemaHistory},
	}
	codes := []notice.Code{notice.UnstoredField, notice.UnknownField, notice.UndecodedEvents, notice.AmbiguousNumbers, notice.SchemaHistory}
	lane := newNoticeLane()
	lane.values["misread/s"], lane.isMixed = string(old), true

	leader := lane.lead(settings)
	for _, n := range ofMapping {
		leader.ofMapping.Raise(notice.Lasting{Notice: n})
	}
	leader.wantCodes(t, append(codes, notice.EventsWithoutSchema)...)
	if !isMostlyRefused(leader.refusals.recent()) {
		t.Error("the evidence of refusals was not imported")
	}
	leader.ofSink.End(func(notice.Lasting) bool { return true })
	leader.refusals.add(record.Acceptance{Accepted: 20})
	leader.mustSave(t)
	if lane.values["misread/s"] != string(old) {
		t.Error("the value has changed while a node of 0.6 may need it")
	}

	lane.isMixed = false
	for range 2 {
		leader = lane.lead(settings)
		leader.mustSave(t)
		leader.wantCodes(t, codes...)
		if _, remains := lane.values["misread/s"]; remains || isMostlyRefused(leader.refusals.recent()) {
			t.Errorf("the old value remains (%t), or its refusals have returned", remains)
		}
	}
}
