package destinations

import (
	"context"
	"errors"
	"sync/atomic"

	"forebay/batcher"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
)

// reloadable is a sink that is rebuilt when its settings change. A mapping never changes within an
// attempt: the next attempt asks for the sink to be opened again.
//
// Only the batcher gets it. It is no sinks.Sink, so it cannot be mistaken for the sink itself.
type reloadable struct {
	cl   *claimer
	name string
	now  atomic.Pointer[builtSink]

	unmarked unmarked
	rules    ruleWatch
	again    *redelivery
	history  *backfill.Source
}

// builtSink is a sink with the settings that it was built from.
type builtSink struct {
	sink     *sinkbuild.Sink
	settings *config.Sink
	open     func(context.Context, record.BatchID) error
	// completer is nil unless sink is a stand-in.
	completer *sinkbuild.Completer
	notices   *noticeStore
}

// reloadable builds a sink from the settings in force.
func (cl *claimer) reloadable(name string) (*reloadable, error) {
	r := &reloadable{cl: cl, name: name, unmarked: unmarked{name: name, lane: cl.lane, set: cl.term.Set}}
	r.rules.live = r
	r.again = &redelivery{live: r, feed: NewFeed(cl.led, name, cl.topics(name))}
	r.history = cl.historyOf(name)
	r.history.NewKeyCheck = r.newKeyCheck
	r.history.MayDelete = func() bool { return r.now.Load().sink.Repair.MayDelete() }
	return r, r.build()
}

func (r *reloadable) build() error {
	settings, _ := r.cl.sinks.Settings(r.name)
	place := noticePlace{sink: r.name, lane: r.cl.lane, set: r.cl.term.Set, allRun07: func() bool { return r.cl.allRun(version07) }}
	notices := newNoticeStore(place, settings)
	build := func(c config.Sink) (*sinkbuild.Sink, error) {
		sink, err := r.cl.sinks.Build(r.name, c)
		if err == nil {
			notices.watch(c.Fetched, &sink.Diagnostics)
		}
		return sink, err
	}
	compiled, err := withMapper(*settings)
	if err != nil {
		return err
	}
	sink, err := build(compiled)
	if err != nil {
		return err
	}
	built := &builtSink{sink: sink, settings: settings, open: r.cl.opener(r.name, settings, sink, r.complete), notices: notices}
	if sinkbuild.LacksColumns(*settings) {
		built.completer = &sinkbuild.Completer{Settings: *settings, Build: build}
	}
	if r.now.Load() != nil { // otherwise the claim does that
		notices.restore()
	}
	r.now.Store(built)
	return nil
}

// withMapper compiles the mapping ahead of the sink, so that the caller can read its notices. It
// leaves a mapping whose columns come from a registry to the [sinkbuild.Completer].
func withMapper(c config.Sink) (_ config.Sink, err error) {
	if !sinkbuild.LacksColumns(c) {
		c.Fetched, err = sinkbuild.Mapper(c.Mapping)
	}
	return c, err
}

// complete returns the sink to open. It first replaces a stand-in.
func (r *reloadable) complete(ctx context.Context) (*sinkbuild.Sink, error) {
	now := r.now.Load()
	if now.completer == nil {
		return now.sink, nil
	}
	sink, err := now.completer.Complete(ctx)
	if err == nil {
		r.now.Store(&builtSink{sink: sink, settings: now.settings, open: now.open, notices: now.notices})
	}
	return sink, err
}

func (r *reloadable) stale() bool {
	settings, _ := r.cl.sinks.Settings(r.name)
	now := r.now.Load()
	return now.settings != settings || now.notices.wasDismissed.Load()
}

func (r *reloadable) open(ctx context.Context, next record.BatchID) error {
	if r.stale() {
		if err := errors.Join(r.close(), r.build()); err != nil {
			return err
		}
	}
	next, err := r.beforeOpening(ctx, next)
	if err != nil {
		return err
	}
	defer r.saveNotices(ctx)
	if err := r.now.Load().open(ctx, next); err != nil {
		return err
	}
	if !sinks.IsProbe(ctx) && !r.cl.rewinding {
		r.rules.opened(ctx)
	}
	return nil
}

func (r *reloadable) close() error {
	r.again.close()
	r.history.Close()
	return r.now.Load().sink.Close()
}

