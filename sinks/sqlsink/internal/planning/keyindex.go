package planning

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// keyIndexPrefix starts the name of a unique index that was created for the key of the change events.
const keyIndexPrefix = "forebay_key_"

// ErrNoKeyIndex is [ErrUndefined] for a table that needs a unique index on the key of its change events.
var ErrNoKeyIndex error = noKeyIndexError{}

type noKeyIndexError struct{}

func (noKeyIndexError) Error() string {
	return "the table has neither a primary key nor a unique index that the sink can use"
}

func (noKeyIndexError) Unwrap() error { return ErrUndefined }

// keylessError is [ErrKeyless] with the reason why an existing table cannot use the key of its events.
type keylessError struct{ error }

func (keylessError) Unwrap() error { return ErrKeyless }

var errNoEventKey = errors.New("the table has no primary key, and the event has no key either: " +
	"set message.key.columns in the connector, or set key to the columns of a unique index")

// usesKeyIndex reports whether a unique index on the key of the change events stands in for the table's
// primary key.
func usesKeyIndex(l *sqlmodel.Layout, t *sqlmodel.Table) bool {
	followsEvents := l.HasChanges && len(l.Target.Key) == 0 && !l.Target.IgnoreEventKey
	if !followsEvents || t.Stored == nil || t.Mode != sqlmodel.Upsert {
		return false
	}
	return !slices.ContainsFunc(t.Stored.Unique, func(x sqlmodel.Index) bool { return x.Primary })
}

// findKeyIndex returns the position of the unique index that is probably on the key of the events, or -1.
// It depends only on the table's definition, so a delivery, an audit and a rewind all find the same key. A
// wrong choice writes no row, because the filler refuses each event with another key.
func findKeyIndex(t *sqlmodel.Table) int {
	isUsable := func(x sqlmodel.Index) bool {
		return x.Whole && !slices.ContainsFunc(x.Columns, func(name string) bool {
			i := slices.IndexFunc(t.Columns, func(c sqlmodel.Column) bool { return c.Name == name })
			return i < 0 || !mayStoreKeyField(&t.Columns[i])
		})
	}
	// Debezium takes a key only from an index whose columns are NOT NULL, unless it is told otherwise.
	forbidsNull := func(x sqlmodel.Index) bool {
		return !slices.ContainsFunc(x.Columns, func(name string) bool { return sqlmodel.FindStored(t.Stored, name).Nullable })
	}
	for _, isPreferred := range []func(sqlmodel.Index) bool{isNamedForKey, forbidsNull, isUsable} {
		if at := slices.IndexFunc(t.Stored.Unique, func(x sqlmodel.Index) bool { return isUsable(x) && isPreferred(x) }); at >= 0 {
			return at
		}
	}
	return -1
}

// IsKeyIndex reports whether an index with this name was created for the key of the change events.
func IsKeyIndex(name string) bool { return strings.HasPrefix(name, keyIndexPrefix) }

func isNamedForKey(x sqlmodel.Index) bool { return IsKeyIndex(x.Name) }

// mayStoreKeyField reports whether a stored column receives a field unchanged, and has no other role.
func mayStoreKeyField(c *sqlmodel.Column) bool {
	hasRole := c.Version || c.MarksDeleted || sqlmodel.IsRest(c) || byname.IsOrigin(c.Name)
	return !hasRole && sqlmodel.StoredOf(c) != nil && sqlmodel.BindingOf(c).Expression == ""
}

// keyIndexName is unique among all tables, as most databases require.
func keyIndexName(t *sqlmodel.Table) string {
	return keyIndexPrefix + sqlmodel.Digest(t.Stored.Name)[:16]
}

// eventKeyOf returns the index that the key of a row's event needs. b must have just placed the row.
func eventKeyOf(t *sqlmodel.Table, b *tabular.Binder, row *sinks.Row) (*sqlmodel.Index, error) {
	x := &sqlmodel.Index{Name: keyIndexName(t)}
	for _, fields := range [...][]typed.Field{row.Taken, row.Fields} {
		for i := range fields {
			field := &fields[i]
			if !field.Key {
				continue
			}
			column := slices.Index(b.Sources, field)
			if column < 0 || !mayStoreKeyField(&t.Columns[column]) {
				return nil, fmt.Errorf("the table has no primary key, and no column that stores key field %s unchanged: "+
					"add that column, or set key to the columns of a unique index", record.Private(fmt.Sprintf("%.64q", field.Name)))
			}
			x.Columns = append(x.Columns, t.Columns[column].Name)
		}
	}
	if x.Columns == nil {
		return nil, errNoEventKey
	}
	return x, nil
}

