package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/sourcetable"
	"forebay/sinks/internal/tablename"
	"forebay/sinks/sqlsink/internal/alter"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
	"forebay/sinks/sqlsink/internal/truncation"
	"forebay/sinks/sqlsink/internal/writer"
)

// maxTables limits the tables of one batch, because the transaction holds locks on each of them.
const maxTables = 1000

var errTooManyTables = fmt.Errorf("the batch would write to more than %d tables: change the expression in the table setting so that it produces fewer names", maxTables)

// pass reads a batch once and writes it in one transaction. It fills one chunk while the database
// writes the other.
type pass struct {
	*attempt
	tables map[string]binding
	// byStoredName holds the bindings that have a table, keyed by the database's own spelling of
	// the table's name.
	byStoredName map[string]binding
	// fillers has the filler of each bound table.
	fillers map[*Table]*planning.Filler
	writer  *writer.Writer
	judge   *truncation.Judge
	// unverified lists the cached definitions that this transaction has yet to confirm.
	unverified []cachedDefinition
	sources    sourcetable.Collector

	refusals sinks.Refusals
	rows     int64
	counts   tableCounts
	// badRows is true if the database has failed a statement because of a row.
	badRows bool
	// mustRepeat is true if the pass has added to attempt.trimmed.
	mustRepeat bool
	events     eventChecks

	filling, writing *planning.Chunk
	// written receives the result of writing the chunk p.writing. It is nil if no write is in
	// progress.
	written chan error
}

// binding holds the table that a name refers to, or the reason why that table accepts no records.
type binding struct {
	table   *Table
	filler  *planning.Filler
	refused error
	// count is nil for a sink with one table, and for a name that is invalid.
	count *record.TableCount
	// missing is true if the table does not exist yet, so a delete has nothing to do.
	missing bool
	// staysNarrow is true if an earlier batch has failed to widen the table.
	staysNarrow bool
}

// run writes the batch, and leaves the transaction open. No write is in progress when it returns.
func (p *pass) run(ctx context.Context) error {
	defer p.takeChunks()()
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		if p.written != nil {
			_ = <-p.written // run is already returning an earlier error
		}
	}()
	if err := p.begin(ctx); err != nil {
		return err
	}
	only := p.tables[p.fixed]
	p.judge = truncation.NewJudge(p.layout)
	err := p.read(ctx, p.layout.NewRows(only.table), func(rec *record.Record, rows []sinks.Row, name []byte, refused error) (err error) {
		to := only
		if refused != nil {
			if event := p.judge.Examine(ctx, rec, refused); event != nil {
				return p.addTruncate(ctx, rec, event)
			}
			to = binding{refused: refused}
		} else if p.fixed == "" {
			if to, err = p.tableOf(ctx, name); err != nil {
				return err
			}
		}
		p.noteSource(&to)
		before := len(p.filling.Rows)
		if err := p.addRecord(&to, rec, rows); err != nil {
			return err
		}
		countRecord(to.count, p.filling.Rows[before:])
		if len(p.filling.Rows) < p.layout.Traits.ChunkRows && p.filling.Size < p.session.supply.share(p.layout.Traits.ChunkBytes) {
			return nil
		}
		return p.flush(ctx)
	})
	if err == nil {
		err = p.flush(ctx)
	}
	if err == nil {
		err = p.wait()
	}
	if err != nil {
		return err
	}
	if p.mustRepeat {
		return errSuperseded
	}
	return p.review(ctx)
}

// addRecord adds the rows of a record to the chunk that is being filled, or the record's refusal. It
// returns [planning.ErrUndefined] if the table must be surveyed first.
func (p *pass) addRecord(to *binding, rec *record.Record, rows []sinks.Row) error {
	if to.missing && rows[0].Delete {
		// A delete event from a source table without a key contains the whole row. It is not
		// skipped, so that the missing key is reported.
		isKeylessEvent := p.layout.HasChanges && rec.Key == nil
		if !isKeylessEvent {
			return nil
		}
	}
	if to.refused != nil {
		p.filling.Refuse(rec, to.refused)
		return nil
	}
	if to.table == nil { // the table has changed since the survey
		return cmp.Or(p.wait(), planning.ErrUndefined)
	}
	if !to.filler.IsUsed() {
		p.sink.hazards.NoteWrite(to.table, sourcetable.BlockOf(p.session.mapper))
	}
	if p.batch.Superseded == nil {
		p.filling.AddAll(to.filler, rows)
	} else {
		p.addRewound(to.filler, rows)
	}
	p.noteAdded(to.table, rows)
	if p.needsSurvey(to) {
		// Wait for the write in progress, because canceling it would close the connection.
		return cmp.Or(p.wait(), planning.ErrUndefined)
	}
	return nil
}

