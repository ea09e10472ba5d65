package alter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// handOverWait is how long after its start a rewrite may delay Close. By then, either the statement
// is running and no longer needs its client, or its failure to acquire the table's lock has been
// recorded.
const handOverWait = 7 * time.Second

func errRewriting(table string) error {
	return fmt.Errorf("table %q is being rewritten, and delivery resumes when the rewrite has finished", table)
}

func (h *history) rewriteNotice() notice.Notice {
	text := fmt.Sprintf("is being rewritten since %s, as rewriteTables allows, to change these columns: %s",
		h.StartedAt.UTC().Format(time.RFC3339), strings.Join(h.Running, ", "))
	return planning.Finding{Code: notice.TableRewrite, Text: text, Next: "Wait until the rewrite has finished; delivery to the table then resumes"}.About(h.Table)
}

// rewriter runs a lane's full rewrites, one at a time, and tracks the rewrites that other lanes and
// nodes run. It is safe for concurrent use.
type rewriter struct {
	mu sync.Mutex
	// own is the latest rewrite that this lane has started, or nil.
	own *rewrite
	// seen describes the rewrites that were running at the last check.
	seen []notice.Notice
	// newest is the highest batch that has been attempted.
	newest uint64
}

// rewrite is the goroutine of one full rewrite.
type rewrite struct {
	table  string
	began  time.Time
	cancel context.CancelFunc
	done   chan struct{}
}

func (r *rewrite) isRunning() bool {
	if r == nil {
		return false
	}
	select {
	case <-r.done:
		return false
	default:
		return true
	}
}

func (w *rewriter) latest() *rewrite {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.own
}

// start calls run on a goroutine, unless an earlier call is still running.
func (w *rewriter) start(table string, run func(context.Context)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.own.isRunning() {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	own := &rewrite{table: table, began: time.Now(), cancel: cancel, done: make(chan struct{})}
	w.own = own
	go func() {
		defer close(own.done)
		defer cancel()
		run(ctx)
	}()
}

// stop ends the goroutine and waits for it. A statement that is already running continues on the
// server.
func (w *rewriter) stop() {
	own := w.latest()
	if own == nil {
		return
	}
	timer := time.AfterFunc(handOverWait-time.Since(own.began), own.cancel)
	defer timer.Stop()
	<-own.done
}

func (w *rewriter) notices() []notice.Notice {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.seen)
}

func (w *rewriter) show(notices ...notice.Notice) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen = notices
}

// isRepeated reports whether a batch may have been attempted before, and records this attempt.
func (w *rewriter) isRepeated(seq uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	repeated := seq <= w.newest
	w.newest = max(w.newest, seq)
	return repeated
}

// startRewrite applies changes in the background, where the sink's timeout does not apply.
func (ch *Changer) startRewrite(lg *ledger.Lane, t *sqlmodel.Table, changes []*change) {
	ch.rewriter.start(t.Name, func(ctx context.Context) {
		defer ch.rewriter.show()
		err := ch.ask(ctx, func(ctx context.Context, tx sqlmodel.Tx) error {
			return (&run{changer: ch, layout: ch.layout, ledger: lg, tx: tx, server: tx.(sqlmodel.LiveAlterer), table: t, changes: changes}).rewrite(ctx)
		})
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			ch.layout.Logger.Info("the sink is closing while its table is being rewritten; the database server continues the rewrite", "table", t.Name)
		} else {
			ch.layout.Logger.Warn("failed to rewrite the table", "table", t.Name, "error", err)
		}
	})
}

// rewrite runs a full rewrite. It records the start in the history before it runs the statement, so
// that a crash cannot cause the rewrite to run twice.
func (r *run) rewrite(ctx context.Context) error {
	name := r.table.Name
	logger := r.layout.Logger
	if ours, err := r.claimRewrite(ctx); !ours || err != nil {
		return err
	}
	r.changer.rewriter.show(r.history.rewriteNotice())
	logger.Info("rewriting the table", "table", name, "columns", strings.Join(r.history.Running, ", "))
	failure := r.alterServer(ctx, sqlmodel.FullRewrite, r.changes...)
	if sqlmodel.Lost.Is(failure) || (failure != nil && ctx.Err() != nil) {
		return failure // the server may still be working
	}
	if failure == nil {
		logger.Info("rewrote the table", "table", name, "duration", time.Since(r.history.StartedAt).Round(time.Second))
	}
	return errors.Join(failure, r.server.LockAlterations(ctx, name, func() error { return r.recordRewrite(ctx, failure) }))
}

