package upserts

import (
	"cmp"
	"context"

	"forebay/gateway/internal/delivery/aging"
	"forebay/internal/base/extsort"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// A row expires with the last record that has set its time. A plan therefore omits either all writes
// of a key or none, because some of them would restore an outdated or incomplete row. It omits none if
// the row still exists, because that row may need the repair.

// AddWithAge is [Planner.Add] for a sink whose records may expire. The clock may be nil.
func (p *Planner) AddWithAge(ctx context.Context, clock *aging.Clock, rec *record.Record, writes []readback.Write, at Place, role Role) error {
	if err := p.Add(writes, at, role); err != nil || clock == nil {
		return err
	}
	age, err := clock.AgeOf(ctx, rec)
	if err != nil {
		return err
	}
	if p.aged == nil {
		p.aged = newSorter(p.dir, func(a, b item) int {
			if a.Key.Digest == b.Key.Digest && (a.isStored() || b.isStored()) {
				return cmp.Compare(b.role, a.role) // a row precedes the writes of its key
			}
			return cmp.Or(cmp.Compare(a.Key.Digest, b.Key.Digest), cmp.Compare(a.Exact, b.Exact), a.compare(b.Place))
		})
	}
	for i, w := range writes {
		if w.Is(readback.Truncates) {
			continue
		}
		at.Row = uint32(i)
		if err := p.aged.Add(item{Write: w, Place: at, role: role, age: age, rows: uint32(len(writes))}); err != nil {
			return err
		}
	}
	return nil
}

// AddStored follows the last record, and notes which rows the table still has.
func (p *Planner) AddStored(ctx context.Context, table readback.Trial) error {
	if p.aged == nil {
		return nil
	}
	return table.ScanStored(ctx, func(row *readback.KeyedRow, _ []readback.UniqueValue) error {
		return p.aged.Add(item{Write: readback.Write{Key: row.Key}, role: stored})
	})
}

// rowAge follows the age of one key's row.
type rowAge struct {
	exists, isExpired bool
	version           readback.Version
}

func (r *rowAge) add(it item) {
	isHeldBack := it.Version != "" && it.Version < r.version && !it.Is(readback.Unordered)
	mayBeRefused := it.role != Repeated && it.age == aging.Expired
	switch {
	case isHeldBack, r.exists && (mayBeRefused || it.Is(readback.Yields)):
		return
	case it.Is(readback.Deletes):
		*r = rowAge{}
		return
	case it.age != aging.Unstated || it.Is(readback.Whole):
		r.isExpired = it.age == aging.Expired
	}
	r.exists = true
	r.version = cmp.Or(it.Version, r.version)
}

// addExpired adds a verdict for each write of a key whose row has expired. It reads the writes twice,
// and keeps one bit for each key in between.
func (p *Planner) addExpired(ctx context.Context, verdicts *extsort.Sorter[item]) error {
	var expired []uint64
	var row rowAge
	err := p.eachAged(ctx, func(it item, key int, isFirst bool) error {
		if isFirst {
			row = rowAge{}
		}
		if key/64 == len(expired) {
			expired = append(expired, 0)
		}
		row.add(it)
		expired[key/64] &^= 1 << (key % 64)
		if row.isExpired {
			expired[key/64] |= 1 << (key % 64)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return p.eachAged(ctx, func(it item, key int, _ bool) error {
		if expired[key/64]&(1<<(key%64)) == 0 {
			return nil
		}
		return verdicts.Add(item{Place: it.Place, Write: readback.Write{Flags: readback.Whole}, age: aging.Expired, rows: it.rows})
	})
}

// eachAged passes on the writes of the keys without a stored row, and numbers those keys from 0.
func (p *Planner) eachAged(ctx context.Context, each func(it item, key int, isFirst bool) error) error {
	var previous, lastStored item
	key := -1
	return p.aged.Scan(ctx, func(it item) error {
		if it.isStored() {
			lastStored = it
		}
		if lastStored.isStored() && lastStored.Key.Digest == it.Key.Digest {
			return nil
		}
		isFirst := key < 0 || !it.hasKeyOf(previous)
		if isFirst {
			key++
		}
		previous = it
		return each(it, key, isFirst)
	})
}