// takeChunks gives the pass its chunks, and counts the pass among the writers of its pool until the
// caller calls done.
func (p *pass) takeChunks() (done func()) {
	n := p.session
	if n.chunks == nil {
		n.chunks = n.supply.take()
	}
	n.chunks.reset()
	p.filling = &n.chunks[0]
	p.writing = &n.chunks[1]
	n.supply.writers.Add(1)
	return func() { n.supply.writers.Add(-1) }
}

// begin starts the transaction, unless checkApplied has left one open. In upsert mode, lanes take a
// shared lock until they hit a deadlock, and an exclusive lock afterwards. In accumulate mode the
// lock is always exclusive, because lanes are expected to update the same keys.
func (p *pass) begin(ctx context.Context) error {
	if !p.inTransaction {
		if err := p.session.conn.Begin(ctx); err != nil {
			return err
		}
		p.inTransaction = true
	}
	// The table is bound before the lock is taken, because binding can take longer than writing a
	// small batch.
	if err := p.bindFixed(ctx); err != nil {
		return err
	}
	if !p.layout.Traits.Server || p.layout.Target.Mode == Insert {
		return nil
	}
	shared := p.layout.Target.Mode == Upsert && !p.sink.exclusive.Load() && !p.layout.MergesRest()
	return p.step(ctx, "lock", func(ctx context.Context, tx Tx) error {
		return tx.(ServerTx).Lock(ctx, "rows "+p.ledger.Key(), shared)
	})
}

// bindFixed locks and binds the sink's table, unless an expression names the tables.
func (p *pass) bindFixed(ctx context.Context) error {
	if p.fixed == "" {
		return nil
	}
	b, err := p.bindTable(ctx, p.fixed)
	if Misfit.Is(err) {
		return errNoLongerFits(err)
	}
	if err != nil {
		return err
	}
	p.tables[p.fixed] = b
	return p.verifyCached(ctx)
}

func errNoLongerFits(err error) error {
	return sinks.Permanent(fmt.Errorf("the table is no longer compatible with the sink: %w", err))
}

// read maps the batch, and calls fn for each record that the mapping does not filter out. name is
// the name of the record's table.
func (a *attempt) read(ctx context.Context, rows *sinks.Rows, fn func(rec *record.Record, rows []sinks.Row, name []byte, refused error) error) error {
	n := a.session
	if n.mapper == nil && n.names == nil {
		n.mapper = a.layout.OwnMapper()
		n.names = a.layout.Pattern.Clone()
	}
	fixed := []byte(a.fixed)
	return a.batch.Read(ctx, func(rec *record.Record) error {
		refused, err := a.layout.DeleteVersion.ApplyAll(ctx, n.mapper, rec, rows)
		if refused == nil && len(rows.List) == 0 {
			return err
		}
		name := fixed
		if refused == nil && a.fixed == "" {
			if name, refused, err = n.names.Fetching(ctx, rec); err != nil {
				return err
			}
		}
		if errors.Is(refused, tablename.ErrTombstone) {
			record.NoteLeftOut(ctx, rec)
			return nil
		}
		return fn(rec, rows.List, name, refused)
	})
}

// tableOf returns the binding for a table name that an expression has produced. A single record
// must not block the sink, so an incompatible table only causes its own records to be refused.
func (p *pass) tableOf(ctx context.Context, named []byte) (binding, error) {
	if b, known := p.tables[string(named)]; known {
		return b, nil
	}
	name := string(named)
	if err := p.layout.CheckTableName(name); err != nil {
		return binding{refused: sqlmodel.ErrTable(name, err)}, nil
	}
	if len(p.tables) == maxTables && p.batch.Tentative {
		return binding{}, errTooManyTables // each of the combined batches may be within the limit
	}
	if len(p.tables) == maxTables {
		return binding{refused: errTooManyTables}, nil
	}
	if p.sink.owned.Lacks(name) {
		return binding{}, cmp.Or(p.wait(), errUnclaimed)
	}
	var b binding
	err := p.createErrors[name]
	if err == nil || p.layout.HasFields {
		if err := p.wait(); err != nil {
			return b, err
		}
		b, err = p.bindTable(ctx, name)
	}
	switch {
	case Misfit.Is(err):
		b = binding{refused: sqlmodel.ErrTable(name, err)}
	case err != nil:
		return b, sqlmodel.ErrTable(name, err)
	case b.table != nil:
		// Two spellings may name the same table. They share a binding so that their rows stay in
		// order.
		if other, known := p.byStoredName[b.table.Stored.Name]; known {
			b = other
		}
	}
	if b.count == nil {
		b.count = p.counts.addTable(name)
	}
	if b.table != nil {
		p.byStoredName[b.table.Stored.Name] = b
	}
	p.tables[name] = b
	return b, nil
}

