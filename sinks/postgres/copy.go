package postgres

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// pieceBytes is how much is encoded at a time. It is the size of the driver's buffer.
const pieceBytes = 64 << 10

// checkSQL checks the deferred constraints of the rows so far.
const checkSQL = "SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS ALL DEFERRED"

// CheckDeferred implements [sqlsink.Deferrer].
func (c *conn) CheckDeferred(ctx context.Context) error {
	return classify(ctx, c.pg.Exec(ctx, checkSQL).Close(), true)
}

// Write sends rows by one COPY, in one round trip. Careful puts a savepoint around it.
func (c *conn) Write(ctx context.Context, t *sqlsink.Table, rows []*sqlsink.Row, careful bool) (int, error) {
	s, rows, n := nextCopy(t, rows)
	err := c.send(ctx, s, rows, careful)
	var e *serverError
	if errors.As(err, &e) && e.state == stateDuplicate && s.blamesTable(e.constraint) {
		return n, errors.New("a value that the table itself generates violates a unique index, so the batch will be retried: " +
			"if a sequence has fallen behind the IDs in the table, advance it with setval")
	}
	if err = c.recoverFrom(ctx, err, careful); stateOf(err) == stateOutOfRange {
		err = c.nameOverflow(ctx, s, rows, careful, err)
	}
	if careful && sqlsink.BadRow.Is(err) && !s.direct && truncationDue(rows) { // the rollback has left dead rows
		err = cmp.Or(c.Exec(ctx, "TRUNCATE "+c.statementsFor(s).stage), err)
	}
	return n, err
}

// nextCopy returns the shape and the rows of the COPY that applies the first n rows.
func nextCopy(t *sqlsink.Table, rows []*sqlsink.Row) (s *shape, sent []*sqlsink.Row, n int) {
	s, n = shapeOfAlike(t, rows)
	if s.ordered() {
		return s, s.thin(rows[:n]), n
	}
	return s, rows[:n], n
}

// recoverFrom returns to the savepoint of a careful statement that a row has failed.
func (c *conn) recoverFrom(ctx context.Context, err error, careful bool) error {
	if careful && sqlsink.BadRow.Is(err) {
		if _, err := c.run(ctx, "ROLLBACK TO forebay; RELEASE forebay"); err != nil {
			return err
		}
	}
	return err
}

func (c *conn) send(ctx context.Context, of *shape, rows []*sqlsink.Row, careful bool) error {
	s := c.statementsFor(of)
	sql := s.write
	if careful {
		sql = "SAVEPOINT forebay; " + sql + "; " + checkSQL + "; RELEASE forebay"
	}
	if s.stage != "" {
		// A rollback to the caller's savepoint may have removed the stage.
		sql = c.makeStageSQL(s) + "; " + sql + "; " + emptyStageSQL(s.stage, rows)
	}
	from := newEncoder(of, rows, c.buffer)
	c.buffer = nil // after a broken connection the driver may still read it
	_, err := c.pg.CopyFrom(ctx, from, sql)
	if err = classify(ctx, err, true); err != nil && !sqlsink.BadRow.Is(err) {
		return err
	}
	if cap(from.buffer) <= 4*pieceBytes {
		c.buffer = from.buffer
	}
	return err
}

// copyHeader begins the binary format of COPY: a signature, no flags and no extension.
const copyHeader = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00"

// encoder reads rows in the binary format of COPY. It encodes while the server works.
type encoder struct {
	columns []sqlsink.Column
	rows    []*sqlsink.Row
	shape   *shape

	// buffer is unread from at on. next is the first row that is not in it yet.
	buffer   []byte
	at, next int
	ended    bool
}

// newEncoder overwrites the buffer.
func newEncoder(s *shape, rows []*sqlsink.Row, buffer []byte) *encoder {
	return &encoder{shape: s, columns: s.t.Columns, rows: rows, buffer: append(buffer[:0], copyHeader...)}
}

func (e *encoder) Read(p []byte) (int, error) {
	if len(e.buffer)-e.at < len(p) && !e.ended {
		e.buffer, e.at = e.buffer[:copy(e.buffer, e.buffer[e.at:])], 0
		for ; e.next < len(e.rows) && len(e.buffer) < pieceBytes; e.next++ {
			e.buffer = e.appendRow(e.buffer, e.rows[e.next])
		}
		if e.ended = e.next == len(e.rows); e.ended {
			e.buffer = append(e.buffer, 0xff, 0xff)
		}
	}
	if e.at == len(e.buffer) {
		return 0, io.EOF
	}
	n := copy(p, e.buffer[e.at:])
	e.at += n
	return n, nil
}

func (e *encoder) appendRow(b []byte, row *sqlsink.Row) []byte {
	start, fields, marks := len(b), 0, false
	b = append(b, 0, 0)
	for i := range row.Values {
		v := &row.Values[i]
		if e.shape.direct && e.shape.uses[i].omitted {
			continue
		}
		fields++
		if v.IsNil() || v.Class == typed.Unchanged {
			marks = marks || v.Class != sqlsink.Null
			b = append(b, 0xff, 0xff, 0xff, 0xff)
			continue
		}
		at := len(b)
		b = appendValue(append(b, 0, 0, 0, 0), e.columns[i].Base, v)
		binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	}
	if !e.shape.direct {
		b, fields = e.appendStaged(b, row, marks), fields+3
	}
	binary.BigEndian.PutUint16(b[start:], uint16(fields))
	return b
}

// appendStaged appends the stage's columns n, gone and marks.
func (e *encoder) appendStaged(b []byte, row *sqlsink.Row, marks bool) []byte {
	b = append(binary.BigEndian.AppendUint32(append(b, 0, 0, 0, 4), uint32(e.next)), 0, 0, 0, 1, 0)
	if row.Delete {
		b[len(b)-1] = 1
	}
	if row.Delete || !marks {
		return append(b, 0xff, 0xff, 0xff, 0xff)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(row.Values)))
	for i := range row.Values {
		b = append(b, byte(row.Values[i].Class))
	}
	return b
}