func keyIndexSQL(l *sqlmodel.Layout, t *sqlmodel.Table, x *sqlmodel.Index) string {
	d := l.Dialect
	return "CREATE UNIQUE INDEX " + d.Quote(x.Name) + " ON " + d.Qualify(t.Name) + " (" + x.List(d.Quote) + ")"
}

// keyIndexAdvice tells an operator how to make the table use the key that x has.
func keyIndexAdvice(l *sqlmodel.Layout, t *sqlmodel.Table, x *sqlmodel.Index) string {
	advice := "run " + keyIndexSQL(l, t, x)
	if at := slices.IndexFunc(t.Stored.Unique, isNamedForKey); at >= 0 {
		return fmt.Sprintf("if the source's key has changed, drop index %q, and %s", t.Stored.Unique[at].Name, advice)
	}
	if !l.Target.AddColumns {
		return "set addColumns = true, or " + advice
	}
	return advice
}

// mayAddKeyIndex reports whether the sink may create a key index. It never replaces one.
func mayAddKeyIndex(l *sqlmodel.Layout, t *sqlmodel.Table) bool {
	return l.Target.AddColumns && !slices.ContainsFunc(t.Stored.Unique, isNamedForKey)
}

// refuseOtherKey returns the reason to refuse an event whose key is not that of the table's key index.
func (f *Filler) refuseOtherKey(row *sinks.Row) error {
	l, t := f.layout, f.table
	x, err := eventKeyOf(t, f.binder, row)
	if err != nil {
		return err
	}
	if mayAddKeyIndex(l, t) {
		f.want(Want{Subject: x.Name})
	}
	const reason = "the event has another key than the table"
	advice := keyIndexAdvice(l, t, x)
	f.note(Refusal(notice.TableMismatch, "", reason, advice))
	return fmt.Errorf("%s: %s", reason, advice)
}

// NoteKey examines the key of a row's event, unless the survey already knows a key or needs none.
func (s *Survey) NoteKey(row *sinks.Row) {
	if s.eventKey != nil || !usesKeyIndex(s.layout, s.table) {
		return
	}
	if len(row.Cells) == len(s.layout.Columns) && s.binder.Place(s.values, row) == nil {
		s.eventKey, s.eventKeyErr = eventKeyOf(s.table, s.binder, row)
	}
}

// keyChange returns the change that gives the table a unique index on the key of the rows that NoteKey
// has examined, or nil if the table needs none. The error is an [ErrKeyless], and means that the table
// cannot accept any row.
func (s *Survey) keyChange() (*Change, error) {
	l, t, x := s.layout, s.table, s.eventKey
	if !usesKeyIndex(l, t) {
		return nil, nil
	}
	hasKey := len(sqlmodel.KeyNames(t)) > 0
	switch {
	case x != nil && slices.Equal(slices.Sorted(slices.Values(x.Columns)), slices.Sorted(slices.Values(sqlmodel.KeyNames(t)))):
		return nil, nil
	case x != nil && mayAddKeyIndex(l, t):
		// The column stands for the index wherever a change is identified.
		named := &sqlmodel.Column{Name: x.Name, Key: true, Type: typed.Type{SQL: x.List(l.Dialect.Quote)}}
		return &Change{Alteration: sqlmodel.Alteration{Table: t, Column: named}, Index: x, IndexSQL: keyIndexSQL(l, t, x)}, nil
	case hasKey:
		return nil, nil // the filler refuses the events that have another key
	case x != nil:
		return nil, keylessError{fmt.Errorf("no unique index has the event's key: %s", keyIndexAdvice(l, t, x))}
	case s.eventKeyErr != nil:
		return nil, keylessError{s.eventKeyErr}
	}
	return nil, keylessError{errNoEventKey}
}