// bindTable binds a table to its cached definition if it can, and otherwise reads the definition.
func (p *pass) bindTable(ctx context.Context, name string) (binding, error) {
	t, err := p.bindCached(ctx, name)
	switch {
	case err != nil:
		return binding{}, err
	case t == nil:
		return p.readAndBind(ctx, name)
	}
	return p.bindingOf(ctx, name, t)
}

// readAndBind locks a table, and reads its definition in this transaction.
func (p *pass) readAndBind(ctx context.Context, name string) (binding, error) {
	l := p.layout
	st := p.sink.store
	fixed := p.fixed != ""
	cache := &p.sink.definitions
	var t *Table
	var stored *Stored
	err := p.step(ctx, "table", func(ctx context.Context, tx Tx) (err error) {
		stored, err = st.Describe(ctx, cachingTx{tx, cache}, name, fixed)
		if err == nil {
			err = p.sink.warnOfShadowed(ctx, tx, name, stored)
		}
		if err == nil {
			t, err = alter.Bind(ctx, l, tx, name, stored)
		}
		return err
	})
	if err != nil && !Misfit.Is(err) && !errors.Is(err, planning.ErrUndefined) {
		return binding{}, err
	}
	p.sink.board.EndFixed(name, stored)
	if reason := p.incompatible[name]; reason != nil {
		err = Misfit.Mark(reason)
	}
	if Misfit.Is(err) && !fixed && p.layout.HasChanges {
		p.sink.board.Warn(name, stored, planning.Refusal(notice.TableMismatch, "", err.Error(), "fix the table or the settings, and then redrive any parked records"))
	}
	if errors.Is(err, planning.ErrUndefined) && p.grown {
		return binding{missing: errors.Is(err, planning.ErrNotYet), refused: p.createErrors[name]}, nil
	}
	if err != nil {
		return binding{}, err
	}
	return p.bindingOf(ctx, name, t)
}

// bindingOf returns the binding for a table. If the table's rows can depend on the rows of earlier
// batches, it first waits for those batches.
func (p *pass) bindingOf(ctx context.Context, name string, t *Table) (_ binding, err error) {
	if t.Entangled() {
		err = p.sink.calls.awaitTurn(ctx, p.call)
	}
	f := planning.NewFiller(p.layout, t)
	p.fillers[t] = f
	return binding{table: t, filler: f, staysNarrow: p.sink.changer.FailedToWiden(name)}, err
}

// defineTables creates and alters all tables of the batch. On a server, it runs outside any
// transaction.
func (a *attempt) defineTables(ctx context.Context) error {
	if err := a.claimTables(ctx); err != nil {
		return err
	}
	if a.layout.HasFields {
		return a.growTables(ctx)
	}
	define := func(name string) error {
		return a.step(ctx, "define", func(ctx context.Context, tx Tx) error {
			stored, err := a.sink.store.Describe(ctx, tx, name, a.fixed != "")
			if err != nil {
				return err
			}
			return a.sink.changer.Define(ctx, tx, a.ledger, name, stored)
		})
	}
	if a.fixed != "" {
		return define(a.fixed)
	}
	a.createErrors = map[string]error{}
	return a.read(ctx, a.layout.NewRows(nil), func(_ *record.Record, _ []sinks.Row, named []byte, refused error) error {
		if _, seen := a.createErrors[string(named)]; seen || refused != nil || len(a.createErrors) == maxTables {
			return nil
		}
		name := string(named)
		if a.layout.CheckTableName(name) != nil {
			return nil //nolint:nilerr // the next pass refuses the record
		}
		err := define(name)
		if err != nil && !Misfit.Is(err) {
			return sqlmodel.ErrTable(name, err)
		}
		a.createErrors[name] = err
		return nil
	})
}
