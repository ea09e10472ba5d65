package audit

import (
	"context"
	"fmt"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// directKeys compares Kafka with a destination that has one row for each key.
type directKeys struct {
	*directCheck
	keyed readback.KeyedReader
	// origins has the shares by the names that rows give them. It has nil for a name of several.
	origins map[readback.Stream]*share
	// items sorts by key, and findings by the offset of each key's last record.
	items, findings *sorter
	changes         readback.Outcome
	writer          restWriter
	// clocks has each partition's greatest timestamp so far. nth counts the changes.
	clocks map[*share]int64
	nth    uint64
	// past and compacted are the results of hasPast and mayBeCompacted.
	past, compacted bool
	// older and unwritten count the keys that are left out, in whole or in part.
	older, unwritten int64
}

func newDirectKeys(s *directCheck, keyed readback.KeyedReader) *directKeys {
	return &directKeys{
		directCheck: s, keyed: keyed, origins: map[readback.Stream]*share{}, clocks: map[*share]int64{},
		items: newSorter(byKey), findings: newSorter(byOffset),
	}
}

func (k *directKeys) close() {
	k.items.Close()
	k.findings.Close()
}

// expect also takes the records after the share's end.
func (k *directKeys) expect(ctx context.Context, sh *share, rec *record.Record) error {
	k.keyed.SetPlace(readback.Place{})
	if err := k.keyed.Try(ctx, rec, &k.changes); err != nil {
		return err
	}
	c := change{stream: sh.number, offset: rec.Offset, timestamp: rec.Timestamp, later: rec.Offset >= sh.end}
	if k.changes.Refused != nil && !c.later {
		k.leaveUnproved("", refusedDoubt())
	}
	if len(k.changes.Writes) == 0 {
		return nil
	}
	if other, known := k.origins[k.changes.Stream]; !known {
		k.origins[k.changes.Stream] = sh
	} else if other != sh {
		k.origins[k.changes.Stream] = nil
	}
	clock := max(k.clocks[sh], rec.Timestamp)
	k.clocks[sh] = clock
	for i := range k.changes.Writes {
		c.effect = effectOf(&k.changes.Writes[i])
		k.nth++
		if err := k.items.Add(c.item(&k.writer, clock, k.nth)); err != nil {
			return err
		}
	}
	return nil
}

func (k *directKeys) compare(ctx context.Context) error {
	if k.nth == 0 {
		return nil
	}
	if err := k.scan(ctx); err != nil {
		return err
	}
	// Whatever the sink has written during the scan is in Kafka by now.
	step := k.audit.counter("reading newer records for sink " + k.Sink)
	for _, sh := range k.shares {
		err := sh.readToEnd(ctx, max(sh.end, sh.first), func(rec *record.Record) error {
			step()
			return k.expect(ctx, sh, rec)
		})
		if err != nil {
			return fmt.Errorf("reading the records that came during the audit: %w", err)
		}
	}
	return k.judgeAll(ctx)
}

func (k *directKeys) scan(ctx context.Context) error {
	step := k.audit.counter("reading the rows of sink " + k.Sink)
	return k.keyed.ScanKeyed(ctx, func(row *readback.KeyedRow) error {
		step()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		stored := storedRow{name: nameOf(row), version: row.Version, cells: row.Cells, members: row.Members}
		if row.Origin != nil {
			k.placeRow(&stored, row.Origin)
		}
		return k.items.Add(stored.item(&k.writer, row.Key))
	})
}

// placeRow finds out whether a row names an offset that was read.
func (k *directKeys) placeRow(row *storedRow, origin *readback.Origin) {
	sh, known := k.origins[origin.Stream]
	row.named = !known && origin.Stream.Topic != ""
	if sh != nil {
		row.named = true
		row.inRange = origin.Offset >= sh.first
		row.stream = sh.number
		row.offset = origin.Offset
	}
}
