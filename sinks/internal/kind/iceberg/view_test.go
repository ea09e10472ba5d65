package iceberg

import (
	"testing"

	"forebay/internal/readback"
	"forebay/sinks/sinktest"
)

// Kafka Connect's connector upserts with equality deletes, which Forebay cannot apply.
func TestTheViewerReadsNoFileUnderAnEqualityDelete(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s := l.open(at(0, 1))
	find := func() readback.Found {
		reader, err := l.sink().ReadBack(readback.ForViewing(t.Context()))
		check(t, err)
		defer reader.Close()
		viewer, rec := readback.AbilitiesOf(reader).Viewer, sinktest.Records(0, 1)[0]
		rec.Value = []byte(`{"id":1,"v":7}`)
		view, err := viewer.View(t.Context(), &rec)
		check(t, err)
		found, err := viewer.Find(t.Context(), view.Table, []*readback.RowView{&view.Rows[0]})
		check(t, err)
		if len(found.Rows) > 0 && found.Rows[0].Key != view.Rows[0].Key {
			t.Errorf("found %+v for %+v", found.Rows, view.Rows)
		}
		return found
	}
	l.send(s, `{"id":1,"v":1}`, `{"id":2,"v":1}`)
	l.send(s, `{"id":1,"v":2}`)
	if found := find(); len(found.Rows) != 1 || !found.IsExhaustive || !found.Lags {
		t.Errorf("found %+v, want the key's only row", found)
	}
	l.addEqualityDelete(*l.metadata().Spec(), nil)
	if found := find(); len(found.Rows) != 0 || found.IsExhaustive {
		t.Errorf("found %+v, want no row and no claim that it is missing", found)
	}
}
