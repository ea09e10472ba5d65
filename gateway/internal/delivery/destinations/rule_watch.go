package destinations

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/delivery/hiding"
	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/internal/record"
)

const (
	// compareEvery is the time between two comparisons of the rules with the tables, while there is a warning.
	compareEvery = 30 * time.Second
	// ruleCheckTimeout bounds a comparison, and the examination of a sample. Deliveries wait for both.
	ruleCheckTimeout = 5 * time.Second

	// A sample consists of the first records of a delivery.
	sampleEvery                   = 10 * time.Minute
	sampleRecords, maxSampledSize = 8, 64 << 10
)

// ruleWatch raises and ends the warnings of package hiding for one sink in one lane. They are saved with
// the notices of the mapping. It is safe for concurrent use.
type ruleWatch struct {
	live *reloadable
	// mayWrite is true once the log knows of the rules in force, or need not know of them.
	mayWrite atomic.Bool
	// sampleAt is when the next sample is due, or nil if the mapping hides nothing.
	sampleAt atomic.Pointer[time.Time]

	mu sync.Mutex
	// compareAt is when the next comparison is due, or zero if none is.
	compareAt time.Time
}

// opened runs after each opening, and before its first delivery.
func (w *ruleWatch) opened(ctx context.Context) {
	settings := w.live.now.Load().settings
	w.mayWrite.Store(!hiding.MayKeepKeys(settings))
	w.sampleAt.Store(nil)
	if settings.Mapping != nil && settings.Mapping.Hides() {
		w.sampleAt.Store(new(time.Time))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.compare(ctx)
}

// compareIfDue follows deliveries and checks.
func (w *ruleWatch) compareIfDue(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.compareAt.IsZero() && time.Now().After(w.compareAt) {
		w.compare(ctx)
	}
}

// compare requires the lock. A failure leaves the notices as they are, and never stops a delivery.
func (w *ruleWatch) compare(ctx context.Context) {
	r, now := w.live, w.live.now.Load()
	w.compareAt = time.Time{}
	ofAll, topics := CompareRules(r.cl.copies(), r.cl.config, r.name, r.name)
	ofAll.Settings = now.settings
	var found hiding.Result
	if now.sink.Diagnostics.Checker != nil && ofAll.IsNeeded() {
		var err error
		if found, err = w.compareTables(ctx, ofAll, topics); err != nil {
			r.cl.logger.Warn("failed to compare the rules that hide fields with the sink's tables; retrying", "sink", r.name, "lane", r.cl.number, "error", err)
			w.compareAt = time.Now().Add(compareEvery)
			return
		}
	}
	set, all := now.notices.sources.Load().mapping, slices.Concat(found.Splits, found.Misfits)
	set.End(func(n notice.Lasting) bool {
		return (n.Code == notice.KeyRuleChanged || n.Code == notice.MaskUnfit) && !slices.Contains(all, n.Notice)
	})
	for _, n := range all {
		set.Raise(notice.Lasting{Notice: n})
		w.compareAt = time.Now().Add(compareEvery)
	}
}

// compareTables forgets the rules that no longer matter, and returns the result for the lane's other rules.
func (w *ruleWatch) compareTables(ctx context.Context, ofAll hiding.Comparison, topics []string) (found hiding.Result, _ error) {
	r := w.live
	tables, hasTables, err := w.readTables(ctx, topics)
	if !hasTables || err != nil {
		return found, err
	}
	var harmless []uint32
	for _, rules := range ofAll.Written {
		// If each node has its own destination, this one says nothing about the others.
		if !rules.Equal(hiding.RulesOf(ofAll.Settings.Mapping)) && !ofAll.Conflicts(rules, tables) && r.cl.shared(r.name) {
			harmless = append(harmless, rules.Sum())
		}
	}
	err = r.changeWritings(ctx, func(own *writings, now written) {
		if now.Rewind != "" && len(harmless) > 0 {
			own.Cleared = cleared{now.Rewind, harmless}
		}
		own.supersede(now, func(entry written) bool {
			return slices.Contains(harmless, entry.Rules.Sum()) || w.isClearedElsewhere(entry, now.Rewind)
		})
		for _, rules := range ofAll.Infer(tables) {
			own.add(rules, now.Rewind)
		}
		ofLane := ofAll
		ofLane.Written = own.rules()
		found = ofLane.With(tables)
	})
	return found, err
}

// readTables uses a separate instance of the sink, because the open one may be delivering.
func (w *ruleWatch) readTables(ctx context.Context, topics []string) (_ []preflight.Outline, hasTables bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, ruleCheckTimeout)
	defer cancel()
	sink, err := w.live.cl.Build(ctx, w.live.name, w.live.now.Load().settings)
	if err != nil {
		return nil, false, err
	}
	defer func() { _ = sink.Close() }() // it has written nothing
	return preflight.Outlines(ctx, sink.Diagnostics.Checker, topics)
}

