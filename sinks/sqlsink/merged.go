package sqlsink

import (
	"context"

	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/sourcetable"
	"forebay/sinks/internal/tablename"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// This file warns about tables that do not receive the rows that the operator probably expects.

// expectsOneSource reports whether each table should receive the events of only one source table. A
// sink that appends to a single table is a history, in which several sources are normal.
func expectsOneSource(l *sqlmodel.Layout) bool {
	isHistory := l.Target.Mode == Insert && l.Pattern == nil
	return l.HasChanges && !isHistory && !l.Target.MergeTables
}

// planMerge adds a warning to a plan if the sampled records of a table have two source tables.
func planMerge(ctx context.Context, l *sqlmodel.Layout, table string, records []record.Record, into *preflight.SinkPlan) error {
	if !expectsOneSource(l) {
		return nil
	}
	var sources sourcetable.Collector
	rows := l.NewRows(nil)
	for _, rec := range records {
		if _, err := sinks.ApplyAll(ctx, l.Mapper, &rec, rows); err != nil {
			return err
		}
		if len(rows.List) > 0 && sources.Note(table, sourcetable.BlockOf(l.Mapper)) {
			text, next := sourcetable.Warning(sources.Of(table))
			preflight.AddWarning(into, preflight.TableWarning{Table: table, Text: text + ". " + next})
			break
		}
	}
	return nil
}

// noteSource records the source table of the change event that the session's mapper has just read.
func (p *pass) noteSource(to *binding) {
	if to.table == nil || !expectsOneSource(p.layout) {
		return
	}
	if p.sources.Note(to.table.Name, sourcetable.BlockOf(p.session.mapper)) {
		one, other := p.sources.Of(to.table.Name)
		p.warnOfMerge(to.table, one, other)
	}
}

func (p *pass) warnOfMerge(t *Table, one, other string) {
	text, next := sourcetable.Warning(one, other)
	p.sink.board.Warn(t.Name, t.Stored, planning.Finding{Code: notice.TablesMerged, Text: text, Next: next + sourcetable.IfRenamed})
}

// compareSources compares the source of each table with the one that any lane has recorded in the
// ledger, because two topics may be in different lanes. It runs after the commit, and needs a
// transaction only for the first batch that an opening writes from a source. The batch is already
// delivered, so a failure is left to the next batch of that source.
func (p *pass) compareSources(ctx context.Context) {
	sources, tables := map[string]string{}, map[string]*Table{}
	for t := range p.fillers {
		source, _ := p.sources.Of(t.Name)
		if recorded, _ := p.sink.recordedSources.Load(t.Name); source != "" && recorded != source {
			sources[t.Name], tables[t.Name] = source, t
		}
	}
	if len(sources) == 0 {
		return
	}
	var others map[string]string
	lg, known := p.ledger, p.sink.progress.known()
	err := p.session.conn.Begin(ctx)
	if err == nil {
		err = p.step(ctx, "sources", func(ctx context.Context, tx Tx) (err error) {
			others, err = lg.ExchangeSources(ctx, tx, known, sources)
			return err
		})
	}
	if err != nil {
		p.layout.Logger.Warn("failed to record the source tables in forebay_ledger", "table", p.layout.Target.Table, "reason", err)
		p.abandon()
		return
	}
	for name, source := range sources {
		p.sink.recordedSources.Store(name, source)
		if other, differs := others[name]; differs {
			p.warnOfMerge(tables[name], source, other)
		}
	}
}

// warnOfShadowed warns if a pattern such as {source.schema}.{source.table} appears to name one
// table, while the sink writes to another.
func (s *Sink) warnOfShadowed(ctx context.Context, tx Definer, name string, stored *Stored) error {
	shadower, ok := tx.(tablename.Shadower)
	if !ok || stored == nil || !tablename.ChoosesSchema(s.layout.Target.Table) {
		return nil
	}
	other, advice, err := shadower.Shadowed(ctx, name)
	if other != "" {
		text := "has a dot in its name, and receives the rows that appear to be meant for " + other
		s.board.Warn(name, stored, planning.Finding{Code: notice.SettingIgnored, Text: text, Next: advice})
	} else if err == nil {
		s.board.Set().End(func(n notice.Lasting) bool { return n.Code == notice.SettingIgnored && n.Subject.Table == name })
	}
	return err
}
