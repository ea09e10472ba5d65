package sqlsink

import (
	"context"
	"slices"

	"forebay/internal/record"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// flush starts to write the filled chunk, once the one before is written and the definitions of
// the chunk's tables are verified.
func (p *pass) flush(ctx context.Context) error {
	if err := p.wait(); err != nil {
		return err
	}
	if err := p.verifyCached(ctx); err != nil || len(p.filling.Rows) == 0 {
		return err
	}
	p.filling, p.writing = p.writing, p.filling
	c, conn, written := p.writing, p.session.conn, make(chan error, 1)
	w := p.writer
	server, mayPipeline := p.layout.Traits.Server, !p.careful && !p.unpipelined
	p.written = written
	go func() {
		written <- conn.Step(ctx, "rows", func(ctx context.Context, tx Tx) error {
			groups := groupRows(c, server)
			if pipeliner, ok := tx.(Pipeliner); ok && mayPipeline {
				if writes := tableWrites(groups); len(writes) > 1 {
					return writePipelined(ctx, pipeliner, writes)
				}
			}
			for _, rows := range groups {
				if err := w.write(ctx, tx, rows); err != nil {
					return err
				}
				if err := checkDeferred(ctx, tx, model.InfoOf(rows[0]).Table); err != nil {
					return w.failure(err)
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
	p.written = nil
	if Misfit.Is(err) {
		return errNoLongerFits(err)
	} else if err != nil {
		return err
	}
	for i := range p.writing.Rows {
		row := &p.writing.Rows[i]
		if row.Refused == nil {
			p.rows++
			continue
		}
		if model.InfoOf(row).More { // the record's last row stands for it
			continue
		}
		if p.excuse(row) {
			continue
		}
		if err := p.blameTable(row); err != nil {
			return err
		}
		p.badRows = p.badRows || BadRow.Is(row.Refused)
		rec := record.Record{Topic: model.InfoOf(row).ID.Topic, Partition: model.InfoOf(row).ID.Partition, Offset: model.InfoOf(row).ID.Offset}
		if err := p.refusals.Add(&rec, row.Refused); err != nil {
			return err
		}
	}
	p.writing.Reset()
	return nil
}

// groupRows divides the rows that are not refused, so that the order of the groups does not matter.
// Each group keeps the order of its records. Tables that may depend on each other share a group.
// So do all tables of a file, where a statement needs no round trip.
func groupRows(c *planning.Chunk, server bool) [][]*Row {
	linked := server && slices.ContainsFunc(c.Rows, func(r Row) bool {
		return r.Refused == nil && model.InfoOf(&r).Table.Stored.Triggers && !model.InfoOf(&r).Table.Stored.OnlyRefers
	})
	var groups [][]*Row
	var last *Table
	index, at := map[*Table]int{}, 0
	for i := range c.Rows {
		row := &c.Rows[i]
		if row.Refused != nil {
			continue
		}
		if t := model.InfoOf(row).Table; t != last {
			last = t
			if !server || (linked && t.Stored.Triggers) {
				t = nil
			}
			var known bool
			if at, known = index[t]; !known {
				at, index[t] = len(groups), len(groups)
				groups = append(groups, nil)
			}
		}
		groups[at] = append(groups[at], row)
	}
	return groups
}

// tableError says that a table takes none of the sink's rows until an operator acts.
type tableError struct {
	table string
	error
}

func (e *tableError) Unwrap() error { return e.error }

// writeRows is [RowWriter.Write] for rows of one table.
func (w *rowWriter) writeRows(ctx context.Context, tx Tx, rows []*Row, careful bool) (n int, err error) {
	t := model.InfoOf(rows[0]).Table
	if model.MergedColumn(t) >= 0 {
		n, err = w.mergerOf(t).write(ctx, tx, rows, careful)
	} else {
		n, err = tx.Write(ctx, t, rows, careful)
	}
	if Misfit.Is(err) {
		err = &tableError{t.Name, err}
	}
	return n, err
}
