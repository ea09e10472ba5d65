package iceberg

import (
	"cmp"
	"errors"
	"fmt"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/draft"
)

// cherryPick: a rollback undoes another's commit, and the sink's later one is picked again.
func cherryPick(t *testing.T, l *lake) {
	s := l.open(at(0, 1))
	l.deliver(l.open(at(1, 1)), 1, "a")
	rollBack := l.checkpoint()
	l.compact()
	l.deliver(s, 1, "b")
	source, added := l.metadata().Main().ID, l.read().Manifests[0]
	rollBack()
	l.foreign("append", func(s *catalog.Snapshot) []iceberg.ManifestFile {
		s.Summary["source-snapshot-id"] = fmt.Sprint(source)
		return append(l.read().Manifests, added)
	})
	says(t, s.Watch(t.Context()), "rolled back")
	l.open(at(1, 2))
	id := at(0, 2)
	l.lacks(id, 0)
	id.Accepted = true
	l.deliver(l.open(id), 2, "c")
	l.has("value", "a", "b", "c")
}

// rollForward: a rollback is undone after the log has gone back. The log's next run may be longer
// than the one that the table has again.
func rollForward(t *testing.T, l *lake) {
	s := l.open(at(0, 1))
	back := l.checkpoint()
	l.deliver(s, 3, "a")
	forward := l.checkpoint()
	back()
	s = l.open(at(0, 1))
	forward()
	says(t, s.Watch(t.Context()), "rolled back")
	l.open(at(1, 1))
	if err := l.sink().Open(t.Context(), at(0, 1)); !errors.Is(err, sinks.ErrAhead) {
		t.Fatalf("got %v, want the table to be ahead", err)
	}
	l.deliver(l.open(at(0, 4)), 4, "b")
	l.has("value", "a", "b")
}

// besideMain: a snapshot of another branch takes the sequence number, and leaves main alone.
func besideMain(_ *testing.T, l *lake) {
	s := l.open(at(0, 1))
	once(s, "commit", func() error {
		staged := *l.metadata().Main()
		staged.ID, staged.SequenceNumber = 1, staged.SequenceNumber+1
		l.update(catalog.AddSnapshot(staged))
		return nil
	})
	l.deliver(s, 1, "a")
	l.has("value", "a")
	l.hasNoOrphans()
}

// mergeAfterWidening: the old manifests have the partitions in the narrow types.
func mergeAfterWidening(t *testing.T, l *lake) {
	l.settings.Types = map[string]string{"n": "int", "f": "float", "d": "decimal(4,2)"}
	l.byFields("n", "f", "d")
	const value = `{"n":-5,"f":1.5,"d":-1.25}`
	s := l.open(at(0, 1))
	for i := range draft.MergeCount {
		l.deliver(s, uint64(i+1), value)
	}
	m := l.metadata()
	fields := m.Schema().Fields()
	wide := map[string]iceberg.Type{"n": iceberg.Int64Type{}, "f": iceberg.Float64Type{}, "d": iceberg.DecimalTypeOf(20, 2)}
	for i, f := range fields {
		fields[i].Type = cmp.Or(wide[f.Name], f.Type)
	}
	l.update(catalog.SetSchema(iceberg.NewSchema(m.CurrentSchemaID+1, fields...), m.LastColumnID)...)
	l.deliver(s, 99, value)
	after := l.read()
	if len(after.Manifests) != 2 || len(*after.Manifests[1].Partitions()[0].LowerBound) != 8 {
		t.Fatalf("%d manifests, want the new and the merged one, with wide bounds", len(after.Manifests))
	}
	if got, want := fmt.Sprint(after.Entries[0].DataFile().Partition()), fmt.Sprint(after.Entries[draft.MergeCount].DataFile().Partition()); got != want {
		t.Errorf("the partition is %s, want %s", got, want)
	}
}
