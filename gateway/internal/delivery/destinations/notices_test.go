package destinations

import (
	"context"
	"slices"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/sinks"
)

// crowdedLane has room for a fixed number of values, and one sink.
type crowdedLane struct {
	values map[string]string
	room   int
}

func (l *crowdedLane) Value(key string) (string, bool) {
	value, found := l.values[key]
	return value, found
}

func (l *crowdedLane) SpareValues() int        { return l.room - len(l.values) }
func (*crowdedLane) Sinks() []record.SinkState { return make([]record.SinkState, 1) }

func (l *crowdedLane) set(_ context.Context, key, value string) error {
	l.values[key] = value
	return nil
}

type fixedNotices []string

func (n fixedNotices) Notices() []string { return n }

func TestANoticeLeavesTheValuesThatDeliveriesNeed(t *testing.T) {
	notices := fixedNotices{"misread"}
	for room, wantRestored := range map[int][]string{reservedValues: nil, reservedValues + 1: notices} {
		lane := &crowdedLane{values: map[string]string{}, room: room}
		leader := newMappingNotices("s", lane, &config.Sink{})
		leader.sources.Store(&noticeSources{mapper: notices})
		if err := leader.store(t.Context(), lane.set); err != nil {
			t.Fatal(err)
		}
		if shown := leader.list(); !slices.Equal(shown, notices) {
			t.Errorf("with room for %d values, the leader shows %q", room, shown)
		}
		if restored := newMappingNotices("s", lane, &config.Sink{}).list(); !slices.Equal(restored, wantRestored) {
			t.Errorf("with room for %d values, the next leader shows %q, want %q", room, restored, wantRestored)
		}
	}
}

func TestAcceptingPlainUnionsEndsTheirNotice(t *testing.T) {
	lane := &crowdedLane{values: map[string]string{}, room: reservedValues + 1}
	unset, plain := &config.Sink{Mapping: &sinks.Mapping{}}, &config.Sink{Mapping: &sinks.Mapping{Unions: "plain"}}
	leader := newMappingNotices("s", lane, unset)
	leader.sources.Store(&noticeSources{mapper: fixedNotices{"unions"}})
	if err := leader.store(t.Context(), lane.set); err != nil {
		t.Fatal(err)
	}
	if shown := newMappingNotices("s", lane, plain).list(); len(shown) > 0 || checksumOf(plain) != checksumOf(unset) {
		t.Errorf("the setting changes the mapping's checksum, or leaves the notices %q", shown)
	}
}
