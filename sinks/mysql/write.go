package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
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

// Try has the server prepare the statement for one row.
func (c *conn) Try(ctx context.Context, t *sqlsink.Table) error {
	s, nulls := t.Prepared.(*statements), &sqlsink.Row{Values: make([]sqlsink.Value, len(t.Columns))}
	_, err := c.raw.ExecContext(ctx, "PREPARE forebay FROM ?", named([]any{s.insert + string(s.appendRow(nil, nulls)) + s.onConflict(nulls)}))
	if err = classify(ctx, err, true); sqlsink.BadRow.Is(err) { // the NULLs are dummy values
		return nil
	}
	return err
}

// Write sends one statement, which the server applies whole or not at all. It takes rows from the
// front, as long as they are alike.
func (c *conn) Write(ctx context.Context, t *sqlsink.Table, rows []*sqlsink.Row, _ bool) (n int, err error) {
	if err := c.setZone(ctx); err != nil {
		return 1, err
	}
	s, first := t.Prepared.(*statements), rows[0]
	s.offset = c.offset
	if first.Delete && s.flag >= 0 {
		return c.markDeleted(ctx, s, rows)
	}
	if s.lacksRequired(first) && unchangedIn(first) < 0 {
		if err := c.update(ctx, s, first, errNoStoredRow); !errors.Is(err, errNoStoredRow) {
			return 1, err
		}
		rows = rows[:1] // a trigger may fill the column
	}
	if i := unchangedIn(first); i >= 0 {
		return 1, c.update(ctx, s, first, sqlsink.NothingToKeep(t.Columns[i].Name))
	}
	if done, err := c.writeFolded(ctx, s, rows); done || err != nil {
		return len(rows), err
	}
	head, between, tail := "DELETE FROM "+s.name+" WHERE ", " OR ", ""
	switch {
	case !first.Delete:
		rows = s.planAssignments(rows)
		head, between, tail = s.insert, ",", s.onConflict(first)
	case detailOf(t.Stored).ordered: // one statement deletes in the order of an index
		rows = rows[:1]
	default:
		rows = rows[:min(len(rows), maxDeletes)]
	}
	room := min(statementBytes, c.maxPacket-packetReserve-len(tail))
	b := s.appendRow(append(c.buffer[:0], head...), first)
	for n = 1; n < len(rows) && s.alike(first, rows[n]); n++ {
		before := len(b)
		if b = s.appendRow(append(b, between...), rows[n]); len(b) > room {
			b = b[:before]
			break
		}
	}
	b = append(b, tail...)
	if cap(b) <= 2*statementBytes {
		c.buffer = b
	}
	_, err = c.send(ctx, b)
	if n > 1 && sqlsink.BadRow.Is(err) && slices.ContainsFunc(rows[:n], s.isPartial) {
		// Such a row may pass alone, and the caller does not divide the rows of one record.
		return c.Write(ctx, t, rows[:n/2], false)
	}
	if n == 1 && errors.Is(err, errOtherKey) {
		// The server may have stopped short of the key's index.
		names := make([]string, len(s.others))
		for i, x := range s.others {
			names[i] = quote(x.Name)
		}
		err = c.update(ctx, s, first, fmt.Errorf("%w: %s", errOtherKey, strings.Join(names, " or ")))
	} else if n == 1 && sqlsink.BadRow.Is(err) && s.isPartial(first) {
		// A constraint may have refused values that the stored row would not get.
		err = c.update(ctx, s, first, err)
	}
	if n == 1 && (errors.Is(err, errOtherKey) || numberOf(err) == errDuplicate) {
		err = cmp.Or(c.checkIDs(ctx, s, first), err)
	}
	return n, nameOverflow(t, err)
}

// AreKeysIndependent lets the sink regroup rows, so that a few statements replace one for each delete.
// Rows of different keys can affect each other through a trigger, a foreign key, another unique index or
// a counter.
func (c *conn) AreKeysIndependent(ctx context.Context, t *sqlsink.Table) (bool, error) {
	s := t.Prepared.(*statements)
	countsRows := detailOf(t.Stored).serial != "" && (s.serial < 0 || !t.Columns[s.serial].Key)
	if t.Stored.Triggers || len(s.others) > 0 || countsRows {
		return false, nil
	}
	if s.seesTriggers == nil {
		sees, err := seesTriggers(ctx, c, t.Stored)
		if err != nil {
			return false, err
		}
		s.seesTriggers = &sees
	}
	return *s.seesTriggers, nil
}

// unchangedIn returns the first column whose stored value a row keeps, or -1.
func unchangedIn(row *sqlsink.Row) int {
	for i := range row.Values {
		if row.Values[i].Class == typed.Unchanged && !row.Delete {
			return i
		}
	}
	return -1
}

// alike tells whether a row can go into the statement of first.
func (s *statements) alike(first, row *sqlsink.Row) bool {
	return row.Delete == first.Delete && unchangedIn(row) < 0 &&
		!slices.ContainsFunc(s.ids, func(i int) bool { return s.generates(row, i) != s.generates(first, i) })
}

// send runs a statement that carries rows, and returns how many it has changed.
func (c *conn) send(ctx context.Context, statement []byte) (int64, error) {
	if len(statement) > c.maxPacket-packetReserve { // the server would end the connection
		return 0, sqlsink.BadRow.Mark(fmt.Errorf("the row needs a statement of %d bytes, but the server's max_allowed_packet is %d: raise max_allowed_packet", len(statement), c.maxPacket))
	}
	result, err := execRows(ctx, c, statement)
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}

// update applies an upsert to the stored row of its key. Without one, missing refuses it.
func (c *conn) update(ctx context.Context, s *statements, row *sqlsink.Row, missing error) error {
	if s.Mode != sqlsink.Upsert {
		return sqlsink.BadRow.Mark(missing)
	}
	statement := s.updateSQL(row)
	if statement != nil {
		if changed, err := c.send(ctx, statement); err != nil || changed > 0 {
			return err
		}
	}
	found, err := c.Query(ctx, "SELECT 1 FROM "+s.name+" WHERE "+string(s.appendKey(nil, row))+" FOR UPDATE")
	switch {
	case err != nil:
	case len(found) == 0:
		err = sqlsink.BadRow.Mark(missing)
	case statement != nil: // another lane may have committed the row in between
		_, err = c.send(ctx, statement)
	}
	return err
}

// checkIDs fails if a row needs an id and the table has none left. MySQL then gives the last id
// again, which looks like a duplicate.
func (c *conn) checkIDs(ctx context.Context, s *statements, row *sqlsink.Row) error {
	at := slices.IndexFunc(s.Stored.Columns, func(c sqlsink.StoredColumn) bool { return c.Name == detailOf(s.Stored).serial })
	if at < 0 || (s.serial >= 0 && !s.generates(row, s.serial)) {
		return nil
	}
	serial := &s.Stored.Columns[at]
	spare := map[string]int{"tinyint": 56, "smallint": 48, "mediumint": 40, "int": 32}[serial.Base]
	if !strings.Contains(serial.SQL, "unsigned") {
		spare++
	}
	last, err := c.Query(ctx, fmt.Sprintf("SELECT 1 FROM %s WHERE %s = ~0 >> %d", s.name, quote(serial.Name), spare))
	if len(last) > 0 {
		return errors.New(adviceNoIDs)
	}
	return err
}
