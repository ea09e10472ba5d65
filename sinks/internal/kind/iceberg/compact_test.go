package iceberg

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"forebay/internal/test/icebergrows"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/mergeplan"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

// compactLater lets a sink check the table as if nothing had been written for an hour.
func (l *lake) compactLater(s *Sink) {
	l.t.Helper()
	s.settings.Compact = true
	s.compactor.retryAt = time.Time{}
	s.compactor.Seen = []mergeplan.Sighting{{At: time.Now().Add(-time.Hour), Sequence: l.metadata().LastSequenceNumber}}
	check(l.t, s.Watch(l.t.Context()))
	s.settings.Compact = false
}

func (l *lake) hasFiles(s *Sink, want int) {
	l.t.Helper()
	if got := len(l.read().Entries); got != want {
		l.t.Fatalf("%d data and delete files, want %d. The notices are %q", got, want, noticesOf(s))
	}
}

// twoFiles returns a sink that has written "a" to "d", and then "e".
func (l *lake) twoFiles() (s *Sink, first iceberg.DataFile) {
	s = l.open(at(0, 1))
	l.deliver(s, 1, "a", "b", "c", "d")
	first = l.read().Entries[0].DataFile()
	l.deliver(s, 2, "e")
	return s, first
}

func compactionKeepsMarks(t *testing.T, l *lake) {
	s := l.open(at(0, 1))
	first := l.fill(s, 1, "a")
	rollBack := l.checkpoint()
	second := batch(s, 2, "b")
	second.LastRefusal = func() uint64 { return 7 }
	check(t, s.Deliver(t.Context(), second, sinktest.Accept))
	v, _ := l.inventory(s)
	want := v.Marks[0]
	want.Positions = "somewhere"
	l.update(catalog.SetProperties(map[string]string{state.LaneKey(0): state.Encode(want)}))

	l.compactLater(s)
	l.summarySays("operation=replace added-records=2 deleted-records=2 total-records=2 total-data-files=1 forebay.positions=somewhere")
	want.Sequence++
	if v, _ = l.inventory(s); v.Marks[0] != want {
		t.Errorf("the mark is %+v, want %+v", v.Marks[0], want)
	}
	l.deliver(s, 2, "b")
	l.finds("equal", first, second)

	rollBack()
	says(t, s.Watch(t.Context()), "rolled back")
	l.lacks(at(0, 3), 2)
	l.deliver(l.open(at(0, 2)), 2, "b")
	l.has("value", "a", "b")
	l.hasNoOrphans()
}

// compactionKeepsValues: the sink that merges knows only one of the columns, and the spec is old.
func compactionKeepsValues(t *testing.T, l *lake) {
	l.settings.Types = map[string]string{
		"n": "int", "f": "float", "d": "decimal(9,2)", "u": "uuid", "t": "timestamptz", "l": "timestamp", "c": "time",
		"day": "date", "x": "binary", "h": "fixed[2]", "deep": "struct<a:list<list<int>>,m:map<string,double>>",
	}
	l.byFields("days(t)", "bucket(4, n)", "n", "f", "s", "ok", "d", "u", "t", "l", "c", "day", "x", "h")
	const full = `{"n":-5,"f":1.5,"s":"","ok":true,"d":-1.25,"u":"f79c3e09-677c-4bbd-a479-3f349cb785e7","t":"1969-01-02T03:04:05.000006Z",
		"l":"2026-01-02T03:04:05","c":"03:04:05","day":"1969-12-30","x":"","h":"ab","deep":{"a":[[1,null],[],null],"m":{"k":0.1}}}`
	s := l.open(at(0, 1))
	first := l.fill(s, 1, full, `{"s":"a/b"}`)
	wide := map[string]iceberg.Type{"n": iceberg.Int64Type{}, "f": iceberg.Float64Type{}, "d": iceberg.DecimalTypeOf(20, 2)}
	l.alterFields(func(fields []iceberg.NestedField, _ int) []iceberg.NestedField {
		for i, f := range fields {
			if wide[f.Name] != nil {
				fields[i].Type = wide[f.Name]
			}
		}
		slices.Reverse(fields)
		return fields
	})
	second := l.fill(s, 2, full, `{"s":"a/b","later":1}`)
	places := func() (all []string) {
		for _, e := range l.read().Entries {
			all = append(all, fmt.Sprint(e.DataFile().SpecID(), e.DataFile().Partition()))
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	before := places()
	l.update(catalog.SetSpec(iceberg.NewPartitionSpec(l.metadata().Spec().Field(0)))...)

	byFields := l.mapping
	l.settings.Types, l.settings.PartitionBy = nil, nil
	l.mapping = &mapping.Config{Columns: []sinks.Column{{Name: "s", Value: "string(value)"}}}
	s = l.open(at(0, 3))
	l.compactLater(s)
	l.hasFiles(s, 2)
	if diff := cmp.Diff(before, places()); diff != "" {
		t.Errorf("the partitions have changed:\n%s", diff)
	}
	l.mapping = byFields
	l.finds("equal", first, second)
}

func compactionAppliesDeletes(t *testing.T, l *lake) {
	s, first := l.twoFiles()
	check(t, l.deleteRows(s, "value", "a"))
	// Without bounds, it may concern both files.
	l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentPosDeletes, first, 2).Build())
	l.compactLater(s)
	l.hasFiles(s, 2)
	l.compactLater(s)
	l.hasFiles(s, 1)
	l.has("value", "b", "d", "e")
	value, _ := l.metadata().Schema().FindFieldByName("value")
	f := l.read().Entries[0].DataFile()
	if got := fmt.Sprintf("%s %s %d", f.LowerBoundValues()[value.ID], f.UpperBoundValues()[value.ID], f.ValueCounts()[value.ID]); got != "b e 3" {
		t.Errorf("the bounds and the count are %s", got)
	}
	for _, text := range []string{"b", "d", "e"} {
		check(t, l.deleteRows(s, "value", text))
	}
	l.compactLater(s)
	l.hasFiles(s, 0)
	l.hasNoOrphans()
}

