package iceberg

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
)

// part evaluates the records of one table, for an audit or a rewind.
type part interface {
	readback.Evaluator
	Close()
}

// evaluators routes each record to the part for its table. It is not safe for concurrent use.
type evaluators[P part] struct {
	set *TableSet
	// env contains the mapper that all parts share.
	env    sinks.Env
	router *router
	// owner is the expected owner of the members, without its Name. It is zero if there is no
	// ledger yet.
	owner state.Owner
	// open returns the part for a table. v is nil if the table does not exist.
	open func(ctx context.Context, name state.MemberName, s *Sink, v *state.View) (P, error)

	parts map[state.MemberName]P
	unfit map[state.MemberName]error
}

// begin initializes the evaluators. ledger is nil if there is no ledger yet.
func (e *evaluators[P]) begin(s *TableSet, ledger *state.View) (err error) {
	e.set = s
	e.env = s.env
	e.parts = map[state.MemberName]P{}
	e.unfit = map[state.MemberName]error{}
	// The changes that a part plans are never made, so they must not be logged.
	e.env.Logger = slog.New(slog.DiscardHandler)
	if ledger != nil {
		e.owner = state.Owner{Gateway: ledger.Owner.Gateway, LogID: ledger.Owner.LogID, Sink: ledger.Owner.Name}
	}
	e.router, err = s.settings.newRouter(e.env.Mapper)
	return err
}

func (e *evaluators[P]) partOf(ctx context.Context, name state.MemberName) (p P, err error) {
	if p, known := e.parts[name]; known || e.unfit[name] != nil {
		return p, e.unfit[name]
	}
	if p, err = e.openPart(ctx, name); err == nil {
		e.parts[name] = p
	} else if datafile.IsUnfit(err) {
		e.unfit[name] = err
	}
	return p, err
}

func (e *evaluators[P]) openPart(ctx context.Context, name state.MemberName) (none P, _ error) {
	sink, err := e.set.sinkOf(name, e.env)
	if err != nil {
		return none, err
	}
	v, err := sink.table.load(ctx)
	if want := e.owner; err == nil && want != (state.Owner{}) {
		want.Name = string(name)
		err = sink.table.wrap(checkOwner(v, want))
	}
	if err != nil && !errors.Is(err, catalog.ErrNoTable) {
		return none, err
	}
	return e.open(ctx, name, sink, v)
}

// Try implements [readback.Evaluator].
func (e *evaluators[P]) Try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	into.Reset()
	name, refused, err := e.router.route(ctx, rec)
	if name == "" {
		into.Refused = refused
		return err
	}
	p, err := e.partOf(ctx, name)
	if err == nil {
		err = p.Try(ctx, rec, into)
	}
	if datafile.IsUnfit(err) {
		into.Reset()
		unfit := err
		var kept bool
		kept, err = e.set.model.rows.Keeps(ctx, rec)
		if kept {
			into.Refused = unfit
		}
	}
	into.Table = e.set.settings.tableName(name)
	into.Stream.Table = into.Table
	for i := range into.Writes {
		w := &into.Writes[i]
		w.Key = keyIn(name, w.Key)
		w.Locator.Table = string(name)
	}
	return err
}

// keyIn combines a key with its table's name, so that equal keys in different tables remain
// distinct.
func keyIn(name state.MemberName, key readback.Key) readback.Key {
	var both [16]byte
	binary.LittleEndian.PutUint64(both[:], xxhash.Sum64String(string(name)))
	binary.LittleEndian.PutUint64(both[8:], key.Digest)
	key.Digest = xxhash.Sum64(both[:])
	return key
}

// place adds the table to a stored row's key and origin, so that the row matches the writes that
// Try returns.
func (e *evaluators[P]) place(name state.MemberName, row *readback.KeyedRow) *readback.KeyedRow {
	row.Key = keyIn(name, row.Key)
	if row.Origin != nil {
		row.Origin.Stream.Table = e.set.settings.tableName(name)
	}
	return row
}

// each visits the tables that records have named so far, and closes each table's connections after
// its visit.
func (e *evaluators[P]) each(visit func(state.MemberName, P) error) error {
	for _, name := range slices.Sorted(maps.Keys(e.parts)) {
		err := visit(name, e.parts[name])
		e.parts[name].Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// Close releases the connections.
func (e *evaluators[P]) Close() {
	for _, p := range e.parts {
		p.Close()
	}
	e.set.ledger.close()
}

// setTrial is the [readback.Trial] of a [TableSet].
type setTrial struct{ evaluators[readback.Trial] }

// Trial is like [Sink.Trial], for all members.
func (s *TableSet) Trial(ctx context.Context) (readback.Trial, error) {
	if !s.settings.Upserts() {
		return nil, errors.ErrUnsupported
	}
	created, err := s.settings.newTableSet(s.ownEnv())
	if err != nil {
		return nil, err
	}
	own := created.(*TableSet)
	ledger, err := own.ledger.loadOwned(ctx)
	if err != nil && !errors.Is(err, sinks.ErrAbsent) {
		own.ledger.close()
		return nil, err
	}
	t := new(setTrial)
	t.open = func(ctx context.Context, _ state.MemberName, s *Sink, _ *state.View) (readback.Trial, error) {
		return s.ownTrial(ctx)
	}
	return t, t.begin(own, ledger)
}

func (t *setTrial) ScanStored(ctx context.Context, each func(*readback.KeyedRow, []readback.UniqueValue) error) error {
	return t.each(func(name state.MemberName, one readback.Trial) error {
		return one.ScanStored(ctx, func(row *readback.KeyedRow, unique []readback.UniqueValue) error {
			return each(t.place(name, row), unique)
		})
	})
}
