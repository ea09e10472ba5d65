package sqltest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// pool runs the cases in which several sinks share connections.
func (f *Flavor) pool(t *testing.T) {
	t.Run("Bounded", func(t *testing.T) { boundedPool(t, f.New(t)) })
	t.Run("Exhausted", func(t *testing.T) { exhaustedPool(t, f.New(t)) })
	t.Run("LockedTables", func(t *testing.T) { lockedTables(t, f.New(t)) })
	t.Run("Overlap", func(t *testing.T) { pooledOverlap(t, f.New(t)) })
	t.Run("FencingWhenFull", func(t *testing.T) { fencingWhenFull(t, f.New(t)) })
	t.Run("EvictionSparesOthers", func(t *testing.T) { evictionSparesOthers(t, f.New(t)) })
	t.Run("SharedWatch", func(t *testing.T) { sharedWatch(t, f.New(t)) })
}

// node builds sinks that share one pool, and counts what they do.
type node struct {
	t     *testing.T
	db    *DB
	limit int
	pools sqlsink.Pools

	mu         sync.Mutex
	open, peak int
	steps      map[string]int
}

func (d *DB) node(t *testing.T, limit int) *node {
	n := &node{t: t, db: d, limit: limit, steps: map[string]int{}}
	t.Cleanup(func() {
		n.pools.Close()
		if n.open != 0 || n.peak > limit {
			t.Errorf("%d connections were open at once, and %d still are; the limit is %d", n.peak, n.open, limit)
		}
	})
	return n
}

// sink builds a sink that receives lines id,n.
func (n *node) sink(target sqlsink.Target) sinks.Sink {
	cfg := n.db.Config(n.db.Addr, n.db.Space, target, sinks.Env{Mapper: Script{"id", "n"}})
	key, err := cfg.Pooler.PoolKey()
	Must(n.t, err)
	n.pools.SetLimits(map[sqlsink.PoolKey]int{key: n.limit})
	cfg.Dialect = counted{cfg.Dialect, n}
	sink, err := sqlsink.NewServer(cfg)
	Must(n.t, err)
	sink.(sqlsink.ServerSink).UsePools(&n.pools)
	n.t.Cleanup(func() { _ = sink.Close() })
	return sink
}

// awaitSteps waits until the sinks have begun a step of this name a number of times.
func (n *node) awaitSteps(name string, times int) {
	await.That(n.t, "the step "+name, func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.steps[name] >= times
	})
}

type counted struct {
	sqlsink.Dialect
	node *node
}

func (d counted) Dial(ctx context.Context, mark sqlsink.Mark) (sqlsink.Conn, error) {
	conn, err := d.Dialect.Dial(ctx, mark)
	if err != nil {
		return nil, err
	}
	d.node.mu.Lock()
	defer d.node.mu.Unlock()
	d.node.open++
	d.node.peak = max(d.node.peak, d.node.open)
	return countedConn{conn, d.node}, nil
}

type countedConn struct {
	sqlsink.Conn
	node *node
}

func (c countedConn) Step(ctx context.Context, name string, op func(context.Context, sqlsink.Tx) error) error {
	c.node.mu.Lock()
	c.node.steps[name]++
	c.node.mu.Unlock()
	return c.Conn.Step(ctx, name, op)
}

func (c countedConn) Close() {
	c.Conn.Close()
	c.node.mu.Lock()
	defer c.node.mu.Unlock()
	c.node.open--
}

// keyedTable creates a table, and returns the target that upserts into it.
func (d *DB) keyedTable(t *testing.T, name string) sqlsink.Target {
	d.Exec(t, "CREATE TABLE "+name+" (id INT PRIMARY KEY, n INT)")
	return ByID(name)
}

// holdInSettle starts a delivery, and returns once its transaction has written the line.
func holdInSettle(t *testing.T, sink sinks.Sink, seq uint64, line string) (finish func() error) {
	reached, resume, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		done <- sink.Deliver(context.Background(), sinktest.NewBatch(1, seq, Lines(line)), func(context.Context, []record.Refusal) error {
			close(reached)
			<-resume
			return nil
		})
	}()
	select {
	case <-reached:
	case err := <-done:
		t.Fatal(err)
	}
	return func() error { close(resume); return <-done }
}

