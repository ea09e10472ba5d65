package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

const (
	// statementBytes bounds a statement of several rows.
	statementBytes = 2 << 20
	// maxDeletes bounds the keys of one DELETE. With more, the server may scan the table.
	maxDeletes = 500
	// packetReserve is the space in a packet that is reserved for everything except the statement.
	packetReserve = 64
)

// statements holds the text around the rows of one table.
type statements struct{ insert, onConflict, remove string }

// Prepare implements [sqlsink.Tx].
func (c *conn) Prepare(_ context.Context, t *sqlsink.Table) error {
	if err := checkIndexes(t); err != nil {
		return err
	}
	order, err := updateOrder(c.settings.Update)
	if err != nil {
		return err
	}
	columns := slices.Clone(t.Columns)
	slices.SortStableFunc(columns, func(a, b sqlsink.Column) int {
		return slices.Index(order, strings.ToLower(a.Name)) - slices.Index(order, strings.ToLower(b.Name))
	})
	names := sqlsink.List(t.Columns, func(_ int, c *sqlsink.Column) string { return quote(c.Name) })
	s := &statements{insert: "INSERT INTO " + quote(t.Name) + " (" + names + ") VALUES ", remove: "DELETE FROM " + quote(t.Name) + " WHERE "}
	if t.Prepared = s; t.Mode == sqlsink.Insert {
		return nil
	}
	sets := sqlsink.List(columns, func(_ int, c *sqlsink.Column) string {
		name := quote(c.Name)
		update, _ := translate(c.Update)
		switch {
		case c.MayBeUnset:
			return name + " = IF(" + name + " IS NULL, VALUES(" + name + "), (" + update + "))"
		case c.Update != "":
			return name + " = (" + update + ")"
		case t.Mode == sqlsink.Upsert && !c.Key:
			return name + " = VALUES(" + name + ")"
		}
		return ""
	})
	if first := quote(t.Columns[0].Name); sets == "" {
		sets = first + " = " + first
	}
	s.onConflict = " ON DUPLICATE KEY UPDATE " + sets
	return nil
}

// Try has the server prepare the statement for one row.
func (c *conn) Try(ctx context.Context, t *sqlsink.Table) error {
	s := t.Prepared.(*statements)
	nulls := sqlsink.List(t.Columns, func(int, *sqlsink.Column) string { return "NULL" })
	_, err := c.raw.ExecContext(ctx, "PREPARE forebay FROM ?", named([]any{s.insert + "(" + nulls + ")" + s.onConflict}))
	if err = classify(ctx, err, true); sqlsink.BadRow.Is(err) { // the NULLs are dummy values
		return nil
	}
	return err
}

// Write sends one statement, which the server applies whole or not at all. It takes rows from the
// front, and never mixes deletes with other rows.
func (c *conn) Write(ctx context.Context, t *sqlsink.Table, rows []*sqlsink.Row, _ bool) (n int, err error) {
	s, deletes := t.Prepared.(*statements), rows[0].Delete
	head, between, tail := s.insert, ",", s.onConflict
	if deletes {
		head, between, tail, rows = s.remove, " OR ", "", rows[:min(len(rows), maxDeletes)]
	}
	room := c.maxPacket - packetReserve - len(tail)
	b := append(c.buffer[:0], head...)
	for ; n < len(rows) && rows[n].Delete == deletes; n++ {
		before := len(b)
		if n > 0 {
			b = append(b, between...)
		}
		if b = appendRow(b, t, rows[n]); n > 0 && len(b) > min(room, statementBytes) {
			b = b[:before]
			break
		}
	}
	if len(b) > room { // the server would end the connection
		return 1, sqlsink.BadRow.Mark(fmt.Errorf("the row takes %d bytes in a statement, and the server's max_allowed_packet is %d: raise that", len(b), c.maxPacket))
	}
	if b = append(b, tail...); cap(b) <= 2*statementBytes {
		c.buffer = b
	}
	_, err = c.raw.ExecContext(ctx, string(b), nil)
	if err = classify(ctx, err, true); numberOf(err) == errDuplicate && onlySerialsConflict(t) {
		return n, errors.New(adviceNoIDs) // MySQL gives the last id again
	}
	return n, err
}

// appendRow appends (1,'a') for an insert, and (`k`=1 AND `l`='a') for a delete.
func appendRow(b []byte, t *sqlsink.Table, row *sqlsink.Row) []byte {
	b = append(b, '(')
	start := len(b)
	for i := range row.Values {
		c := &t.Columns[i]
		switch {
		case row.Delete && !c.Key:
			continue
		case row.Delete && len(b) > start:
			b = append(b, " AND "+quote(c.Name)+"="...)
		case row.Delete:
			b = append(b, quote(c.Name)+"="...)
		case i > 0:
			b = append(b, ',')
		}
		b = appendValue(b, c, &row.Values[i])
	}
	return append(b, ')')
}
