package positions

import (
	"context"
	"maps"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/replicate/state"
)

type fakeLeader struct {
	values map[string]string
	last   uint64
}

func (l *fakeLeader) Value(key string) (string, bool) { return l.values[key], l.values[key] != "" }
func (l *fakeLeader) LastSeq() uint64                 { return l.last }

func (l *fakeLeader) CutOpenBatch(context.Context) error {
	l.last++
	return nil
}

func (l *fakeLeader) Set(_ context.Context, key, value string) error {
	if len(value) > state.MaxValue {
		return record.ErrRefused
	}
	l.values[key] = value
	return nil
}

// adoptedAt50 has a sink that was adopted at offset 50 of each partition. Batch 101 is open.
func adoptedAt50(t *testing.T, partitions int32) (*fakeLeader, Adopted) {
	t.Helper()
	log, offsets := &fakeLeader{values: map[string]string{AdoptionKey: "100"}, last: 100}, Offsets{}
	for p := range partitions {
		offsets[Partition{"t", p}] = record.Position{Next: 50}
	}
	for _, v := range AdoptedValues("s", offsets) {
		if err := log.Set(t.Context(), v.Key, v.Value); err != nil {
			t.Fatal(err)
		}
	}
	a, err := AdoptedBy(log, "s")
	if err != nil || !maps.Equal(a.Offsets, offsets) {
		t.Fatalf("%d of %d offsets come back: %v", len(a.Offsets), len(offsets), err)
	}
	return log, a
}

func TestOmittingEndsWhereOffsetsGoBack(t *testing.T) {
	log, a := adoptedAt50(t, 2)
	cut, next := a.Omits(101), a.Omits(102) // both attempts have begun already
	if err := EndOmitting(t.Context(), log, Partition{"t", 0}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		rec       record.Record
		cut, next bool
	}{
		{record.Record{Topic: "t", Offset: 49}, true, false},
		{record.Record{Topic: "t", Offset: 50}, false, false},
		{record.Record{Topic: "t", Partition: 1, Offset: 49}, true, true},
		{record.Record{Topic: "web:t", Partition: 1}, false, false},
	} {
		if cut(&c.rec) != c.cut || next(&c.rec) != c.next {
			t.Errorf("not left out as in %+v", c)
		}
	}
	offsets := Offsets{{"t", 0}: {Next: 7}, {"t", 1}: {Next: 7}}
	a.Raise(offsets)
	if !maps.Equal(offsets, Offsets{{"t", 0}: {Next: 7}, {"t", 1}: {Next: 50}}) {
		t.Errorf("the positions to store are %v", offsets)
	}
}

func TestThousandsOfPartitionsFitIntoTheLog(t *testing.T) {
	log, a := adoptedAt50(t, 20_000)
	if err := EndOmitting(t.Context(), log, a.Offsets.Partitions()...); err != nil {
		t.Fatal(err)
	}
	if rec := (&record.Record{Topic: "t", Partition: 19_999}); !a.Omits(101)(rec) || a.Omits(102)(rec) {
		t.Error("omitting does not end with batch 102")
	}
}

func TestTheStoredFormatStays(t *testing.T) {
	const text = `{"format":1,"lanes":3,"adoption":1000042,"clusters":{"default":"abc"},` +
		`"offsets":[{"topic":"t","id":"07000000000000000000000000000000","partitions":[0,3],"next":[12,9007199254740993]}],` +
		`"pending":[{"to":"dead","batch":9,"records":2,"first":{"t/0":[4,5]}}]}`
	s, err := Parse(text)
	if err != nil || s.Text() != text || s.Offsets[Partition{"t", 3}] != (record.Position{TopicID: record.TopicID{7}, Next: 1<<53 + 1}) {
		t.Errorf("read as %+v, %v", s, err)
	}
	for bad, want := range map[string]string{
		`{"format":2,"offsets":7}`:               "format 2",
		text[:90]:                                "damaged",
		strings.Replace(text, "[0,3]", "[0]", 1): "damaged",
	} {
		if _, err := Parse(bad); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v", bad, err)
		}
	}
}
