// Package sqlsink implements the sink for SQL databases. The packages sqlite, postgres and mysql
// each provide a [Dialect], which supplies the database's statements and its method for bulk
// writes.
//
// # What readers of the database see
//
// Tables change atomically, one complete batch at a time. Depending on the mode, a record adds a
// row (insert), replaces or deletes the row with its key (upsert), or updates the running totals
// for its key (accumulate).
//
// A table has the columns that the mapping defines. If the mapping defines none, the columns are
// topic, partition, offset, timestamp, key, value and headers, and the headers are stored as JSON:
// [["k","v"],…].
//
// If the mapping sets fields or unwrap, the fields of a record fill the remaining columns of its
// table. If that table does not exist, the sink creates it from the first batch that contains
// fields.
//
// The sink keeps its state in these internal tables, which nothing else may write to:
//
//	forebay_sinks     the owner of each target: gateway, log and sink
//	forebay_lanes     per target and lane: the term, the cursor and the pruning bound
//	forebay_ledger    per target and lane: the applied batches
//	forebay_positions per target and lane: the Kafka offsets at which the applied batches end
//
// # Delivery
//
// The ledger makes delivery exactly-once. A single transaction writes both the rows of a batch and
// the batch's number, and a batch whose number is in the ledger is never applied again. The same
// transaction checks the Raft term, which fences earlier leaders. A batch that is delivered but
// produces no rows is recorded in the ledger too. DESIGN.md explains why a crash at any step is
// safe, and internal/ledger/DESIGN.md describes the tables.
//
// # Writing a dialect
//
// Start with [Dialect] and [Tx]. Most types of the contract are aliases, and each of them links to the
// declaration that documents its fields and methods. Those fields and methods are as stable as the
// names in this package.
package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/replica"
	"forebay/sinks/sqlsink/internal/alter"
	"forebay/sinks/sqlsink/internal/hazard"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/noticeboard"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/repair"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Config is the argument of [New].
type Config struct {
	Target  Target
	Dialect Dialect
	// Destination is the value that [Sink.Destination] returns.
	Destination string
	// Mapper transforms each record. Without one, records are written as they are.
	Mapper sinks.Mapper
	// Logger already carries the sink's name. It may be nil.
	Logger *slog.Logger
	// Neighbours lets sinks with different topics share a table setting that contains {topic}. It
	// may be nil.
	Neighbours *sinks.Neighbours
	// Audited gives new tables the index that the continuous audit needs.
	Audited bool
	// Pooler lets the sink share connections with other sinks. Without one, the sink keeps a
	// connection for each concurrent batch, and Pool does not apply.
	Pooler Pooler
	Pool   PoolSettings
}

// Sink delivers the batches of one lane. Package sinks defines the rules for calling it.
type Sink struct {
	settingsWarner

	layout  *sqlmodel.Layout
	store   ledger.Store
	board   *noticeboard.Board
	changer *alter.Changer
	hazards *hazard.Monitor
	repeats repair.RepeatFinder
	conns   *connector
	calls   *callSet

	// These fields change only in Open and Close. ledger is nil while the sink is closed.
	ledger *ledger.Lane
	// fixed is the table to which all records are written, or "" if an expression names the table
	// of each record.
	fixed string
	// owned is nil unless the sink records an owner for each of its tables.
	owned *ledger.OwnedTables
	// probe is nil unless the last opening was a successful probe of a fixed table on a server.
	probe *probedClaim

	// careful is true if the server rejected a row of the last batch. The next batch then starts in
	// careful mode, in which a bad row does not abort the transaction.
	careful atomic.Bool
	// exclusive is true once lanes have conflicted over the same rows. They then write one after
	// another.
	exclusive atomic.Bool
	// refreshes counts the calls of RefreshNotices that have read tables.
	refreshes atomic.Uint64
	// recordedSources maps the name of a table to the source table that the sink has recorded for it.
	recordedSources sync.Map

	progress    progressTracker
	definitions definitionCache
	given       givenFields
	watch       sharedWatch
}

// New validates cfg, including its SQL as far as that is possible without a database. It accesses
// nothing outside the process. The error joins a *sinks.SettingError for each problem. Even if
// there is an error, [Sink.Table] can be called on the returned Sink.
func New(cfg Config) (*Sink, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	l, err := sqlmodel.NewLayout(&sqlmodel.Config{
		Target: cfg.Target, Dialect: cfg.Dialect, Mapper: cfg.Mapper, Logger: cfg.Logger,
		Neighbours: cfg.Neighbours, Audited: cfg.Audited,
	})
	s := &Sink{
		settingsWarner: settingsWarner{l},
		layout:         l, store: ledger.NewStore(l), board: noticeboard.New(l), repeats: repair.NewRepeatFinder(l),
	}
	s.given.columns = map[[2]string]bool{}
	s.calls = newCallSet(&s.progress, l.Traits.Server)
	s.conns = &connector{
		layout: l, destination: cfg.Destination, calls: s.calls,
		member: poolMember{pooler: cfg.Pooler, settings: cfg.Pool},
	}
	s.changer = alter.New(l, s.board, s.conns.ask)
	s.hazards = hazard.NewMonitor(hazard.NewInspector(l, cfg.Audited), s.board)
	if _, isSupported := cfg.Dialect.(replica.Dialect); cfg.Target.Replica && !isSupported {
		err = errors.Join(err, Bad("replica", "is not supported for %s: remove this setting", l.Traits.Where))
	}
	s.board.Set().Follow(s.changer.RewriteNotices)
	s.board.Set().Follow(s.conns.inspection.notices)
	return s, err
}

