package destinations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/sinks"
)

// errDestination adds the sink's name to an error.
func errDestination(name string, err error) error { return fmt.Errorf("sink %s: %w", name, err) }

// Lead is a term of one lane.
type Lead struct {
	Lane  *replicate.Lane
	Term  *replicate.Term
	State *LaneState
	// LastResort says that this node declined the lane, and that no other node took it. A known
	// sink whose destination is foreign or absent then fails alone.
	LastResort bool
	// Consuming returns the test for the topics that the term's running receivers consume, or nil
	// if there are no receivers yet. The field may be nil too.
	Consuming func() func(topic string) bool
	// IsDeleted reports whether Kafka is known to have deleted a topic of the log. It may be nil.
	IsDeleted func(topic string) bool
}

// claimer joins the configured sinks with the cursors of one lane, for one term.
type claimer struct {
	*Registry
	*LaneState
	lane       logState
	led        *replicate.Lane    // nil if the claimer only reads
	term       *replicate.Term    // nil if the claimer only reads
	positions  *positions.Tracker // nil if the claimer only reads
	consuming  func() func(topic string) bool
	isDeleted  func(topic string) bool
	number     uint32
	logID      string
	lastResort bool
	rewinding  bool // its openings are followed by no delivery
}

// Claim builds every configured sink for a term, and gives new ones a cursor.
//
// It refuses an exactly-once sink that points to another destination. It also refuses a
// destination that is foreign, or ahead of the log. A refused new sink gets no cursor, because the
// log would tie it to that destination and wait for it.
//
// A sink that a reload has added does not fail the term for getting no cursor. It is left out of
// the result, and the caller claims it again with ClaimSink.
func (r *Registry) Claim(ctx context.Context, lead Lead) ([]batcher.SinkConfig, error) {
	cl := r.claimer(lead)
	_, _ = cl.claim(ctx, r.Unclaimed(lead.Lane)) // ClaimSink reports what fails here
	left := r.Unclaimed(lead.Lane)
	names := slices.Sorted(maps.Keys(r.config.Sinks))
	return cl.claim(ctx, slices.DeleteFunc(names, func(name string) bool { return slices.Contains(left, name) }))
}

// Unclaimed lists the sinks that a reload has added, and that have no cursor in a lane. It lists
// none for a lane without any cursor. Such a lane does not begin its work without a sink.
func (r *Registry) Unclaimed(l *replicate.Lane) []string {
	return slices.DeleteFunc(slices.Clone(r.added), func(name string) bool {
		_, known := l.Sink(name)
		return known || len(l.Sinks()) == 0
	})
}

// ClaimSink is Claim for one sink, in a term that is at work. The sink must not be running.
func (r *Registry) ClaimSink(ctx context.Context, lead Lead, name string) (batcher.SinkConfig, error) {
	cl := r.claimer(lead)
	if known, there := cl.lane.Sink(name); there {
		if place, _ := cl.places.Load(name); place != known.Destination {
			cl.opened.Delete(name) // this process has opened another place
		}
	} else {
		cl.opened.Delete(name) // a removed sink may have had the name
	}
	configured, err := cl.claim(ctx, []string{name})
	if err != nil {
		return batcher.SinkConfig{}, err
	}
	return configured[0], nil
}

func (r *Registry) claimer(lead Lead) *claimer {
	identity, _ := lead.Lane.Identity()
	return &claimer{
		Registry: r, LaneState: lead.State, lane: lead.Lane, led: lead.Lane, term: lead.Term, positions: lead.State.tracker(lead.Lane),
		number: identity.Lane, logID: identity.LogID.String(), lastResort: lead.LastResort, consuming: lead.Consuming,
		isDeleted: lead.IsDeleted,
	}
}

// misrouted refuses a topic that a sink can never get: nobody reads it, and the log has nothing of
// it. A topic that is merely no longer read is fine, because the sink gets what the log still has.
func (cl *claimer) misrouted(name string) error {
	for _, topic := range cl.feeders.UnreadTopics(name) {
		if !slices.ContainsFunc(cl.lane.Topics(), record.SelectTopics(cl.config.Sinks[name].SelectorsOf(topic))) {
			return fmt.Errorf("the sink's topics include %q, but %s does not, and the log contains no records of that topic, "+
				"so the sink would silently receive nothing from it. Correct the topic name in one of the two settings", topic, cl.config.TopicsKey())
		}
	}
	return nil
}