func boundedPool(t *testing.T, d *DB) {
	const tables = 6
	n := d.node(t, 2)
	var all []sinks.Sink
	for i := range tables {
		all = append(all, n.sink(d.keyedTable(t, fmt.Sprint("t", i))))
	}
	var running sync.WaitGroup
	for i, sink := range all {
		running.Go(func() {
			if _, err := sink.(sinks.Claimant).Claim(t.Context()); !errors.Is(err, sinks.ErrAbsent) {
				t.Errorf("an unclaimed table gave %v", err)
			}
			err := sink.Open(t.Context(), Identity(1, 1))
			for seq := uint64(1); seq <= 2 && err == nil; seq++ {
				err = <-Start(t.Context(), sink, 1, seq, fmt.Sprint(seq, ",", i))
			}
			if err == nil {
				_, err = sink.(sinks.Adoptable).Marks(t.Context())
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	for i := range tables {
		d.Expect(t, fmt.Sprint("SELECT * FROM t", i, " ORDER BY id"), fmt.Sprintf("1|%d 2|%[1]d", i))
	}
}

func exhaustedPool(t *testing.T, d *DB) {
	n := d.node(t, 2)
	open := func(name string) sinks.Sink { return Open(t, n.sink(d.keyedTable(t, name)), 1, 1) }
	a, b, c := open("a"), open("b"), open("c")
	finishA, finishB := holdInSettle(t, a, 1, "1,1"), holdInSettle(t, b, 1, "1,1")
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	err := <-Start(ctx, c, 1, 1, "1,1")
	Must(t, errors.Join(finishA(), finishB()))
	Temporary(t, err)
	if !strings.Contains(err.Error(), "pool is exhausted") || !strings.Contains(err.Error(), "maxConnections") {
		t.Errorf("the error does not name the pool and its setting: %v", err)
	}
}

// lockedTables: more sinks are blocked than the pool has connections. Another sink still delivers,
// and the blocked ones report no error and settle once.
func lockedTables(t *testing.T, d *DB) {
	n := d.node(t, 2)
	healthy := Open(t, n.sink(d.keyedTable(t, "healthy")), 1, 1)
	names := []string{"a", "b", "c"}
	var blocked []sinks.Sink
	for _, name := range names {
		blocked = append(blocked, Open(t, n.sink(d.keyedTable(t, name)), 1, 1))
	}
	migration, err := d.SQL.BeginTx(t.Context(), nil)
	Must(t, err)
	var settles atomic.Int32
	done := make(chan error, len(names))
	for i, name := range names {
		_, err := migration.ExecContext(t.Context(), "INSERT INTO "+name+" VALUES (1, 0)")
		Must(t, err)
		go func() {
			done <- blocked[i].Deliver(t.Context(), sinktest.NewBatch(1, 1, Lines("1,1")), func(context.Context, []record.Refusal) error {
				settles.Add(1)
				return nil
			})
		}()
	}
	n.awaitSteps("rows", 2)
	Deliver(t, healthy, 1, 1, Lines("1,1"))
	Must(t, migration.Commit())
	for range names {
		Must(t, <-done)
	}
	if int(settles.Load()) != len(names) {
		t.Errorf("%d batches settled %d times", len(names), settles.Load())
	}
	d.Expect(t, "SELECT a.n + b.n + c.n FROM a, b, c", "3")
}

// pooledOverlap: later batches wait in settle, and must leave a connection to the earlier ones
// whichever starts first.
func pooledOverlap(t *testing.T, d *DB) {
	const batches = 4
	n := d.node(t, 2)
	names := []string{"a", "b", "c"}
	var running sync.WaitGroup
	for _, name := range names {
		d.Exec(t, "CREATE TABLE "+name+" (id INT, n INT)")
		sink := Open(t, n.sink(sqlsink.Target{Table: name, Mode: sqlsink.Insert}), 1, 1)
		earlier := make(chan struct{})
		close(earlier)
		for seq := uint64(1); seq <= batches; seq++ {
			turn, done := earlier, make(chan struct{})
			earlier = done
			running.Go(func() {
				defer close(done)
				deliverInTurn(t, sink, seq, turn)
			})
		}
	}
	running.Wait()
	for _, name := range names {
		d.Expect(t, "SELECT id FROM "+name+" ORDER BY id", "1 2 3 4")
	}
}

// deliverInTurn settles once turn is closed, and repeats a batch that had to yield to an earlier one.
func deliverInTurn(t *testing.T, sink sinks.Sink, seq uint64, turn <-chan struct{}) {
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	settle := func(ctx context.Context, _ []record.Refusal) error {
		select {
		case <-turn:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	for {
		err := sink.Deliver(ctx, sinktest.NewBatch(1, seq, Lines(fmt.Sprint(seq, ",0"))), settle)
		if err == nil {
			return
		}
		if !strings.Contains(err.Error(), "an earlier batch must write") {
			t.Error(err)
			return
		}
	}
}

// fencingWhenFull: every connection of the new leader's node waits for the lock of the old leader.
func fencingWhenFull(t *testing.T, d *DB) {
	totals := d.keyedTable(t, "totals")
	totals.Mode, totals.DeleteOnNil, totals.Update = sqlsink.Accumulate, false, map[string]string{"n": "n + excluded.n"}
	older, newer := d.node(t, 2), d.node(t, 2)
	deposed := Open(t, older.sink(totals), 1, 1)
	var lanes []sinks.Sink
	for i := range uint32(2) {
		sink, id := newer.sink(totals), Identity(1, 1)
		id.Lane += i + 1
		id.Next.Lane = id.Lane
		Must(t, sink.Open(t.Context(), id))
		lanes = append(lanes, sink)
	}
	finishDeposed := holdInSettle(t, deposed, 1, "1,100")
	done := make(chan error, len(lanes))
	for i, sink := range lanes {
		batch := sinktest.NewBatch(1, 1, Lines("1,1"))
		batch.ID.Lane += uint32(i + 1)
		go func() { done <- sink.Deliver(t.Context(), batch, sinktest.Accept) }()
	}
	newer.awaitSteps("lock", 2)
	Deliver(t, Open(t, newer.sink(totals), 2, 1), 2, 1, Lines("1,10"))
	Must(t, errors.Join(<-done, <-done))
	if finishDeposed() == nil {
		t.Error("the deposed leader has committed")
	}
	d.Expect(t, "SELECT n FROM totals", "12")
}

// evictionSparesOthers: the connection that a deposed leader used last now serves another sink.
func evictionSparesOthers(t *testing.T, d *DB) {
	older, moved := d.node(t, 2), d.keyedTable(t, "moved")
	other := Open(t, older.sink(d.keyedTable(t, "other")), 1, 1)
	Deliver(t, Open(t, older.sink(moved), 1, 1), 1, 1, Lines("1,1"))
	finish := holdInSettle(t, other, 1, "1,1")
	Open(t, d.node(t, 2).sink(moved), 2, 2)
	Must(t, finish())
	if older.peak != 1 {
		t.Errorf("the sinks used %d connections instead of sharing one", older.peak)
	}
}

func sharedWatch(t *testing.T, d *DB) {
	const tables = 6
	proxy, n := d.Proxy(t), d.node(t, 2)
	var all []sinks.Sink
	for i := range tables {
		all = append(all, Open(t, n.sink(d.keyedTable(t, fmt.Sprint("t", i))), 1, 1))
	}
	watch := func(i int) error { return all[i].(sinks.Watcher).Watch(t.Context()) }
	var queries atomic.Int32
	proxy.Judge(func(_ context.Context, sent []byte) testserver.Verdict {
		if bytes.Contains(sent, []byte("SELECT")) {
			queries.Add(1)
		}
		return testserver.Pass
	})
	for i := range tables {
		Must(t, watch(i))
	}
	if got := queries.Load(); got == 0 || got >= tables {
		t.Errorf("%d sinks sent %d queries", tables, got)
	}

	// The snapshot is older than the commit, which is no sign of a restore.
	Must(t, watch(0))
	Deliver(t, all[1], 1, 1, Lines("1,1"))
	Must(t, watch(1))

	Open(t, d.node(t, 2).sink(ByID("t3")), 2, 1)
	d.Exec(t, "DROP TABLE t2", "UPDATE forebay_lanes SET had = 0")
	Must(t, watch(0))
	if err := watch(1); err == nil || !strings.Contains(err.Error(), "restored from a backup") {
		t.Errorf("a restore gave %v", err)
	}
	if watch(2) == nil {
		t.Error("a dropped table was not detected")
	}
	if err := watch(3); !errors.Is(err, sinks.ErrFenced) {
		t.Errorf("a higher term gave %v", err)
	}
}