func (w *ruleWatch) isClearedElsewhere(entry written, lastRewind string) bool {
	return slices.ContainsFunc(w.live.cl.copies(), func(l logState) bool {
		h, _ := holdersOf(l, w.live.name)
		return h.Cleared.covers(entry, lastRewind)
	})
}

// dismiss accepts the rows of earlier rules, if the codes select a warning about them.
func (w *ruleWatch) dismiss(ctx context.Context, codes []notice.Code) error {
	isSelected := len(codes) == 0 || slices.Contains(codes, notice.KeyRuleChanged)
	if !isSelected || w.live.now.Load().notices.sources.Load().mapping.Count(notice.KeyRuleChanged) == 0 {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.live.changeWritings(ctx, func(own *writings, now written) { own.supersede(now, func(written) bool { return true }) })
}

// observe makes the log record the rules before the sink reads its first record, and collects a sample if
// one is due. The caller passes that sample to examine after the delivery.
func (w *ruleWatch) observe(b *record.Batch) (sample *[]record.Record) {
	due := w.sampleAt.Load()
	isDue := due != nil && time.Now().After(*due)
	if w.mayWrite.Load() && !isDue {
		return nil
	}
	sample = new([]record.Record)
	see := func(ctx context.Context, rec *record.Record) error {
		if isDue && len(*sample) < sampleRecords && rec.Size() <= maxSampledSize {
			*sample = append(*sample, *record.Clone(rec))
		}
		return w.beforeWriting(ctx)
	}
	read, readAll := b.Read, b.ReadAll
	b.Read = func(ctx context.Context, each func(*record.Record) error) error {
		return read(ctx, func(rec *record.Record) error {
			if err := see(ctx, rec); err != nil {
				return err
			}
			return each(rec)
		})
	}
	if readAll != nil {
		b.ReadAll = func(ctx context.Context, each func(*record.Record, record.Presence) error) error {
			return readAll(ctx, func(rec *record.Record, presence record.Presence) error {
				if err := see(ctx, rec); err != nil {
					return err
				}
				return each(rec, presence)
			})
		}
	}
	return sample
}

func (w *ruleWatch) beforeWriting(ctx context.Context) error {
	if w.mayWrite.Load() {
		return nil
	}
	err := w.live.changeWritings(ctx, func(own *writings, now written) { own.add(now.Rules, now.Rewind) })
	w.mayWrite.Store(err == nil)
	return err
}

// examine looks for hidden values in the keys and headers of a sample, which may be nil.
func (w *ruleWatch) examine(ctx context.Context, sample *[]record.Record) {
	if sample == nil || len(*sample) == 0 {
		return
	}
	w.sampleAt.Store(new(time.Now().Add(sampleEvery)))
	ctx, cancel := context.WithTimeout(ctx, ruleCheckTimeout)
	defer cancel()
	now := w.live.now.Load()
	hiding.FindLeaks(ctx, now.settings, *sample, now.notices.sources.Load().mapping)
}
