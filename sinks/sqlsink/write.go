package sqlsink

import (
	"context"
	"errors"

	"forebay/internal/record"
)

// flush starts to write the filled chunk, once the one before is written.
func (p *pass) flush(ctx context.Context) error {
	if err := p.wait(); err != nil || len(p.filling.rows) == 0 {
		return err
	}
	p.filling, p.writing = p.writing, p.filling
	c, conn, written := p.writing, p.session.conn, make(chan error, 1)
	search := search{careful: p.careful, aborts: p.traits.Aborts}
	p.written = written
	go func() {
		written <- conn.Step(ctx, "rows", func(ctx context.Context, tx Tx) error {
			for _, rows := range c.byTable() {
				if err := search.write(ctx, tx, rows); err != nil {
					return err
				}
			}
			return nil
		})
	}()
	return nil
}

// wait waits for the write that is under way, and collects its refusals in order.
func (p *pass) wait() error {
	if p.written == nil {
		return nil
	}
	err := <-p.written
	if p.written = nil; Misfit.Is(err) {
		return errNoLongerFits(err)
	} else if err != nil {
		return err
	}
	for i := range p.writing.rows {
		row := &p.writing.rows[i]
		if row.Refused == nil {
			p.rows++
			continue
		}
		p.badRows = p.badRows || BadRow.Is(row.Refused)
		rec := record.Record{Topic: row.id.Topic, Partition: row.id.Partition, Offset: row.id.Offset}
		if err := p.refusals.Add(&rec, row.Refused); err != nil {
			return err
		}
	}
	p.writing.reset()
	return nil
}

// search writes rows in bulk, and finds those that the database refuses.
type search struct{ careful, aborts bool }

// write applies the rows of one table in order. After a failed statement it bisects the rows to
// find the bad one. After a bad row it sends one row, and doubles the count with each statement.
// So a bad row costs about 2 log₂ d statements, where d is its distance from the previous bad row.
func (s search) write(ctx context.Context, tx RowWriter, rows []*Row) error {
	window, suspects := len(rows), 0
	for len(rows) > 0 {
		try := min(window, len(rows))
		if suspects > 0 {
			try = (suspects + 1) / 2
		}
		n, err := tx.Write(ctx, rows[0].table, rows[:try], s.careful)
		switch {
		case err == nil && suspects > 0:
			rows, suspects = rows[n:], suspects-n
		case err == nil:
			rows, window = rows[n:], min(2*window, len(rows))
		case !BadRow.Is(err):
			return err
		case s.aborts && !s.careful:
			return errors.Join(errCareful, err)
		case n > 1:
			window, suspects = 1, n
		default:
			rows[0].Refused = err
			rows, window, suspects = rows[1:], 1, 0
		}
	}
	return nil
}

// byTable groups the rows that are not refused. Each group keeps the order of its records.
func (c *chunk) byTable() [][]*Row {
	var groups [][]*Row
	index, at := map[*Table]int{}, -1
	for i := range c.rows {
		row := &c.rows[i]
		if row.Refused != nil {
			continue
		}
		if at < 0 || groups[at][0].table != row.table {
			var known bool
			if at, known = index[row.table]; !known {
				at, index[row.table] = len(groups), len(groups)
				groups = append(groups, nil)
			}
		}
		groups[at] = append(groups[at], row)
	}
	return groups
}
