package iceberg

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/tablename"
	"forebay/sinks/mapping"
)

// TableSet delivers one lane to the tables that a pattern names, which are its members. An
// additional table without rows, the ledger, stores the owner and the marks, so a member receives a
// commit only if its rows change.
type TableSet struct {
	settings *Settings
	env      sinks.Env
	router   *router
	// model implements the methods that do not depend on a particular table.
	model  *Sink
	ledger *table
	// catalog and pool are shared by all tables.
	catalog *catalog.Client
	pool    *fanout.Pool
	// newMember is sinkOf, except in tests that inject faults.
	newMember func(state.MemberName, sinks.Env) (*Sink, error)
	// bufferBytes bounds the records that a delivery holds in memory.
	bufferBytes int64

	// lane is the lane's state in the ledger. It is nil unless the sink is open.
	lane *lane
	// stranded lists the staged files of an intent that may or may not have reached the ledger.
	stranded []stagedFiles
	// written lists the members that the last delivery changed.
	written []*member
	// checked is the last table that Watch checked, and reviewed is the last table whose notices
	// were reviewed.
	checked, reviewed state.MemberName
	notices           notice.Set

	// mu guards the following fields, which standingNotices reads.
	mu      sync.Mutex
	members map[state.MemberName]*member
	losses  []notice.Notice
}

var (
	_ sinks.Advancer     = (*TableSet)(nil)
	_ sinks.Watcher      = (*TableSet)(nil)
	_ notice.Reporter    = (*TableSet)(nil)
	_ sinks.Adoptable    = (*TableSet)(nil)
	_ sinks.Auditable    = (*TableSet)(nil)
	_ sinks.Forgetter    = (*TableSet)(nil)
	_ sinks.RepeatFinder = (*TableSet)(nil)
	_ sinks.Previewer    = (*TableSet)(nil)
	_ sinks.Warner       = (*TableSet)(nil)
)

func (s *Settings) newTableSet(env sinks.Env) (sinks.Sink, error) {
	name, err := catalog.ParseName(s.ledgerName())
	if err != nil {
		return nil, &sinks.SettingError{Key: "ledger", Err: err}
	}
	set := &TableSet{
		settings:    s,
		env:         env,
		pool:        fanout.NewPool(),
		bufferBytes: bufferBytes,
		members:     map[state.MemberName]*member{},
	}
	set.newMember = set.sinkOf
	if set.router, err = s.newRouter(env.Mapper); err != nil {
		return nil, err
	}
	if !s.MergeTables {
		set.router.warnOfMerge = set.warnOfMerge
	}
	if set.catalog, err = catalog.New(&s.CatalogKeys, env, name); err != nil {
		return nil, err
	}
	if set.model, err = s.newSink(env, set.catalog, set.pool); err != nil {
		return nil, err
	}
	set.ledger = s.forTable(name.String()).newTable(env, set.catalog, set.pool)
	set.notices.Follow(set.standingNotices)
	return set, nil
}

// sinkOf returns a new Sink for one table.
func (s *TableSet) sinkOf(name state.MemberName, env sinks.Env) (*Sink, error) {
	settings, client := s.access(name)
	return settings.newSink(env, client, s.pool)
}

// openTable returns a new handle for reading a member.
func (s *TableSet) openTable(name state.MemberName) *table {
	settings, client := s.access(name)
	return settings.newTable(s.env, client, s.pool)
}

func (s *TableSet) access(name state.MemberName) (*Settings, *catalog.Client) {
	table := s.catalogName(name)
	return s.settings.forTable(table.String()), s.catalog.For(table)
}

func (s *TableSet) catalogName(name state.MemberName) catalog.Name {
	// The router has already validated the name.
	table, _ := catalog.ParseName(s.settings.tableName(name))
	return table
}

// ownEnv returns a copy of the environment whose mapper another goroutine can use.
func (s *TableSet) ownEnv() sinks.Env {
	env := s.env
	if clone := mapping.Cloner(env.Mapper); clone != nil {
		env.Mapper = clone()
	}
	return env
}

// member returns the lane's state for a table, and creates it if necessary. id must be the result
// of [memberIdentity].
func (s *TableSet) member(name state.MemberName, id sinks.Identity) (*member, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.members[name]
	if m == nil {
		sink, err := s.newMember(name, s.ownEnv())
		if err != nil {
			return nil, err
		}
		sink.reportTo(&s.notices)
		sink.lane = &lane{id: id, format: s.settings.ownerFormat(), name: string(name)}
		m = &member{Sink: sink, name: name}
		s.members[name] = m
	}
	m.usedAt = time.Now()
	return m, nil
}

// visit returns the Sink of a member. If the lane has no state for the table, it returns a
// temporary Sink that can load the table and review its notices.
func (s *TableSet) visit(name state.MemberName) (_ *Sink, isMember bool, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.members[name]; m != nil {
		return m.Sink, true, nil
	}
	sink, err := s.newMember(name, s.ownEnv())
	if err == nil {
		sink.reportTo(&s.notices)
	}
	return sink, false, err
}

// Destination implements [sinks.Sink].
func (s *TableSet) Destination() string { return s.settings.destination() }

// Warnings implements [sinks.Warner].
func (s *TableSet) Warnings() []string { return s.model.Warnings() }

// Preview implements [sinks.Previewer]. Each line begins with the table and a tab.
func (s *TableSet) Preview(context.Context) (sinks.Preview, error) {
	preview := s.model.rows.Preview()
	names, err := s.settings.newRouter(s.ownEnv().Mapper)
	if err != nil {
		return preview, err
	}
	line := preview.Line
	preview.Line = func(dst []byte, row *sinks.Row) ([]byte, error) {
		name, err := names.pattern.Of(row.Record)
		if errors.Is(err, tablename.ErrTombstone) {
			return dst, nil
		}
		if err == nil {
			err = names.accept(name)
		}
		if err != nil {
			return dst, err
		}
		start := append(dst, s.settings.tableName(names.last)+"\t"...)
		out, err := line(start, row)
		if err != nil || len(out) == len(start) {
			return dst, err
		}
		return out, nil
	}
	return preview, nil
}