// claimRewrite records in the history that this lane is starting the rewrite. It returns false if
// another lane has changed the table or its history since the survey.
func (r *run) claimRewrite(ctx context.Context) (ours bool, err error) {
	err = r.server.LockAlterations(ctx, r.table.Name, func() (err error) {
		if r.history, err = readHistory(ctx, r.tx, r.changer.store, r.table.Name); err != nil {
			return err
		}
		h := r.history
		now := time.Now()
		if len(h.Running) > 0 || h.pause(now) > 0 || slices.ContainsFunc(r.changes, func(c *change) bool { return h.hasStartedRewrite(c.ID()) }) {
			return nil
		}
		stored, err := r.tx.Describe(ctx, r.table.Name)
		if err != nil || !sqlmodel.SameDefinition(stored, r.table.Stored) {
			return err
		}
		for _, c := range r.changes {
			h.Running = append(h.Running, c.ID())
		}
		h.StartedAt = now
		ours = true
		return r.ledger.Notes().SaveHistory(ctx, r.tx, h.History)
	})
	return ours, err
}

// recordRewrite stores the outcome of a rewrite in the history. A failed rewrite may be repeated
// only if it did no work because it could not acquire the table's lock.
func (r *run) recordRewrite(ctx context.Context, failure error) error {
	h, err := readHistory(ctx, r.tx, r.changer.store, r.table.Name)
	if err != nil {
		return err
	}
	isBusy := errors.Is(failure, sqlmodel.ErrTableBusy)
	isLocked := isBusy || sqlmodel.LockWait.Is(failure)
	if isLocked {
		h.noteLockTimeout(time.Now(), isBusy)
	} else {
		h.clearLockTimeouts()
	}
	h.endRewrite(failure == nil || isLocked)
	return r.ledger.Notes().SaveHistory(ctx, r.tx, h.History)
}

// CheckRewrites fails while any lane or node is rewriting one of the sink's tables, and shows that
// rewrite in the status.
func (ch *Changer) CheckRewrites(ctx context.Context, tx sqlmodel.Tx) error {
	running, err := ch.findRewrites(ctx, tx)
	if err != nil || len(running) == 0 {
		return err
	}
	return errRewriting(running[0].Table)
}

func (ch *Changer) findRewrites(ctx context.Context, tx sqlmodel.Tx) (running []*history, err error) {
	server, isLive := tx.(sqlmodel.LiveAlterer)
	if !isLive || !ch.layout.Target.AddColumns {
		return nil, nil
	}
	histories, err := ch.store.Notes().Histories(ctx, tx)
	if err != nil {
		return nil, err
	}
	var notices []notice.Notice
	for _, note := range histories {
		h := &history{note}
		switch isRunning, err := h.isRewriting(ctx, server); {
		case err != nil:
			return nil, err
		case isRunning:
			running = append(running, h)
			notices = append(notices, h.rewriteNotice())
		}
	}
	ch.rewriter.show(notices...)
	return running, nil
}

// MayAwaitRewrite reports whether an attempt at a batch should call CheckOwnRewrite and CheckRewrites.
// It returns false for the first attempt, so that a healthy sink sends no query.
func (ch *Changer) MayAwaitRewrite(seq uint64) bool {
	return ch.layout.Traits.Server && ch.layout.Target.AddColumns && ch.rewriter.isRepeated(seq)
}

// CheckOwnRewrite fails while this lane is rewriting a table. It needs no connection.
func (ch *Changer) CheckOwnRewrite() error {
	if own := ch.rewriter.latest(); own.isRunning() {
		return errRewriting(own.table)
	}
	return nil
}

// RewriteNotices describes the rewrites that were running when the changer last looked.
func (ch *Changer) RewriteNotices() []notice.Notice { return ch.rewriter.notices() }

// RefreshRewrites ends the notices about the rewrites that other lanes or nodes have finished.
func (ch *Changer) RefreshRewrites(ctx context.Context, tx sqlmodel.Tx) error {
	if len(ch.rewriter.notices()) == 0 || ch.rewriter.latest().isRunning() {
		return nil
	}
	_, err := ch.findRewrites(ctx, tx)
	return err
}
