package audit

import (
	"cmp"
	"context"

	"forebay/internal/record"
)

// group sums up the items of one offset of one stream.
type group struct {
	stream uint32
	offset int64
	count  [roles]int64
	// matched counts the pairs of a wanted and a found item with equal digests.
	matched int64
	// strange counts the found items whose digest no wanted one has.
	strange int64
	// first and last bound the batches of the items that have one.
	first, last record.BatchID
	timestamp   int64
	// hashed and stored are empty outside a search. They have the wanted items, and the digests of those
	// that match a row.
	hashed []item
	stored []uint64
}

// waived counts the rows that may be missing on purpose.
func (g *group) waived() int64 { return g.count[deleted] + g.count[expired] }

func (g *group) isEmpty() bool { return g.count == [roles]int64{} }

// records counts the records that the source has supplied.
func (g *group) records() int64 {
	return g.count[wanted] - g.count[further] + g.count[filtered] + g.count[refused]
}

// spare returns the rows that deliveries outside the audit have written, of so many in all.
func (g *group) spare(deliveries int64) int64 {
	rowsEach := max(1, g.count[wanted]/max(1, g.count[wanted]-g.count[further]))
	return max(0, deliveries-g.records()) * rowsEach
}

// atSink says how the rows of an offset with records differ, or returns "". spare is the number of rows
// that deliveries outside the audit may have written.
func (g *group) atSink(spare int64) Kind {
	switch {
	case g.count[found] < g.count[wanted]:
		return Absent
	case g.matched < g.count[wanted]:
		return Changed
	case g.count[found] <= g.count[wanted]+spare:
		return ""
	case g.count[wanted] > 0:
		return Repeated
	case g.count[filtered] > 0:
		return Filtered
	}
	return Refused
}

// groups drains a sorter that sorts by offset. It ignores the items that keep rejects.
func groups(ctx context.Context, s *sorter, keep func(item) bool, each func(*group)) error {
	var (
		g      group
		digest uint64
		same   [roles]int64 // the items with this digest
	)
	err := s.Drain(ctx, func(it item) error {
		if !keep(it) {
			return nil
		}
		if !g.isEmpty() && (it.stream != g.stream || it.offset != g.offset) {
			each(&g)
			g, same = group{}, [roles]int64{}
		}
		if it.digest != digest {
			digest, same = it.digest, [roles]int64{}
		}
		before := min(same[found], same[wanted])
		g.strange -= strangeIn(same)
		same[it.role]++
		g.strange += strangeIn(same)
		g.count[it.role]++
		if it.role == wanted && it.rest != "" {
			g.hashed = append(g.hashed, it)
		}
		if min(same[found], same[wanted]) > before && len(g.hashed) > 0 {
			g.stored = append(g.stored, digest)
		}
		g.timestamp = max(g.timestamp, it.timestamp)
		g.stream, g.offset, g.matched = it.stream, it.offset, g.matched+min(same[found], same[wanted])-before
		if it.seq > 0 {
			g.first = record.BatchID{Lane: it.lane, Seq: min(cmp.Or(g.first.Seq, it.seq), it.seq)}
			g.last = record.BatchID{Lane: it.lane, Seq: max(g.last.Seq, it.seq)}
		}
		return nil
	})
	if err == nil && !g.isEmpty() {
		each(&g)
	}
	return err
}

// strangeIn takes the counts of one digest.
func strangeIn(same [roles]int64) int64 {
	if same[wanted]+same[deleted]+same[expired] > 0 {
		return 0
	}
	return same[found]
}

// locate gives offsets to rows that have none. It drains a sorter that sorts by content, and pairs
// each row with a record of its batch that has its digest. unknown gets the rows without one.
func locate(ctx context.Context, s *sorter, add func(item) error, unknown func(record.BatchID, int64)) error {
	var last item
	var rows int64 // the unpaired rows with the content of last
	pair := func(n int64) (err error) {
		row := last
		for row.role = found; n > 0 && err == nil; n, rows = n-1, rows-1 {
			err = add(row)
		}
		return err
	}
	flush := func() error {
		if last.role == found && rows > 0 {
			unknown(last.batch(), rows)
			rows = 0
		}
		return pair(rows)
	}
	err := s.Drain(ctx, func(it item) error {
		if it.batch() != last.batch() || it.digest != last.digest {
			if err := flush(); err != nil {
				return err
			}
		}
		last = it
		if it.role == found { // rows sort before records
			rows++
			return nil
		}
		return cmp.Or(add(it), pair(min(rows, 1)))
	})
	return cmp.Or(err, flush())
}
