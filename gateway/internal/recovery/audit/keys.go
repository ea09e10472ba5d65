package audit

import (
	"context"
	"math"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// keyCheck is the comparison for a destination that has one row for each key.
type keyCheck struct {
	*sinkCheck
	keyed   readback.KeyedReader
	streams []keyStream
	numbers map[partition]uint32
	// origins has the streams by the names that rows give them.
	origins map[readback.Stream]uint32
	// items sorts by key. outcomes has each key's last record, with the outcome as its digest.
	items, outcomes *sorter
	changes         readback.Outcome
	writer          restWriter
	// cuts has each lane's latest time of a cut. nth counts the changes.
	cuts []int64
	nth  uint64
	// older and unwritten count the keys that are left out, in whole or in part.
	older, unwritten int64
}

// keyStream is a partition, with the offsets that the sink got from it in the audited batches.
type keyStream struct {
	partition
	readback.Span
	firstBatch record.BatchID
	// shared is true if rows may have the same name for another partition.
	shared bool
}

func newKeyCheck(s *sinkCheck, keyed readback.KeyedReader) *keyCheck {
	return &keyCheck{
		sinkCheck: s, keyed: keyed, numbers: map[partition]uint32{}, origins: map[readback.Stream]uint32{},
		items: newSorter(byKey), outcomes: newSorter(byOffset), cuts: make([]int64, len(s.audit.views)),
	}
}

func (k *keyCheck) close() {
	k.items.Close()
	k.outcomes.Close()
}

func (k *keyCheck) try(ctx context.Context, g given) (role, error) {
	k.keyed.SetPlace(g.place)
	err := k.keyed.Try(ctx, g.Record, &k.changes)
	return roleOf(len(k.changes.Writes), k.changes.Refused != nil), err
}

func (k *keyCheck) expect(ctx context.Context, g given) error {
	fate, err := k.try(ctx, g)
	if err != nil {
		return err
	}
	if fate == refused {
		k.exempt.unmappable++
	}
	if !g.letter {
		k.noteOrigin(g)
	}
	return k.addChanges(g, false)
}

func (k *keyCheck) streamOf(g given) uint32 {
	p := partition{Topic: g.Topic, Number: g.Partition}
	number, known := k.numbers[p]
	if !known {
		p.Topic = strings.Clone(p.Topic)
		number = uint32(len(k.streams))
		k.numbers[p] = number
		k.streams = append(k.streams, keyStream{partition: p})
	}
	return number
}

// noteOrigin notes how the rows of an audited record name it.
func (k *keyCheck) noteOrigin(g given) {
	number := k.streamOf(g)
	st := &k.streams[number]
	if !k.batches[st.firstBatch] { // it has none yet, or retention has taken it
		st.firstBatch = g.batch
		st.Span = readback.Span{First: math.MaxInt64}
	}
	st.First = min(st.First, g.Offset)
	st.Last = max(st.Last, g.Offset)
	name := k.changes.Stream
	if other, known := k.origins[name]; !known {
		name.Receiver = strings.Clone(name.Receiver)
		name.Topic = strings.Clone(name.Topic)
		k.origins[name] = number
		st.shared = st.shared || (name.Topic == "" && len(k.topicsInLog()) > 1)
	} else if other != number {
		k.streams[other].shared = true
	}
}

// addChanges adds the result of try.
func (k *keyCheck) addChanges(g given, later bool) error {
	cutAt := &k.cuts[g.batch.Lane]
	*cutAt = max(*cutAt, g.place.CutAt) // a clock may have been set back
	c := change{batch: g.batch, stream: k.streamOf(g), offset: g.Offset, timestamp: g.Timestamp, letter: g.letter, later: later}
	for i := range k.changes.Writes {
		c.effect = effectOf(&k.changes.Writes[i])
		k.nth++
		if err := k.items.Add(c.item(&k.writer, *cutAt, k.nth)); err != nil {
			return err
		}
	}
	return nil
}

func (k *keyCheck) compare(ctx context.Context) error {
	if k.rewinding() { // keys go back and forth until it ends
		return errRewinding
	}
	if err := k.scan(ctx); err != nil {
		return err
	}
	k.traits = k.currentTraits()
	incomplete := k.addLater(ctx)
	if endsAudit(ctx, incomplete) {
		return incomplete
	}
	if err := k.judgeAll(ctx); err != nil {
		return err
	}
	if len(k.Differences) > 0 {
		return incomplete
	}
	return nil
}

func (k *keyCheck) scan(ctx context.Context) error {
	step := k.audit.counter("reading the rows of sink " + k.Sink)
	return k.keyed.ScanKeyed(ctx, func(row *readback.KeyedRow) error {
		step()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		stored := storedRow{name: nameOf(row), version: row.Version, cells: row.Cells, members: row.Members, batch: row.Batch}
		if row.Origin != nil {
			k.placeRow(&stored, row.Origin)
		}
		return k.items.Add(stored.item(&k.writer, row.Key))
	})
}

// placeRow finds out whether a row names an audited record.
func (k *keyCheck) placeRow(row *storedRow, origin *readback.Origin) {
	number, known := k.origins[origin.Stream]
	if !known {
		row.named = true
		return
	}
	st := &k.streams[number]
	row.named = !st.shared
	row.inRange = row.named && k.batches[st.firstBatch] && st.First <= origin.Offset && origin.Offset <= st.Last
	row.stream = number
	row.offset = origin.Offset
}

func nameOf(row *readback.KeyedRow) string {
	const maxName = 200
	if row.Name == nil {
		return ""
	}
	name := row.Name()
	if len(name) > maxName {
		return strings.ToValidUTF8(name[:maxName], "") + "…"
	}
	return name
}