// Open claims the ledger, and concludes the batch that an earlier leader was committing.
func (s *TableSet) Open(ctx context.Context, id sinks.Identity) error {
	if s.lane != nil {
		return errors.New("the sink is already open")
	}
	id.Next = record.BatchID{Lane: id.Lane, Seq: max(id.Next.Seq, 1)}
	l := &lane{id: id, format: state.LedgerFormat, name: s.ledger.name}
	v, err := s.ledger.load(ctx)
	if errors.Is(err, catalog.ErrNoTable) {
		v, err = s.createLedger(ctx, l)
	}
	if err != nil {
		return err
	}
	l.uuid = v.UUID
	var held uint64
	err = s.takeOver(ctx, v, l, func(v *state.View) (state.Change, error) {
		c, err := l.admit(v)
		held = c.Mark.Next
		if err == nil {
			err = l.cleanLedger(ctx, v, &c)
		}
		return c, s.ledger.wrap(err)
	})
	if err != nil {
		s.dropMembers(func(*member) bool { return true })
		return err
	}
	s.lane = l
	l.held = held
	l.markedAt = time.Now()
	v = s.ledger.last.Load()
	s.noteLosses(v)
	s.reviewNotices(ctx, v, math.MaxInt)
	return nil
}

// createLedger creates the ledger. It ignores the setting create, which applies only to the tables
// that users query.
func (s *TableSet) createLedger(ctx context.Context, l *lane) (*state.View, error) {
	if err := l.mayClaim("the table does not exist in the catalog"); err != nil {
		return nil, s.ledger.wrap(err)
	}
	settings := s.settings.forTable(s.ledger.name)
	settings.Properties = map[string]string{"comment": "Forebay records its progress for the tables " + s.settings.Table + " here. Do not drop this table."}
	// Some catalogs require at least one column.
	unused := iceberg.NestedField{ID: 1, Name: "unused", Type: iceberg.StringType{}}
	return s.ledger.create(ctx, &datafile.Table{
		Schema: iceberg.NewSchema(0, unused),
		Spec:   iceberg.NewPartitionSpec(),
	}, settings)
}

var errPartlyAppended = sinks.Permanent(errors.New("cannot rewind while only some tables contain the batch at the cursor; " +
	"undo the rewind, and resume the sink until it has delivered that batch"))

// cleanLedger extends the change that opens a lane, so that it removes the properties that no
// longer apply. An open intent has already been concluded, so any remaining intent is partial.
func (l *lane) cleanLedger(ctx context.Context, v *state.View, c *state.Change) error {
	id := &l.id
	if !v.HasOwner() {
		if main := v.Main(); main != nil && main.Summary["total-records"] != "0" {
			return sinks.Permanent(errors.New("the table has rows, so it cannot be the sink's ledger; set ledger to another name"))
		}
		c.ClearLedger(v)
	}
	if _, knowsLane := v.Marks[id.Lane]; !knowsLane || id.New || id.Accepted {
		c.SetStart()
	}
	in, err := v.IntentOf(id.Lane)
	if err != nil {
		return err
	}
	if in != nil {
		if id.Forget && !in.Upserts {
			return errPartlyAppended
		}
		if id.Forget || id.New || id.Next.Seq >= in.Mark.Next {
			c.RemoveIntent()
		}
	}
	if id.Redelivers == 0 || !v.HasOwner() {
		return nil
	}
	return c.ExcuseFrom(v, id.Redelivers, func(topic string) bool { return provenance.IsRedelivered(ctx, topic) })
}

// Close implements [sinks.Sink].
func (s *TableSet) Close() error {
	s.lane = nil
	s.stranded = nil
	s.written = nil
	s.dropMembers(func(*member) bool { return true })
	s.ledger.close()
	return nil
}

// Claim implements [sinks.Claimant].
func (s *TableSet) Claim(ctx context.Context) (sinks.Claim, error) {
	v, err := s.ledger.loadOwned(ctx)
	if err != nil {
		return sinks.Claim{}, err
	}
	return v.Owner.Claim(), nil
}

// Marks implements [sinks.Adoptable].
func (s *TableSet) Marks(ctx context.Context) (all []sinks.Mark, _ error) {
	v, err := s.ledger.loadOwned(ctx)
	if err != nil {
		return nil, err
	}
	for _, lane := range slices.Sorted(maps.Keys(v.Marks)) {
		m, err := v.LedgerMark(lane)
		if err != nil {
			return nil, s.ledger.wrap(err)
		}
		all = append(all, m.ForLane(lane))
	}
	return all, nil
}

// Fence implements [sinks.Adoptable].
func (s *TableSet) Fence(ctx context.Context, id sinks.Identity) (final sinks.Mark, _ error) {
	v, err := s.ledger.loadOwned(ctx)
	if err != nil {
		return final, err
	}
	defer s.dropMembers(func(*member) bool { return true })
	id.Claimed = true
	l := &lane{id: id, uuid: v.UUID, format: state.LedgerFormat}
	err = s.takeOver(ctx, v, l, func(v *state.View) (state.Change, error) {
		c, untaken := l.claim(v)
		m, err := v.LedgerMark(id.Lane)
		m.Term = id.Term
		final = m.ForLane(id.Lane)
		return c, s.ledger.wrap(cmp.Or(untaken, err))
	})
	return final, err
}