func TestCompactionMeetsOtherWriters(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		meanwhile func(l *lake, first iceberg.DataFile)
		files     int
		rows      string
	}{
		"append":        {func(l *lake, _ iceberg.DataFile) { l.deliver(l.open(at(1, 1)), 1, "f") }, 2, "a b c d e f"},
		"new manifests": {func(l *lake, _ iceberg.DataFile) { l.compact() }, 1, "a b c d e"},
		"same merge":    {func(l *lake, _ iceberg.DataFile) { l.compactLater(l.open(at(1, 1))) }, 1, "a b c d e"},
		"truncate":      {func(l *lake, _ iceberg.DataFile) { l.dropAllRows() }, 0, ""},
		"delete": {func(l *lake, first iceberg.DataFile) {
			l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentPosDeletes, first, 1).Build())
		}, 3, "a c d e"},
		"equality delete": {func(l *lake, first iceberg.DataFile) {
			l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentEqDeletes, first, 1).EqualityFieldIDs([]int{3}).Build())
		}, 3, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, "")
			s, first := l.twoFiles()
			once(s, "commit", func() error { c.meanwhile(l, first); return nil })
			l.compactLater(s)
			l.hasFiles(s, c.files)
			if c.rows != "" {
				l.has("value", strings.Fields(c.rows)...)
			}
			l.hasNoOrphans()
			if notices := noticesOf(s); len(notices) > 0 {
				t.Errorf("the notices are %q", notices)
			}
		})
	}
}

func TestFailedCompactionFailsNoDelivery(t *testing.T) {
	t.Parallel()
	for _, point := range []string{"create", "put", "commit", "answer"} {
		t.Run(point, func(t *testing.T) {
			l := newLake(t, "")
			s, _ := l.twoFiles()
			once(s, point, func() error { return sinktest.ErrInjected })
			l.compactLater(s)
			s.settings.Compact = true
			l.deliver(s, 3, "f")
			l.summarySays("operation=append")
			says(t, fmt.Errorf("%q", noticesOf(s)), "failed to compact small files")
			l.compactLater(s)
			l.hasFiles(s, 1)
			l.has("value", "a", "b", "c", "d", "e", "f")
			l.hasNoOrphans()
			if notices := noticesOf(s); len(notices) > 0 {
				t.Errorf("the notices %q outlive the failure", notices)
			}
		})
	}
}

func TestMergesThatLoseEveryRaceGetSmaller(t *testing.T) {
	l := newLake(t, "")
	l.settings.Compression = format.None
	s, first := l.twoFiles()
	l.deliver(s, 3, strings.Repeat("f", mergeplan.CheapBytes/2))
	l.deliver(s, 4, strings.Repeat("g", mergeplan.CheapBytes/2))
	for range mergeplan.MaxLosses {
		once(s, "create", func() error {
			l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentPosDeletes, first, 0).Build())
			return nil
		})
		l.compactLater(s)
	}
	if target := s.compactor.Rule(time.Now(), 0, mergeplan.MaxMergeBytes).Target; target > mergeplan.CheapBytes {
		t.Errorf("the next merge may have %d bytes", target)
	}
}

func TestCompactionIsFenced(t *testing.T) {
	l := newLake(t, "")
	s, _ := l.twoFiles()
	leader := at(0, 3)
	leader.Term++
	once(s, "commit", func() error { l.open(leader); return nil })
	l.compactLater(s)
	l.hasFiles(s, 2)
}

func TestLateCompactionLowersNoMark(t *testing.T) {
	l := newLake(t, "")
	s, _ := l.twoFiles()
	late := &delayed{client: s.table.catalog}
	s.table.catalog = late
	l.compactLater(s)
	s.table.catalog = late.client
	l.deliver(s, 3)
	if late.arrive() == nil {
		t.Error("the compaction has landed after a later batch")
	}
}

func TestCompactionGoesAroundADamagedFile(t *testing.T) {
	l := newLake(t, "")
	s, first := l.twoFiles()
	l.deliver(s, 3, "f")
	check(t, os.Truncate(icebergrows.Path(first.FilePath()), 20))
	l.compactLater(s)
	l.compactLater(s)
	l.hasFiles(s, 2)
	says(t, fmt.Errorf("%q", noticesOf(s)), "batch-0-")
	l.hasNoOrphans()
}

func TestRewriteFillsInThePartition(t *testing.T) {
	l := newLake(t, "")
	l.settings.Types = map[string]string{"n": "int", "f": "float"}
	l.byFields("k", "n", "f")
	s := l.open(at(0, 1))
	l.deliver(s, 1, `{"k":"x","n":-2,"f":1.5}`)
	type dropped struct {
		Value int64 `parquet:"dropped,id(99)"`
	}
	var file bytes.Buffer
	check(t, parquet.Write(&file, []dropped{{}}))
	check(t, os.WriteFile(icebergrows.Path(l.read().Entries[0].DataFile().FilePath()), file.Bytes(), 0o600))
	l.deliver(s, 2, `{"k":"x","n":-2,"f":1.5}`)
	l.compactLater(s)
	l.has("k", "x", "x")
	l.has("n", "-2", "-2")
	l.has("f", "1.5", "1.5")
}
