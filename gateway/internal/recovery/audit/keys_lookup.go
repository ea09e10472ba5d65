package audit

import (
	"cmp"
	"context"
	"strings"

	"forebay/internal/readback"
)

// lookupKeys is the usual number of keys that a destination is asked for at once.
const lookupKeys = 500

// keyLookup collects the keys of the compared records, and reads only their rows.
type keyLookup struct {
	findKeyed func(context.Context, readback.Locators, func(*readback.KeyedRow) error) error
	// locators has the number of a table as an item's stream, and a locator's key as its rest.
	locators *sorter
	tables   []string
	numbers  map[string]uint32
	// needsScan is true once a write has had no locator.
	needsScan bool
}

func newKeyLookup(reader readback.Abilities, scratch Scratch) *keyLookup {
	reader.UseLocators()
	byLocator := func(a, b item) int {
		return cmp.Or(cmp.Compare(a.stream, b.stream), cmp.Compare(a.digest, b.digest), strings.Compare(a.rest, b.rest))
	}
	return &keyLookup{findKeyed: reader.FindKeyed, locators: scratch.newSorter(byLocator), numbers: map[string]uint32{}}
}

func (l *keyLookup) add(w *readback.Write) error {
	l.needsScan = l.needsScan || w.Locator.Key == ""
	if l.needsScan {
		return nil
	}
	number, known := l.numbers[w.Locator.Table]
	if !known {
		number = uint32(len(l.tables))
		l.tables = append(l.tables, strings.Clone(w.Locator.Table))
		l.numbers[l.tables[number]] = number
	}
	return l.locators.Add(item{stream: number, digest: w.Key.Digest, rest: w.Locator.Key})
}

func (l *keyLookup) find(ctx context.Context, each func(*readback.KeyedRow) error) error {
	return l.findKeyed(ctx, func(ask func(table string, keys []string) error) error { return l.drain(ctx, ask) }, each)
}

// drain implements [readback.Locators].
func (l *keyLookup) drain(ctx context.Context, ask func(table string, keys []string) error) error {
	var keys []string
	var last item
	flush := func() error {
		group := keys
		keys = nil
		if len(group) == 0 {
			return nil
		}
		return ask(l.tables[last.stream], group)
	}
	err := l.locators.Drain(ctx, func(it item) error {
		if it.stream != last.stream || (len(keys) >= lookupKeys && it.digest != last.digest) {
			if err := flush(); err != nil {
				return err
			}
		}
		if it != last {
			keys = append(keys, it.rest)
		}
		last = it
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}
