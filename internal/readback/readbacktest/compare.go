package readbacktest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// Finds compares a destination with batches of one partition. want is "equal", a list such as
// "100 absent, 101 changed, 102 extra", or "!" and words of the reason why it is not checkable.
// It also applies [FindsByKey] to a destination that can be read.
func Finds(t testing.TB, sink readback.Source, want string, batches ...record.Batch) (traits readback.Traits) {
	t.Helper()
	var got string
	r, err := sink.ReadBack(t.Context())
	if err == nil {
		got, err = compare(t, r, batches)
		traits = r.Traits()
		r.Close()
	}
	if err == nil && readback.AbilitiesOf(r).FindKeyed != nil {
		FindsByKey(t, sink, batches...)
	}
	if words, fails := strings.CutPrefix(want, "!"); fails && err != nil && strings.Contains(err.Error(), words) {
		return traits
	}
	if err != nil || got != want {
		t.Errorf("the audit gives %q and the error %v, want %q", got, err, want)
	}
	return traits
}

// FromKafka returns a batch whose records have no places in a log.
func FromKafka(b record.Batch) record.Batch {
	b.LogID = ""
	return b
}

// digests has those of each offset's rows.
type digests map[int64][]uint64

// offsetOf finds the record of a row that does not name one, or returns -1. The records' rows must differ.
func (d digests) offsetOf(digest uint64) int64 {
	for offset, rows := range d {
		if slices.Contains(rows, digest) {
			return offset
		}
	}
	return -1
}

func compare(t testing.TB, r readback.Reader, batches []record.Batch) (string, error) {
	read := readByOffset
	abilities := readback.AbilitiesOf(r)
	if abilities.Keyed != nil {
		read = readByKey
	}
	wanted, found, err := read(t, r, batches)
	var m readback.Mismatch
	var differences []string
	for _, offset := range slices.Sorted(maps.Keys(wanted)) {
		slices.Sort(wanted[offset])
		slices.Sort(found[offset])
		switch {
		case len(found[offset]) < len(wanted[offset]):
			differences = append(differences, fmt.Sprint(offset, " absent"))
			m.Absent++
		case len(found[offset]) > len(wanted[offset]):
			differences = append(differences, fmt.Sprint(offset, " extra"))
			m.Extra++
		case !slices.Equal(found[offset], wanted[offset]):
			differences = append(differences, fmt.Sprint(offset, " changed"))
		}
	}
	if abilities.Explain != nil && err == nil && m != (readback.Mismatch{}) {
		if cause, err := abilities.Explain(t.Context(), m); cause != "" || err != nil {
			return "", cmp.Or(err, errors.New(cause))
		}
	}
	return cmp.Or(strings.Join(differences, ", "), "equal"), err
}

func readByOffset(t testing.TB, r readback.Reader, batches []record.Batch) (wanted, found digests, err error) {
	wanted, found = digests{}, digests{}
	var e readback.Outcome
	evaluator, spans := readback.EvaluatorOf(r), map[readback.Stream]readback.Span{}
	for _, b := range batches {
		err := b.Read(t.Context(), func(rec *record.Record) error {
			err := evaluator.Try(t.Context(), rec, &e)
			spans[e.Stream] = readback.Span{}
			wanted[rec.Offset] = slices.Clone(e.Digests)
			return err
		})
		if err != nil {
			return nil, nil, err
		}
	}
	offsets := slices.Collect(maps.Keys(wanted))
	if r.Traits().Anonymous {
		wanted[-1] = nil
	}
	for stream := range spans {
		spans[stream] = readback.Span{First: slices.Min(offsets), Last: slices.Max(offsets)}
	}
	err = r.Scan(t.Context(), readback.Scope{Spans: spans, Has: func(record.BatchID) bool { return true }}, func(row readback.Row) error {
		if r.Traits().Anonymous {
			row.Stream, row.Offset = e.Stream, wanted.offsetOf(row.Digest)
		}
		if _, isWanted := spans[row.Stream]; isWanted {
			found[row.Offset] = append(found[row.Offset], row.Digest)
		}
		return nil
	})
	return wanted, found, err
}

// readByKey gives a key the offset of its last record with an effect. A row that has a batch and no
// record has the offset -1.
func readByKey(t testing.TB, reader readback.Reader, batches []record.Batch) (wanted, found digests, err error) {
	r := readback.AbilitiesOf(reader).Keyed
	wanted, found = digests{-1: nil}, digests{}
	offsets := map[readback.Key]int64{}
	rows := map[readback.Key]readback.KeyedRow{}
	err = eachWrite(t.Context(), r, batches, func(rec *record.Record, c *readback.Write) {
		row, exists := rows[c.Key]
		if c.Version != "" && c.Version < row.Version {
			return
		}
		if earlier, ok := offsets[c.Key]; ok {
			delete(wanted, earlier)
		}
		offsets[c.Key] = rec.Offset
		wanted[rec.Offset] = nil
		if c.Is(readback.Deletes) || (c.Is(readback.SoftDeletes) && !exists) {
			delete(rows, c.Key)
			return
		}
		rows[c.Key] = applied(row, c)
		wanted[rec.Offset] = []uint64{digestOf(rows[c.Key])}
	})
	if err != nil {
		return nil, nil, err
	}
	err = r.ScanKeyed(t.Context(), func(row *readback.KeyedRow) error {
		if offset, ok := offsets[row.Key]; ok {
			found[offset] = append(found[offset], digestOf(*row))
		} else if slices.ContainsFunc(batches, func(b record.Batch) bool { return b.ID == row.Batch }) {
			found[-1] = append(found[-1], row.Cells[0])
		}
		return nil
	})
	return wanted, found, err
}

// maxRewinds is how often a test may have rewound its sink. A reader must accept fewer.
const maxRewinds = 2

// eachWrite evaluates the records of the batches at their places in the log.
func eachWrite(ctx context.Context, r readback.KeyedReader, batches []record.Batch, each func(*record.Record, *readback.Write)) error {
	for _, b := range batches {
		at := readback.Place{LogID: b.LogID, Lane: b.ID.Lane, Slot: record.Slot{Seq: b.ID.Seq, CutAt: b.CutAt}, Rewinds: maxRewinds}
		err := b.Read(ctx, func(rec *record.Record) error {
			if b.LogID == "" {
				at = readback.Place{}
			}
			var outcome readback.Outcome
			r.SetPlace(at)
			err := r.Try(ctx, rec, &outcome)
			at.Index++
			for i := range outcome.Writes {
				each(rec, &outcome.Writes[i])
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// applied returns a row after a change. The row is zero if its key has none.
func applied(row readback.KeyedRow, c *readback.Write) readback.KeyedRow {
	isNew := row.Cells == nil
	if isNew {
		row.Cells = make([]uint64, len(c.Cells))
	}
	for i, cell := range c.Cells {
		if isNew || !cell.Keeps {
			row.Cells[i] = cell.Digest
		}
	}
	row.Version = cmp.Or(c.Version, row.Version)
	row.Members = append(row.Members, c.Members...)
	return row
}

// digestOf covers the cells, and the last member of each name.
func digestOf(row readback.KeyedRow) (sum uint64) {
	for _, cell := range row.Cells {
		sum = 31*sum + cell
	}
	last := map[uint64]uint64{}
	for _, m := range row.Members {
		last[m.Name] = m.Digest
	}
	for name, digest := range last {
		sum += (name | 1) * digest
	}
	return sum
}
