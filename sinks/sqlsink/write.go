package sqlsink

import (
	"context"

	"forebay/internal/record"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// flush starts writing the filled chunk in the background. It first waits for the previous chunk to
// be written, and verifies the cached definitions of the chunk's tables.
func (p *pass) flush(ctx context.Context) error {
	if err := p.wait(); err != nil {
		return err
	}
	if err := p.verifyCached(ctx); err != nil || len(p.filling.Rows) == 0 {
		return err
	}
	p.filling, p.writing = p.writing, p.filling
	c := p.writing
	conn := p.session.conn
	written := make(chan error, 1)
	w := p.writer
	p.written = written
	go func() {
		written <- conn.Step(ctx, "rows", func(ctx context.Context, tx Tx) error {
			if err := p.warnOfMissingVersions(ctx, tx, c); err != nil {
				return err
			}
			return w.WriteChunk(ctx, tx, c)
		})
	}()
	p.filling.Reset() // only now, so that the database does not wait for it
	return nil
}

// wait waits for the write that is in progress, and collects its refusals in order.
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
		p.noteWritten(row)
		if row.Refused == nil {
			p.rows++
			continue
		}
		if sqlmodel.InfoOf(row).More { // only a record's last row reports the refusal
			continue
		}
		if p.toleratesRefusal(row) {
			continue
		}
		if err := p.checkRequiredColumns(row); err != nil {
			return err
		}
		p.badRows = p.badRows || BadRow.Is(row.Refused)
		p.counts.noteRefusal(row)
		id := sqlmodel.InfoOf(row).ID
		rec := record.Record{Topic: id.Topic, Partition: id.Partition, Offset: id.Offset}
		if err := p.refusals.Add(&rec, p.explainConflict(row.Refused)); err != nil {
			return err
		}
	}
	return nil
}
