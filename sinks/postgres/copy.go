package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"io"

	"forebay/sinks/sqlsink"
)

const (
	// truncateAbove is the size in bytes above which a stage is truncated, not deleted from.
	// Deleted rows stay until the transaction ends, and each later statement reads past them.
	truncateAbove = 256 << 10
	// pieceBytes is how much is encoded at a time. It is the size of the driver's buffer.
	pieceBytes = 64 << 10
)

// Write sends all rows by one COPY, in one round trip. Careful puts a savepoint around it.
func (c *conn) Write(ctx context.Context, t *sqlsink.Table, rows []*sqlsink.Row, careful bool) (int, error) {
	s := t.Prepared.(*statements)
	sql := s.write
	if careful {
		sql = "SAVEPOINT forebay; " + sql + "; RELEASE forebay"
	}
	switch filled, made := c.staged[s.stage]; {
	case s.stage == "":
	case !made:
		sql = s.makeStage + "; " + sql
	case filled > truncateAbove:
		sql, c.staged[s.stage] = "TRUNCATE "+s.stage+"; "+sql, 0
	default:
		sql = "DELETE FROM " + s.stage + "; " + sql
	}
	from := &encoder{columns: t.Columns, rows: rows, staged: s.stage != "", buffer: append(c.buffer[:0], copyHeader...)}
	c.buffer = nil // after a broken connection the driver may still read it
	_, err := c.pg.CopyFrom(ctx, from, sql)
	if err = classify(ctx, err, true); err != nil && !sqlsink.BadRow.Is(err) {
		return len(rows), err
	}
	if stateOf(err) == stateDuplicate && !t.Entangled() {
		return len(rows), errors.New("a unique index refuses a value that the table itself gives, and the batch is tried again: " +
			"if a sequence is behind the table's ids, move it on with setval")
	}
	if c.staged[s.stage] += from.sent; cap(from.buffer) <= 4*pieceBytes {
		c.buffer = from.buffer
	}
	if err != nil && careful {
		if _, err := c.run(ctx, "ROLLBACK TO forebay; RELEASE forebay"); err != nil {
			return len(rows), err
		}
	}
	return len(rows), err
}

// copyHeader begins the binary format of COPY: a signature, no flags and no extension.
const copyHeader = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00"

// encoder reads rows in the binary format of COPY. It encodes while the server works.
type encoder struct {
	columns []sqlsink.Column
	rows    []*sqlsink.Row
	staged  bool

	// buffer is unread from at on. next is the first row that is not in it yet.
	buffer         []byte
	at, next, sent int
	ended          bool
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
	e.at, e.sent = e.at+n, e.sent+n
	return n, nil
}

func (e *encoder) appendRow(b []byte, row *sqlsink.Row) []byte {
	fields := len(row.Values)
	if e.staged {
		fields += 2
	}
	b = binary.BigEndian.AppendUint16(b, uint16(fields))
	for i := range row.Values {
		v := &row.Values[i]
		if v.Class == sqlsink.Null {
			b = append(b, 0xff, 0xff, 0xff, 0xff)
			continue
		}
		at := len(b)
		b = appendValue(append(b, 0, 0, 0, 0), e.columns[i].Base, v)
		binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	}
	if e.staged {
		b = append(binary.BigEndian.AppendUint32(append(b, 0, 0, 0, 4), uint32(e.next)), 0, 0, 0, 1, 0)
		if row.Delete {
			b[len(b)-1] = 1
		}
	}
	return b
}
