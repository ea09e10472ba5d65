package audit

import (
	"context"
	"errors"
	"testing"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// oneKeyTable is a destination in which every record sets the one cell of one key to 1.
type oneKeyTable struct {
	readback.KeyedReader
	rows []readback.KeyedRow
}

func (oneKeyTable) SetPlace(readback.Place) {}

func (oneKeyTable) Try(_ context.Context, _ *record.Record, into *readback.Outcome) error {
	into.Stream = readback.Stream{Topic: "t"}
	into.Writes = []readback.Write{{Key: readback.Key{Digest: 1}, Cells: []readback.Cell{{Digest: 1}}}}
	return nil
}

func (table oneKeyTable) ScanKeyed(_ context.Context, each func(*readback.KeyedRow) error) error {
	for i := range table.rows {
		if err := each(&table.rows[i]); err != nil {
			return err
		}
	}
	return nil
}

// stubbedLater is a source whose later records end with an error, or are none.
type stubbedLater struct {
	source
	err error
}

func (s stubbedLater) readLater(context.Context, func(given) error) error { return s.err }

// compareOneKey compares one record with the rows of a oneKeyTable.
func compareOneKey(t *testing.T, laterErr error, rows ...readback.KeyedRow) (*Check, error) {
	t.Helper()
	s := newSinkCheck(&audit{}, "s")
	s.built = new(sinkbuild.Sink)
	s.source = stubbedLater{&kafkaSource{sinkCheck: s}, laterErr}
	s.addShare(&share{end: never})
	k := newKeyComparison(s, oneKeyTable{rows: rows})
	defer k.close()
	must(t, k.expect(t.Context(), given{Record: &record.Record{}, share: s.shares[0]}))
	return s.Check, k.compare(t.Context())
}

func TestASimilarKeyDoesNotExcuseARepeatedOne(t *testing.T) {
	row := readback.KeyedRow{Key: readback.Key{Digest: 1}, Cells: []uint64{1}}
	similar := readback.KeyedRow{Key: readback.Key{Digest: 1, Spelling: 1}, Cells: []uint64{1}}
	check, err := compareOneKey(t, nil, row, row, similar)
	must(t, err)
	if !check.has(Repeated) {
		t.Errorf("two rows of one key give %+v", check)
	}
}

func TestOnlyAMismatchNeedsTheLaterRecords(t *testing.T) {
	unreadable := errors.New("the later records are gone")
	row := readback.KeyedRow{Key: readback.Key{Digest: 1}, Cells: []uint64{1}}
	if check, err := compareOneKey(t, unreadable, row); err != nil || check.Equal != 1 {
		t.Errorf("an equal row gives %+v and the error %v", check, err)
	}
	row.Cells = []uint64{2}
	if _, err := compareOneKey(t, unreadable, row); !errors.Is(err, unreadable) {
		t.Errorf("a row that a later record may have written gives the error %v", err)
	}
}