func (cl *claimer) claim(ctx context.Context, names []string) ([]batcher.SinkConfig, error) {
	var configured []batcher.SinkConfig
	var made []*sinkbuild.Sink
	for _, name := range names {
		c := cl.config.Sinks[name]
		if err := cl.misrouted(name); err != nil {
			return nil, errDestination(name, err)
		}
		live, err := cl.reloadable(name)
		if err != nil {
			return nil, errDestination(name, err)
		}
		sink := live.now.Load().sink
		if err := checkOverlap(&c, sink); err != nil {
			return nil, errDestination(name, err)
		}
		if err := cl.recognize(ctx, name, sink); err != nil {
			return nil, errDestination(name, err)
		}
		live.now.Load().notices.restore() // a rename has copied them by now
		if err := cl.checkLettersOnly(ctx, name); err != nil {
			return nil, errDestination(name, err)
		}
		made = append(made, sink)
		configured = append(configured, batcher.SinkConfig{
			Name: name, Topics: cl.topics(name), Guarantee: batcher.Guarantee(c.Delivery), Refused: batcher.Policy(c.Refused),
			Timeout: time.Duration(c.Timeout), Backoff: batcher.Backoff{Initial: time.Duration(c.Backoff.Initial), Max: time.Duration(c.Backoff.Max)},
			Concurrency: c.Concurrency, Speculation: speculationOf(c.Speculation), MaxRate: float64(c.MaxRate),
			Gather: cl.gatherOf(name), OpenBatches: sink.Delivery.TakesOpenBatches, Sink: live, Open: live.open, Close: live.close,
			Rewind: live.again, Backfill: live.history, RefuseAfter: time.Duration(c.RefuseAfter),
			CatchesUp: c.CatchesUpInRuns, Empty: live.emptyBatches(),
		})
	}
	errs := cl.probeAll(ctx, configured)
	var enrolling sync.WaitGroup // so that the entries of many sinks share a sync
	for i := range configured {
		if errs[i] == nil {
			enrolling.Go(func() { errs[i] = cl.enroll(ctx, &configured[i], made[i]) })
		}
	}
	enrolling.Wait()
	var refused []refusal
	for i, err := range errs {
		if err != nil {
			refused = append(refused, cl.refuseClaim(ctx, configured[i].Name, made[i], err))
		}
	}
	var all error
	for _, err := range mergeRefusals(refused) {
		if all != nil {
			err = fmt.Errorf("%w; %w", all, err)
		}
		all = err
	}
	return configured, all
}