// Table returns the table that the sink would create. If the mapping uses fields, the table has
// only the columns that are known without a record. See [Proposer].
func (s *Sink) Table() *Table { return planning.KnownTable(s.layout) }

// settingsWarner gives a Sink its method Warnings. That method is promised for the type Sink as well as
// for *Sink, and a receiver of the type Sink would copy its locks.
type settingsWarner struct{ settings *sqlmodel.Layout }

// Warnings lists settings that are valid but are probably mistakes. An example is an integer
// column for unrounded floats, which works only while all values are whole.
func (w settingsWarner) Warnings() []string { return w.settings.Warnings() }

// Destination returns [Config.Destination].
func (s *Sink) Destination() string { return s.conns.destination }

// Close closes the sink's connections, unless it shares them with other sinks.
func (s *Sink) Close() error {
	s.changer.StopRewrite()
	s.ledger = nil
	s.watch.leave()
	s.conns.close()
	return nil
}

// Advanced records the cursor and the pruning bound in memory. The transaction of the next batch
// writes both, because a separate transaction would cost a sync per batch and protect nothing: the
// running sink rejects any batch below the bound, and after a crash the ledger still contains that
// batch.
func (s *Sink) Advanced(_ context.Context, next, oldest record.BatchID) error {
	if s.ledger == nil {
		return sinks.ErrNotOpen
	}
	if lane := s.ledger.Identity().Lane; next.Lane != lane || oldest.Lane != lane {
		return fmt.Errorf("cursor %v and oldest batch %v were passed to the sink of a different lane (%d)", record.ShortBatch(next), record.ShortBatch(oldest), lane)
	}
	s.progress.advance(next.Seq, oldest.Seq)
	return nil
}

// ServerSink is the Sink for a database server. It implements [sinks.Adoptable], [sinks.Watcher]
// and [sinks.Overlapper].
type ServerSink struct{ *Sink }

// NewServer is like [New], for a dialect whose [Traits.Server] is true.
func NewServer(cfg Config) (sinks.Sink, error) {
	s, err := New(cfg)
	if err != nil {
		return nil, err
	}
	return ServerSink{s}, nil
}

// OverlapsBatches implements [sinks.Overlapper].
func (ServerSink) OverlapsBatches() {}

// Preview shows each row as it would be sent. It contacts no server.
func (s ServerSink) Preview(context.Context) (sinks.Preview, error) { return s.PreviewBy(nil), nil }

// Claim reads the owner that the database has stored.
func (s ServerSink) Claim(ctx context.Context) (found sinks.Claim, err error) {
	err = s.conns.askBriefly(ctx, func(ctx context.Context, tx Tx) (err error) {
		found, err = s.Owner(ctx, tx, "generation")
		return err
	})
	if err != nil {
		return sinks.Claim{}, fmt.Errorf("reading the owner of table %q in %s: %w", s.layout.Target.Table, s.layout.Traits.Where, err)
	}
	return found, nil
}

// Watch checks that the database still has the table, and all batches that the sink has seen.
func (s ServerSink) Watch(ctx context.Context) error {
	if s.ledger == nil {
		return sinks.ErrNotOpen
	}
	if err := s.ReleaseTables(ctx); err != nil {
		return err
	}
	if s.passesSharedCheck(ctx) {
		return nil
	}
	known := s.progress.known()
	n, err := s.conns.start(ctx, s.ledger, func(n *session) error {
		return n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) error {
			if err := s.ledger.Check(ctx, tx, known); err != nil {
				return err
			}
			if err := s.RefreshNotices(ctx, tx); err != nil || s.fixed == "" {
				return err
			}
			_, err := s.store.Describe(ctx, tx, s.fixed, true)
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("checking %s, table %q: %w", s.layout.Traits.Where, s.layout.Target.Table, err)
	}
	s.conns.release(n)
	return nil
}

// Owner reads the owner of the sink's target. generation is the SQL expression that selects the
// owner's generation. The error is [sinks.ErrAbsent] if the database stores no owner, or if the
// sink writes to a single table and that table no longer exists.
func (s *Sink) Owner(ctx context.Context, tx Querier, generation string) (sinks.Claim, error) {
	return s.store.Owner(ctx, tx, generation)
}
