package iceberg

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/google/go-cmp/cmp"

	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

func (l *lake) byFields(partitionBy ...string) {
	l.mapping = &mapping.Config{Fields: "json"}
	l.settings.AddColumns, l.settings.PartitionBy = true, partitionBy
}

// firstColumns: empty batches and a restart come before the first records, of two lanes at once.
func firstColumns(t *testing.T, l *lake) {
	l.byFields("bucket(2, _offset)", "k")
	l.deliver(l.open(at(0, 1)), 1)
	one, other := l.open(at(0, 2)), l.open(at(1, 1))
	once(one, "commit", func() error { l.deliver(other, 1, `{"b":"2","k":"y"}`); return nil })
	l.deliver(one, 2, `{"k":"x","a":"1"}`)
	l.has("a", "1")
	l.has("b", "2")
	l.has("k", "x", "y")
	l.hasNoOrphans()
	if spec := l.metadata().Spec(); spec.NumFields() != 2 {
		t.Errorf("the partitions are %v", spec)
	}
}

// restColumn: after a restart, a value that does not fit its column is stored in mapping.rest.
func restColumn(_ *testing.T, l *lake) {
	l.mapping = &mapping.Config{Fields: "json", Rest: "_rest"}
	l.deliver(l.open(at(0, 1)), 1, `{"k":"a","n":1}`)
	l.deliver(l.open(at(0, 2)), 2, `{"k":"b","n":"x"}`)
	l.has("k", "a", "b")
	l.has("n", "1")
	l.has("_rest", `{"n":"x"}`)
	l.hasNoOrphans()
}

// drift: the catalog takes each grown schema, and keeps its comments for the next start.
func drift(_ *testing.T, l *lake) {
	l.byFields()
	l.settings.FoldNewColumns()
	l.settings.Types = map[string]string{"a": "struct<b:string>"}
	l.deliver(l.open(at(0, 1)), 1, `{"a":{"b":"x"},"n":1,"U":"upper"}`)
	l.deliver(l.open(at(0, 2)), 2, `{"a":{"c":"new"},"a.b":"y","a.c":"z","n":1.5,"U":"upper","u":"lower"}`)
	l.has("n_exact", "1.5")
	l.has("u_", "lower")
	l.hasNoOrphans()
}

// columnsChange: others alter the table between a batch's data files and its commit.
func columnsChange(t *testing.T, l *lake) {
	l.byFields()
	s := l.open(at(0, 1))
	l.deliver(s, 1, `{"a":"1"}`)
	alter := func(edit func(first *iceberg.NestedField)) {
		once(s, "commit", func() error {
			m := l.metadata()
			fields := m.Schema().Fields()
			edit(&fields[0])
			l.update(catalog.SetSchema(iceberg.NewSchema(m.CurrentSchemaID+1, fields...), max(m.LastColumnID, fields[0].ID))...)
			return nil
		})
	}
	alter(func(f *iceberg.NestedField) { f.Name = "b" })
	l.deliver(s, 2, `{"a":"2"}`)
	l.has("b", "1", "2")

	alter(func(f *iceberg.NestedField) { f.ID = 50 }) // dropped, and added again
	says(t, s.Deliver(t.Context(), batch(s, 3, `{"b":"3"}`), sinktest.Accept), "written again")
	l.deliver(s, 3, `{"b":"3"}`)
	l.has("b", "3")
	l.hasNoOrphans()
}

func describeEntries(entries []iceberg.ManifestEntry) (all []string) {
	for _, e := range entries {
		f := e.DataFile()
		all = append(all, fmt.Sprintln(e.SnapshotID(), e.SequenceNum(), *e.FileSequenceNum(), f.ContentType(), f.FilePath(),
			f.Partition(), f.Count(), f.LowerBoundValues(), f.UpperBoundValues(), f.NullValueCounts(), f.SplitOffsets()))
	}
	return all
}

// merge changes no entry, whatever the type of its partition. Another's delete file stays.
func merge(t *testing.T, l *lake) {
	l.settings.Types = map[string]string{"d": "decimal(9,2)", "u": "uuid", "t": "timestamptz", "l": "timestamp", "c": "time", "day": "date", "x": "binary"}
	l.byFields("days(t)", "bucket(4, n)", "n", "s", "ok", "d", "u", "t", "l", "c", "day", "x")
	values := []string{`{"n":-5,"s":"","ok":true,"d":-1.25,"u":"f79c3e09-677c-4bbd-a479-3f349cb785e7","t":"1969-01-02T03:04:05.000006Z",
		"l":"2026-01-02T03:04:05","c":"03:04:05","day":"1969-12-30","x":""}`, `{"s":"a/b"}`}
	s := l.open(at(0, 1))
	for i := range draft.MergeCount {
		l.deliver(s, uint64(i+1), values[i%2])
	}
	l.foreign("delete", func(s *catalog.Snapshot) []iceberg.ManifestFile {
		was := l.read()
		f, err := iceberg.NewDataFileBuilder(*l.metadata().Spec(), iceberg.EntryContentPosDeletes, "/deletes.parquet", iceberg.ParquetFile,
			was.Entries[0].DataFile().Partition(), nil, nil, 1, 1)
		check(t, err)
		return append(was.Manifests, l.foreignManifest(s, iceberg.ManifestContentDeletes, func(w *iceberg.ManifestWriter) {
			check(t, w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, &s.ID, nil, nil, f.Build())))
		}))
	})
	before := l.read()
	once(s, "commit", func() error { l.open(at(1, 1)); return nil })
	l.deliver(s, 99, values[0])
	after := l.read()
	if len(after.Manifests) != 3 || len(after.Entries) != draft.MergeCount+2 {
		t.Fatalf("%d manifests with %d entries, want the new, the merged and the foreign one", len(after.Manifests), len(after.Entries))
	}
	if diff := cmp.Diff(describeEntries(before.Entries), describeEntries(after.Entries[:draft.MergeCount+1])); diff != "" {
		t.Errorf("the entries have changed:\n%s", diff)
	}
	if diff := cmp.Diff(before.Manifests[draft.MergeCount].Partitions(), after.Manifests[2].Partitions()); diff != "" {
		t.Errorf("the foreign manifest's partitions have changed:\n%s", diff)
	}
	if got, want := after.Manifests[1].MinSequenceNum(), before.Entries[0].SequenceNum(); got != want {
		t.Errorf("the merged manifest begins at sequence number %d, want %d", got, want)
	}
	for i, merged := range after.Manifests[1].Partitions() {
		if want := after.Manifests[0].Partitions()[i].LowerBound; want == nil || !cmp.Equal(want, merged.LowerBound) {
			t.Errorf("partition field %d begins at %v, want %v", i, merged.LowerBound, want)
		}
	}
	l.hasNoOrphans()
}

// mergeMeetsCompaction: the merged manifest of the first try would hold each row a second time.
func mergeMeetsCompaction(_ *testing.T, l *lake) {
	s := l.open(at(0, 1))
	for i := range draft.MergeCount {
		l.deliver(s, uint64(i+1), "a")
	}
	once(s, "commit", func() error { l.compact(); return nil })
	l.deliver(s, 99, "a")
	l.has("value", slices.Repeat([]string{"a"}, draft.MergeCount+1)...)
	l.hasNoOrphans()
}
