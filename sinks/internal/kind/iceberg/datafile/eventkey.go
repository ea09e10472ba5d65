package datafile

import (
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
)

// eventKey compares the key of each change event with the table's key. It is not safe for
// concurrent use.
type eventKey struct {
	*binding
	matcher *typed.Matcher
	// read lists the fields that the expressions of the key columns read. keyCells lists the cells
	// of the key columns that have no expression.
	read     []string
	keyCells []int
	// differed is true once an event with a different key has been accepted.
	differed bool
}

// newEventKey returns nil if the keys cannot be compared, or if ignoreEventKey is set.
func (b *binding) newEventKey() *eventKey {
	if !b.unwraps || b.IgnoreEventKey {
		return nil
	}
	e := &eventKey{binding: b, matcher: typed.NewMatcher(b.names)}
	e.matcher.SkipAmbiguous = true
	for _, i := range b.key {
		switch c := b.columns[i]; {
		case originOf(c.field.Name) != "", c.from.readsRecord:
			return nil
		case c.from.computed:
			e.read = append(e.read, c.from.Reads...)
		default:
			e.keyCells = append(e.keyCells, c.cell)
		}
	}
	return e
}

// check refuses an event whose key has more fields than the table's key. It must be called before
// the shaper places the row.
func (e *eventKey) check(row *sinks.Row) (refused error) {
	var further []byte
	hasKey, otherKey := false, false
	compare := func(f *typed.Field, fills bool) {
		fills = fills || (len(e.read) > 0 && slices.Contains(e.read, string(f.Name)))
		hasKey = hasKey || f.Key
		otherKey = otherKey || (fills && !f.Key)
		if f.Key && !fills {
			further = f.Name
		}
	}
	for cell := range row.Taken {
		compare(&row.Taken[cell], slices.Contains(e.keyCells, cell))
	}
	to, refused := e.matcher.Match(row.Fields)
	for i, name := range to {
		compare(&row.Fields[i], name >= 0 && e.columns[e.owners[name]].key)
	}
	if otherKey || further == nil { // both keys may be unique, so only the operator can decide
		if otherKey && hasKey && e.changes {
			e.differed = true
		}
		return refused
	}
	where := "key"
	if len(e.Key) == 0 {
		where = "the identifier fields, or set key"
	}
	return bykey.LongerKey(fmt.Sprintf("add %s to %s", sinks.Private(fmt.Sprintf("%.40q", further)), where))
}
