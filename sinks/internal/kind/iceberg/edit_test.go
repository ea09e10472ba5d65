package iceberg

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/parquet"
)

func (l *lake) inventory(s *Sink) (*state.View, *tablefile.Inventory) {
	l.t.Helper()
	v, err := s.table.load(l.t.Context())
	check(l.t, err)
	in, err := s.table.files.Inventory(l.t.Context(), v)
	check(l.t, err)
	return v, in
}

// deleteRows commits position deletes for the rows that have a text in a column.
func (l *lake) deleteRows(s *Sink, column, text string) error {
	l.t.Helper()
	ctx, lane := l.t.Context(), s.lane.id.Lane
	v, in := l.inventory(s)
	field, _ := v.Schema().FindFieldByName(column)
	schema, err := v.Shape().Stored(field.ID)
	check(l.t, err)
	d := s.table.newDraft(v)
	defer d.Close(ctx)
	for _, f := range in.Files {
		found := false
		check(l.t, s.table.files.ReadRows(ctx, v, f, schema, func(row *parquet.StoredRow) error {
			if value, _ := row.Plain(0); string(value) == text {
				f.Delete(row.Position)
				found = true
			}
			return nil
		}))
		if found {
			e, err := d.WriteDeletes(ctx, v, f)
			check(l.t, err)
			d.Edits = append(d.Edits, e)
		}
	}
	return s.table.commit(ctx, v, d, func(v *state.View) (state.Change, error) {
		return state.Change{Owner: v.Owner, Lane: lane, Mark: v.Marks[lane]}, nil
	})
}

// summarySays takes entries such as "operation=replace".
func (l *lake) summarySays(want string) {
	l.t.Helper()
	summary := l.metadata().Main().Summary
	for entry := range strings.FieldsSeq(want) {
		if key, value, _ := strings.Cut(entry, "="); summary[key] != value {
			l.t.Fatalf("the summary lacks %s: %v", entry, summary)
		}
	}
}

func deleteFileReplacesTheLast(t *testing.T, l *lake) {
	s, other := l.open(at(0, 1)), l.open(at(1, 1))
	l.deliver(s, 1, "a", "b", "c", "d")
	check(t, l.deleteRows(s, "value", "c"))
	once(s, "commit", func() error { l.deliver(other, 1, "e"); return nil })
	check(t, l.deleteRows(s, "value", "a"))
	l.has("value", "b", "d", "e")
	l.summarySays("operation=overwrite total-records=5 total-delete-files=1 total-position-deletes=2 removed-delete-files=1")
	removes := func(m iceberg.ManifestFile) bool { return m.DeletedDataFiles() == 1 }
	if !slices.ContainsFunc(l.read().Manifests, removes) {
		t.Error("no manifest has the deleted entry")
	}

	once(s, "commit", func() error { return l.deleteRows(other, "value", "d") })
	if err := l.deleteRows(s, "value", "b"); !errors.Is(err, draft.ErrStale) {
		t.Errorf("got %v, want %v", err, draft.ErrStale)
	}
	l.has("value", "b", "e")
	l.hasNoOrphans()
}

func TestManifestsOfDeletesStayFew(t *testing.T) {
	t.Parallel()
	l := newLake(t, "")
	s := l.open(at(0, 1))
	const files = draft.MergeCount + 3
	for i := range files {
		l.deliver(s, uint64(i+1), "stays", fmt.Sprint("a", i), fmt.Sprint("b", i))
		check(t, l.deleteRows(s, "value", fmt.Sprint("a", i)))
		check(t, l.deleteRows(s, "value", fmt.Sprint("b", i)))
	}
	l.has("value", slices.Repeat([]string{"stays"}, files)...)
	manifests := l.read().Manifests
	if len(manifests) >= draft.MergeCount {
		t.Errorf("%d manifests", len(manifests))
	}
	for _, m := range manifests {
		plain := m.ManifestContent() == iceberg.ManifestContentData && m.DeletedDataFiles() == 0
		if !plain && strings.HasPrefix(path.Base(m.FilePath()), draft.ManifestPrefix) {
			t.Errorf("version 0.4 would merge %s", m.FilePath())
		}
	}
}
