package upserts

import (
	"cmp"
	"context"
	"math"

	"forebay/internal/base/extsort"
	"forebay/internal/readback"
)

// uniqueCheck finds the stored rows that still hold a unique value when another key's last record
// needs it. In its items, Key.Digest is the value and Exact the key. Whole marks a key's last write.
type uniqueCheck struct {
	items *extsort.Sorter[item]
	// indexes follows the current key. overtaken is true if that has records after the range.
	indexes   []uniqueHistory
	overtaken bool
}

// uniqueHistory is what the range does to one key in one index.
type uniqueHistory struct {
	// first is the first write that the sink does not skip.
	first, last       item
	firstValue, value readback.UniqueValue
}

// never is the batch in which a row gives up a value that it keeps.
const never = math.MaxInt64

func newUniqueCheck(dir string) *uniqueCheck {
	rowsThenWrites := func(a, b item) int {
		return cmp.Or(cmp.Compare(a.Key.Digest, b.Key.Digest), cmp.Compare(b.role, a.role))
	}
	return &uniqueCheck{items: newSorter(dir, rowsThenWrites)}
}

func (u *uniqueCheck) index(i int) *uniqueHistory {
	for len(u.indexes) <= i {
		u.indexes = append(u.indexes, uniqueHistory{})
	}
	return &u.indexes[i]
}

func (u *uniqueCheck) addWrite(it item) {
	u.overtaken = u.overtaken || it.role == Later
	if it.role != Repeated && it.role != Untried {
		return
	}
	for i, value := range it.Unique {
		h := u.index(i)
		if value == readback.UniqueKept || (it.Version != "" && it.Version < h.last.Version) {
			continue
		}
		if h.value == readback.UniqueKept || it.role == Repeated {
			h.first = it
			h.firstValue = value
		}
		h.last = it
		h.value = value
	}
}

// addStored takes a stored row, after all writes of its key.
func (u *uniqueCheck) addStored(row item) error {
	for i, value := range row.Unique {
		h := u.index(i)
		row.Place = h.first.Place
		if h.firstValue == value {
			row.Place = h.last.Place
		}
		if h.value == readback.UniqueKept || h.value == value {
			row.Seq = never
		}
		if h.last.Version != "" && h.last.Version < row.Version { // the write will be held back
			*h = uniqueHistory{}
		}
		if err := u.add(row, value, 0); err != nil {
			return err
		}
	}
	return nil
}

func (u *uniqueCheck) endKey() error {
	for _, h := range u.indexes {
		if h.first.role == Repeated && h.first.Place != h.last.Place {
			if err := u.add(h.first, h.firstValue, 0); err != nil {
				return err
			}
		}
		if err := u.add(h.last, h.value, readback.Whole); err != nil {
			return err
		}
	}
	u.indexes = u.indexes[:0]
	u.overtaken = false
	return nil
}

func (u *uniqueCheck) add(it item, value readback.UniqueValue, flags readback.WriteFlags) error {
	if value <= readback.UniqueNull || u.overtaken {
		return nil
	}
	it.Write = readback.Write{Key: readback.Key{Digest: uint64(value)}, Exact: it.Key.Digest, Flags: flags}
	return u.items.Add(it)
}

func (u *uniqueCheck) conclude(ctx context.Context, found *Findings) error {
	var holder item
	var taken readback.Key
	return u.items.Drain(ctx, func(it item) error {
		if it.role == Repeated && it.Is(readback.Whole) {
			if it.Key == taken {
				found.Duplicates++
			}
			taken = it.Key
		}
		switch {
		case it.isStored():
			holder = it
		case it.Key != holder.Key || it.Exact == holder.Exact:
		case holder.Seq == never && it.role == Untried: // it was rightly refused
		case holder.Lane == it.Lane && holder.compare(it.Place) < 0:
		case holder.role == storedByRange:
			found.Blocking.Add(1, holder.note)
			holder = item{}
		default:
			found.BlockingOlder.Add(1, holder.note)
			holder = item{}
		}
		return nil
	})
}
