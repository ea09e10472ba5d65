package deletions

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

var errCrash = errors.New("crash")

// values is a lane that crashes after a number of writes.
type values struct {
	all    map[string]string
	writes int
}

func newValues() *values { return &values{all: map[string]string{}, writes: -1} }

func (v *values) Value(key string) (string, bool) {
	text, found := v.all[key]
	return text, found
}

func (v *values) Set(_ context.Context, key, text string) error {
	switch {
	case v.writes == 0:
		return errCrash
	case len(text) > state.MaxValue:
		return errors.New("the value is too large")
	case text == "":
		delete(v.all, key)
	default:
		v.all[key] = text
	}
	v.writes--
	return nil
}

func (v *values) change(t *testing.T, edit func(*Stored) error) error {
	t.Helper()
	stored, err := Read(v, "s")
	if err != nil {
		t.Fatal(err)
	}
	if err := edit(stored); err != nil {
		return err
	}
	return stored.Save(t.Context(), v)
}

// count returns how many of the records the lane lists.
func (v *values) count(t *testing.T, sink string, records []*record.Record) (n int) {
	t.Helper()
	list, err := ListOf(v, sink)
	if err != nil {
		t.Fatal(err)
	}
	for _, rec := range records {
		if list.Has(rec) {
			n++
		}
	}
	return n
}

// deletionOf draws records that are about a hundred thousand offsets apart.
func deletionOf(seed uint64, n int) (api.Deletion, []*record.Record) {
	random := rand.New(rand.NewPCG(seed, 0))
	d := api.Deletion{ID: NewID(), At: time.UnixMilli(int64(seed)).UTC()}
	hasher, byPartition := NewHasher(d.ID), map[positions.Partition][]Record{}
	var records []*record.Record
	for i := range n {
		rec := &record.Record{Topic: "orders", Partition: random.Int32N(3), Offset: random.Int64N(int64(n) * 30_000), Value: []byte{byte(seed), byte(i)}}
		p := positions.Partition{Topic: rec.Topic, Number: rec.Partition}
		byPartition[p] = append(byPartition[p], Record{rec.Offset, hasher.Of(rec)})
		records = append(records, rec)
	}
	d.Partitions = Pack(byPartition)
	return d, records
}

func adding(d api.Deletion) func(*Stored) error { return func(s *Stored) error { return s.Add(d) } }

func removing(d api.Deletion) func(*Stored) error {
	return func(s *Stored) error {
		s.Remove(d.ID)
		return nil
	}
}

func TestAnotherRecordAtTheOffsetIsNotListed(t *testing.T) {
	v := newValues()
	d, records := deletionOf(1, 1)
	if err := v.change(t, adding(d)); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		edit func(*record.Record)
		want int
	}{
		"a header":  {func(r *record.Record) { r.Headers = []record.Header{{Key: []byte("reason")}} }, 1},
		"value":     {func(r *record.Record) { r.Value = []byte("other") }, 0},
		"key":       {func(r *record.Record) { r.Key, r.Value = r.Value, nil }, 0},
		"timestamp": {func(r *record.Record) { r.Timestamp++ }, 0},
		"offset":    {func(r *record.Record) { r.Offset++ }, 0},
		"topic":     {func(r *record.Record) { r.Topic = "users" }, 0},
	} {
		other := record.Clone(records[0])
		c.edit(other)
		if got := v.count(t, "s", []*record.Record{other}); got != c.want {
			t.Errorf("with another %s, the list has the record %d times", name, got)
		}
	}
}

func TestACrashLosesNoOtherDeletion(t *testing.T) {
	first, firstRecords := deletionOf(1, 9000)
	last, lastRecords := deletionOf(2, 9000)
	middle, middleRecords := deletionOf(3, 20_000)
	before := newValues()
	for _, d := range []api.Deletion{first, middle, last} {
		if err := before.change(t, adding(d)); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		edit func(*Stored) error
		want int
	}{{removing(middle), 0}, {adding(middle), len(middleRecords)}} {
		for writes, err := 0, errCrash; err != nil; writes++ {
			v := &values{all: maps.Clone(before.all), writes: writes}
			err = v.change(t, step.edit)
			if got := v.count(t, "s", append(firstRecords, lastRecords...)); got != 18_000 {
				t.Fatalf("after %d writes, the other deletions have %d records", writes, got)
			}
			v.writes = -1
			if err := v.change(t, step.edit); err != nil || v.count(t, "s", middleRecords) != step.want {
				t.Fatalf("after %d writes, the repetition fails or is incomplete: %v", writes, err)
			}
			if err == nil {
				before = v
			}
		}
	}
	stored, _ := Read(before, "s")
	if all := stored.All(); len(all) != 3 || all[2].Records() != len(middleRecords) {
		t.Errorf("the list has %d deletions, or has counted records twice", len(all))
	}
	for _, d := range []api.Deletion{first, last, middle} {
		if err := before.change(t, removing(d)); err != nil {
			t.Fatal(err)
		}
	}
	if len(before.all) > 0 {
		t.Errorf("%d values remain", len(before.all))
	}
}

func TestTheStatedLimit(t *testing.T) {
	v := newValues()
	old, oldRecords := deletionOf(1, MaxRecords)
	if err := v.change(t, adding(old)); err != nil {
		t.Fatal(err)
	}
	if err := sinkstate.Inherit(t.Context(), v, "s", "renamed"); err != nil || v.count(t, "renamed", oldRecords) != MaxRecords {
		t.Fatalf("a rename loses records: %v", err)
	}
	next, nextRecords := deletionOf(2, 20_000)
	addIf := func(isGone GoneTest) error {
		return v.change(t, func(s *Stored) error { return s.AddPruning(next, func() GoneTest { return isGone }) })
	}
	if err := addIf(func(time.Time, positions.Partition, int64) bool { return false }); !errors.Is(err, ErrFull) {
		t.Fatalf("got %v for a list that is full", err)
	}
	if err := addIf(func(_ time.Time, p positions.Partition, _ int64) bool { return p.Number == 0 }); err != nil {
		t.Fatal(err)
	}
	var needed []*record.Record
	for _, rec := range oldRecords {
		if rec.Partition != 0 {
			needed = append(needed, rec)
		}
	}
	if v.count(t, "s", needed) != len(needed) || v.count(t, "s", nextRecords) != len(nextRecords) {
		t.Error("making room has lost records that can still be delivered")
	}
}

func TestTheStoredFormat(t *testing.T) {
	const text = `{"format":1,"deletions":[{"id":"5d1c09e2a7f3","at":"2027-01-05T10:00:00Z","partitions":[{"topic":"orders","partition":2,"count":1,"packed":"rALJvzNZ"}]}]}`
	v := newValues()
	v.all["deleted/s/0"] = text
	if v.count(t, "s", []*record.Record{{Topic: "orders", Partition: 2, Offset: 300, Timestamp: 7, Key: []byte("k"), Value: []byte("v")}}) != 1 {
		t.Error("format 1 no longer lists its record")
	}
	for _, damaged := range []string{strings.Replace(text, `"format":1`, `"format":2`, 1), strings.Replace(text, `"count":1`, `"count":2`, 1), "{"} {
		v.all["deleted/s/0"] = damaged
		if _, err := ListOf(v, "s"); err == nil {
			t.Errorf("%s is accepted", damaged)
		}
	}
}
