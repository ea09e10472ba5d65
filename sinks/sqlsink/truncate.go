package sqlsink

import (
	"context"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/sourcetable"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/truncation"
)

// readForTables is like read, for the steps that claim and define tables. It passes on a truncate
// event as a record without rows, because its table must be ready too.
func (a *attempt) readForTables(ctx context.Context, fn func(rec *record.Record, rows []sinks.Row, name []byte, refused error) error) error {
	judge := truncation.NewJudge(a.layout)
	return a.read(ctx, a.layout.NewRows(nil), func(rec *record.Record, rows []sinks.Row, name []byte, refused error) error {
		if event := judge.Examine(ctx, rec, refused); event != nil && event.Refusal == nil {
			return fn(rec, nil, []byte(event.Table), nil)
		}
		return fn(rec, rows, name, refused)
	})
}

// addTruncate applies a truncate event after the rows that precede it, or refuses the event.
func (p *pass) addTruncate(ctx context.Context, rec *record.Record, e *truncation.Event) error {
	id := record.RecordID{Topic: strings.Clone(rec.Topic), Partition: rec.Partition, Offset: rec.Offset}
	if e.Refusal == nil {
		if err := p.judge.CheckTopics(ctx, e); err != nil {
			return err
		}
	}
	if e.Refusal == nil {
		if err := p.truncate(ctx, e, id); err != nil {
			return err
		}
	}
	if e.Refusal != nil {
		p.sink.board.WarnOfTruncate(e.Refusal.Notice(), id)
		p.filling.Refuse(rec, e.Refusal)
	} else if p.batch.Trial == nil { // a trial is never committed
		p.sink.board.EndTruncated(e.Table, id)
	}
	return nil
}

// truncate empties the event's table, unless the table gives a reason to refuse the event. Binding
// the table has prepared it, which also turns off its foreign keys if the sink is a replica.
func (p *pass) truncate(ctx context.Context, e *truncation.Event, id record.RecordID) error {
	to, err := p.tableOf(ctx, []byte(e.Table))
	if err != nil {
		return err
	}
	if err := p.flush(ctx); err != nil {
		return err
	}
	if err := p.wait(); err != nil {
		return err
	}
	switch {
	case to.missing:
		return nil
	case to.refused != nil:
		e.Refuse(to.refused.Error())
		return nil
	case to.table == nil: // the table has changed since the survey
		return planning.ErrUndefined
	}
	if err := p.checkOnlySource(ctx, e, to.table.Name); err != nil {
		return err
	}
	l := p.layout
	err = p.step(ctx, "truncate", func(ctx context.Context, tx Tx) error {
		if err := e.CheckTable(ctx, tx, to.table.Stored); err != nil || e.Refusal != nil {
			return err
		}
		return truncation.Apply(ctx, l, tx, to.table)
	})
	if err == nil && e.Refusal == nil {
		p.noteTruncated(to.table, id)
	}
	return err
}

// checkOnlySource refuses the event if this batch or an earlier one, in any lane, has written the
// rows of another source table to the table.
func (p *pass) checkOnlySource(ctx context.Context, e *truncation.Event, table string) error {
	var recorded string
	lg := p.ledger
	err := p.step(ctx, "sources", func(ctx context.Context, tx Tx) (err error) {
		recorded, err = lg.SourceOf(ctx, tx, table)
		return err
	})
	if err != nil {
		return err
	}
	inBatch, _ := p.sources.Of(table)
	own := sourcetable.NameOf(e.Source)
	isOther := func(source string) bool { return source != "" && source != own }
	_, isMerged := p.sink.board.Set().Find(notice.TablesMerged, notice.Subject{Table: table})
	if isMerged || isOther(recorded) || isOther(inBatch) {
		e.Refuse("the table has rows from another source table")
	}
	return nil
}