// recognize runs before anything is opened. It checks that an exactly-once sink still points to
// its destination, whether a new sink is a renamed one, and where it begins.
func (cl *claimer) recognize(term context.Context, name string, sink *sinkbuild.Sink) error {
	if err := cl.forgetNamesake(term, name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(term, OpenTimeout)
	defer cancel()
	if known, there := cl.lane.Sink(name); there && cl.exactlyOnce(name) && !known.Paused {
		if place, found := cl.places.Load(name); found {
			err := cl.checkMove(ctx, cl.lane, known, sink, place.(string))
			cl.moveChecks.Store(name, moveCheck{place.(string), err})
			if err != nil {
				return err
			}
		}
	}
	if err := cl.checkNeighbours(ctx, name, sink); err != nil {
		return err
	}
	if was := cl.formerName(ctx, name, sink); was != "" {
		return cl.rename(ctx, name, was, sink)
	}
	if err := cl.planBackfill(term, name); err != nil {
		return err
	}
	return cl.planStart(term, name)
}

// forgetNamesake removes the values that the log has under the name of a new sink. A crash may have
// interrupted the removal of an earlier sink with that name, or an earlier attempt to add this one.
func (cl *claimer) forgetNamesake(ctx context.Context, name string) error {
	if _, known := cl.lane.Sink(name); known || cl.renameHasBegun(name) {
		return nil
	}
	cl.opened.Delete(name) // the holder that an earlier opening has recorded is removed too
	return sinkstate.Forget(ctx, cl.term, name)
}

// enroll records what the log needs to know of a probed sink: a cursor if it is new, a mark if it
// did not answer, and its topics.
func (cl *claimer) enroll(ctx context.Context, c *batcher.SinkConfig, sink *sinkbuild.Sink) error {
	if _, known := cl.lane.Sink(c.Name); !known {
		if _, opened := cl.opened.Load(c.Name); !opened {
			// Record that nothing was delivered yet, whatever the destination turns out to hold.
			// A leader of 0.2 would not clear Unused. A new cluster does not know its version yet.
			h := holders{Unused: cl.allRun(version03) || cl.lane.LastSeq() == 0}
			if err := cl.setHolders(ctx, c.Name, h); err != nil {
				return err
			}
		}
		atEnd := cl.config.Sinks[c.Name].StartFrom == "newest" || cl.plannedStart(c.Name) > 0
		if err := cl.add(ctx, c.Name, sink, atEnd); err != nil {
			return err
		}
		if err := cl.finishStart(ctx, c.Name); err != nil {
			return err
		}
	}
	// A new cluster does not know its version yet. The sink's opening tries again.
	if err := cl.beginBackfill(ctx, c.Name); err != nil && !errors.Is(err, record.ErrTooNew) {
		return err
	}
	if err := cl.markUnseen(ctx, c.Name); err != nil {
		return err
	}
	adopted, err := positions.AdoptedBy(cl.lane, c.Name)
	if err != nil {
		return err
	}
	c.Omits = adopted.Following(c.Name)
	c.Routes, err = cl.route(ctx, c.Name)
	return err
}

// add gives a new sink its cursor, and records its place. An exactly-once sink is tied to that
// place.
func (cl *claimer) add(ctx context.Context, name string, sink *sinkbuild.Sink, newest bool) error {
	limited, cancel := context.WithTimeout(ctx, OpenTimeout)
	defer cancel()
	place, err := Find(limited, sink)
	if err != nil {
		return err
	}
	return cl.term.AddSink(ctx, name, place, newest)
}

func (cl *claimer) identity(name, place string, next record.BatchID) sinks.Identity {
	claimed, held := cl.expected(name, place)
	known, _ := cl.lane.Sink(name)
	was, _ := sinkstate.FormerName.Of(cl.lane, name)
	id := sinks.Identity{
		Gateway: cl.config.Node.Gateway, LogID: cl.logID, Sink: name, Node: cl.config.Node.ID,
		Lane: next.Lane, Next: next, Newest: record.BatchID{Lane: next.Lane, Seq: cl.newest(name)},
		Claimed: claimed, Held: held, Generation: known.Generation, Was: was,
	}
	id.New = cl.neverOpened(name)
	h, _ := cl.holders(name)
	if claimed && h.Unmarked > 0 && (h.By == cl.holder(name, place) || cl.exactlyOnce(name)) {
		id.Unmarked, id.Held = h.Unmarked, min(held, h.Unmarked)
	}
	if cl.term != nil {
		id.Term, id.Topics = cl.term.Number(), cl.laneTopics(name)
	}
	return id
}

// markUnseen records the end of the log for a sink that did not answer, before anything more is
// cut. The sink may be ahead of the log, and new batches would then reuse its numbers. The
// sink's next successful opening removes this "unseen" mark.
func (cl *claimer) markUnseen(ctx context.Context, name string) error {
	_, opened := cl.opened.Load(name)
	_, marked := sinkstate.Unseen.Of(cl.lane, name)
	needsMark := cl.exactlyOnce(name) || !cl.node.Clustered()
	if opened || marked || !needsMark {
		return nil
	}
	return cl.term.Set(ctx, sinkstate.Unseen.Key(name), strconv.FormatUint(cl.lane.LastSeq(), 10))
}

// newest is the last batch that a sink can have from this log. An operator may have moved the
// cursor beyond the mark.
func (cl *claimer) newest(name string) uint64 {
	last := cl.lane.LastSeq()
	text, marked := sinkstate.Unseen.Of(cl.lane, name)
	if !marked {
		return last
	}
	known, _ := cl.lane.Sink(name)
	at, err := strconv.ParseUint(text, 10, 64)
	if err != nil || known.Cursor > at+1 {
		return last
	}
	return at
}

// probeAll opens all destinations at once, before anything is cut or delivered. It returns an
// error for each that must stop the term. Other faults are left to the deliveries, so a dead sink
// holds up nobody.
func (cl *claimer) probeAll(ctx context.Context, configured []batcher.SinkConfig) []error {
	errs := make([]error, len(configured))
	var probing sync.WaitGroup
	for i, c := range configured {
		limit := cl.probeTimeout(c.Name)
		if limit == 0 {
			continue
		}
		probing.Go(func() {
			limited, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			errs[i] = cl.probe(limited, c)
		})
	}
	probing.Wait()
	return errs
}

// probeTimeout says how long to probe a destination; 0 means not at all. A paused sink is not
// touched. A sink with an "unseen" mark is checked against that mark at each opening. In a
// cluster, a known sink is probed only if it is exactly-once and this process has not opened it
// yet.
func (cl *claimer) probeTimeout(name string) time.Duration {
	known, there := cl.lane.Sink(name)
	_, marked := sinkstate.Unseen.Of(cl.lane, name)
	_, opened := cl.opened.Load(name)
	switch {
	case !there:
		return OpenTimeout
	case known.Paused || marked:
		return 0
	case !cl.node.Clustered():
		return OpenTimeout
	case opened || !cl.exactlyOnce(name):
		return 0
	}
	return cl.quickOpen
}

func (cl *claimer) probe(ctx context.Context, c batcher.SinkConfig) error {
	err := c.Open(sinks.AsProbe(ctx), record.BatchID{Lane: cl.number, Seq: cl.next(c.Name)})
	_ = c.Close()
	notHere := errors.Is(err, sinks.ErrForeign) || (errors.Is(err, sinks.ErrAbsent) && cl.node.Clustered())
	if _, known := cl.lane.Sink(c.Name); known && cl.lastResort && notHere {
		return nil // no other node did better, so only this sink gets nothing
	}
	if notHere || errors.Is(err, sinks.ErrAhead) {
		return err
	}
	return nil
}

// next is the batch that a sink needs next, or will need once it is added.
func (cl *claimer) next(name string) uint64 {
	sink, known := cl.lane.Sink(name)
	switch {
	case known:
		return sink.Cursor
	case cl.config.Sinks[name].Backfill != "":
		return cl.firstChunk()
	case cl.config.Sinks[name].StartFrom == "newest":
		return cl.lane.LastSeq() + 1
	}
	timed, _ := cl.timedStart(name) // planStart reports the error
	return cmp.Or(min(timed, cl.plannedStart(name)), timed, cl.lane.FirstSeq())
}