// Deliver implements batcher.Sink.
func (r *reloadable) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if r.stale() {
		return sinks.Reopen(errors.New("the mapping has changed; reopening the sink"))
	}
	now := r.now.Load()
	// Another lane may have begun to use another key since this one was opened.
	if err := r.cl.checkHashKey(ctx, r.name, now.settings); err != nil {
		return err
	}
	sink := now.sink
	if r.cl.storesPositions(r.name, sink) {
		settle = r.cl.withPositions(r.name, &b, settle)
	}
	if err := r.again.annotate(ctx, &b); err != nil {
		return err
	}
	sample := r.rules.observe(&b)
	// A leader of 0.3 would take the missing marks for a restore.
	mayOmitMarks := r.cl.exactlyOnce(r.name) && r.cl.allRun(version04)
	err := r.unmarked.deliver(ctx, sink, b, now.notices.savingFirst(r.unlessStale(settle)), mayOmitMarks)
	if err == nil {
		r.rules.examine(ctx, sample)
		r.rules.compareIfDue(ctx)
	}
	r.saveNotices(ctx)
	var blocked *batcher.BlockedError
	if _, rejected := r.cl.sinks.Settings(r.name); rejected != nil && errors.As(err, &blocked) {
		// This changes a copy, which the status shows.
		blocked.First.Reason += "; " + rejected.Error()
	}
	return r.cl.noteFence(ctx, r.name, err)
}

// emptyBatches returns nil if the sink needs every batch.
func (r *reloadable) emptyBatches() batcher.EmptyBatches {
	if !r.now.Load().settings.OmitsEmptyBatches {
		return nil
	}
	return r
}

// Excuse implements batcher.EmptyBatches. A leader of 0.5 would take the missing marks for a
// restore, and a changed mapping is only applied by a delivery.
func (r *reloadable) Excuse(ctx context.Context, last uint64) (bool, error) {
	if !r.cl.allRun(version06) || r.stale() {
		return false, nil
	}
	if err := r.unmarked.note(ctx, last, true); err != nil {
		return false, err
	}
	r.again.advanced(last + 1)
	return true, nil
}

// TrialsStore tells the batcher whether the destination stores what the search for a poison record
// sends.
func (r *reloadable) TrialsStore() bool {
	now := r.now.Load()
	return now.sink.Delivery.TrialsStore(now.settings.WritesFirst)
}

// Advanced implements batcher.Advancer.
func (r *reloadable) Advanced(ctx context.Context, next, oldest record.BatchID) error {
	r.again.advanced(next.Seq)
	if err := r.cl.endNarrowing(ctx, r.name, next.Seq); err != nil {
		return err
	}
	return r.cl.noteFence(ctx, r.name, r.now.Load().sink.Delivery.Advanced(ctx, next, oldest))
}

// Watch implements batcher.Watcher.
func (r *reloadable) Watch(ctx context.Context) error {
	defer r.saveNotices(ctx)
	err := r.now.Load().sink.Delivery.Watch(ctx)
	if err == nil {
		r.rules.compareIfDue(ctx)
	}
	return r.cl.noteFence(ctx, r.name, err)
}

// saveNotices follows each call to the sink. After a failure, the notices stay in memory, and the
// next call saves them.
func (r *reloadable) saveNotices(ctx context.Context) { _ = r.now.Load().notices.save(ctx) }

// ListNotices gives the batcher the notices of the sink and its mapping.
func (r *reloadable) ListNotices() []notice.Notice { return r.now.Load().notices.list() }

// DismissNotices serves `forebay sinks dismiss`.
func (r *reloadable) DismissNotices(ctx context.Context, codes []notice.Code) ([]notice.Code, error) {
	if err := r.rules.dismiss(ctx, codes); err != nil {
		return nil, err
	}
	return r.now.Load().notices.dismiss(ctx, codes)
}

// UnstoredFields gives the batcher the number of fields that those notices report as not stored.
func (r *reloadable) UnstoredFields() int { return r.now.Load().notices.unstoredFields() }

// NoteAcceptance receives the counts of each delivery from the batcher.
func (r *reloadable) NoteAcceptance(ctx context.Context, delivery record.Acceptance) {
	if r.now.Load().notices.refusals.add(delivery) {
		r.saveNotices(ctx)
	}
}

// MostlyRefused tells the batcher whether the sink has refused most of its recent records.
func (r *reloadable) MostlyRefused() (recent record.Acceptance, mostly bool) {
	recent = r.now.Load().notices.refusals.recent()
	return recent, isMostlyRefused(recent)
}
