package backfill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/sinks"
)

// Split describes the keys of an upsert whose older records could overwrite newer ones from other partitions.
type Split struct {
	Keys int64 `json:"keys"`
	// MovedAt is a time from which on each of those keys has stayed in one partition, or zero.
	MovedAt time.Time `json:"movedAt,omitzero"`
}

// KeyCheck follows the keys of an upsert through Kafka. One goroutine uses it at a time.
type KeyCheck interface {
	// Extend reads up to the present end of Kafka, and evaluates everything since the start. After an
	// error, the next call continues.
	Extend(ctx context.Context) (Split, error)
	Close()
}

// orderWait is how long the first chunk waits for the check. A longer wait would let Kafka's retention
// overtake a backfill from the oldest record.
const orderWait = 30 * time.Second

// orderGuard runs a KeyCheck beside the deliveries of a backfill: once at the start, and once more before the end.
type orderGuard struct {
	check KeyCheck
	// round is nil unless the check is running.
	round *orderRound
	// passedStart and passedEnd say which rounds have found nothing.
	passedStart, passedEnd bool
}

type orderRound struct {
	cancel  context.CancelFunc
	done    chan struct{}
	waitEnd <-chan struct{}
	split   Split
	err     error
}

// isBusy accepts a nil guard.
func (g *orderGuard) isBusy() bool {
	if g == nil || g.round == nil {
		return false
	}
	select {
	case <-g.round.done:
		return false
	default:
		return true
	}
}

// verdict returns what is known so far. With isEnd, it waits for a round that began after the call.
func (g *orderGuard) verdict(ctx context.Context, isEnd bool) (split Split, err error) {
	g.passedEnd = g.passedEnd && isEnd
	for !g.passedStart || (isEnd && !g.passedEnd) {
		isFresh := g.round == nil
		if isFresh {
			g.start(ctx)
		}
		if !g.await(ctx, isEnd) {
			return split, context.Cause(ctx)
		}
		split, err = g.round.split, g.round.err
		g.round.cancel()
		g.round = nil
		if err != nil || split.Keys > 0 {
			return split, err
		}
		g.passedStart, g.passedEnd = true, isEnd && isFresh
	}
	return split, nil
}

// start begins a round, which outlasts ctx.
func (g *orderGuard) start(ctx context.Context) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	waiting, endWait := context.WithTimeout(ctx, orderWait)
	r := &orderRound{cancel: cancel, done: make(chan struct{}), waitEnd: waiting.Done()}
	g.round = r
	go func() {
		defer endWait()
		defer close(r.done)
		r.split, r.err = g.check.Extend(ctx)
	}()
}

// await reports whether the round has ended.
func (g *orderGuard) await(ctx context.Context, isEnd bool) bool {
	waitEnd := g.round.waitEnd
	if isEnd {
		waitEnd = nil
	}
	select {
	case <-g.round.done:
	case <-waitEnd:
	case <-ctx.Done():
	}
	return !g.isBusy()
}

func (g *orderGuard) close() {
	if g.round != nil {
		g.round.cancel()
		<-g.round.done
	}
	g.check.Close()
}

// These are what an operator accepts. They have no counts, because records keep arriving.
var (
	errSplit     = errors.New("keys have records in several partitions, so older records may overwrite newer ones")
	errUnchecked = errors.New("the keys could not be checked, so older records may overwrite newer ones")
)

// checkOrder fails if the chunk at the cursor must not be delivered, or the sink must not join the log.
func (s *Source) checkOrder(ctx context.Context) error {
	sink, p, err := s.load()
	if err != nil || p.Unordered {
		return err
	}
	if p.Split != nil {
		return s.blockAt(sink, p, errSplit, p.Split.refusal(s.Sink))
	}
	if s.order == nil {
		check := s.NewKeyCheck(p.firstOffsets())
		if check == nil {
			return nil
		}
		s.order = &orderGuard{check: check}
	}
	split, err := s.order.verdict(ctx, sink.Joined > 0)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return s.blockAt(sink, p, errUnchecked, fmt.Errorf("checking whether keys have moved between partitions: %w. "+
			"If the cause is permanent, continue without the check by running `%s`", err, sinks.Identity{Sink: s.Sink}.AcceptCommand()))
	case split.Keys == 0:
		return nil
	}
	p.Split, sink.Joined = &split, 0 // a blocked backfill must not fill the log
	if err := s.Term.Backfill(p.entry(sink)); err != nil {
		return err
	}
	return s.blockAt(sink, p, errSplit, split.refusal(s.Sink))
}

// blockAt returns the refusal, unless an operator has accepted the risk. That ends the checks of this backfill.
func (s *Source) blockAt(sink record.SinkState, p Progress, risk, refusal error) error {
	if !s.Accepted(risk) {
		return refusal
	}
	s.Logger.Warn("the backfill continues without regard to the order of records, as accepted by an operator", "reason", refusal)
	s.closeOrder()
	p.Split, p.Unordered = nil, true
	return s.Term.Backfill(p.entry(sink))
}

func (s *Source) closeOrder() {
	if s.order != nil {
		s.order.close()
		s.order = nil
	}
}

func (s *Split) refusal(sink string) error {
	backfill := func(from string) string { return api.RewindOrder{From: from}.Command(sink) + " --apply" }
	afterwards := "."
	if !s.MovedAt.IsZero() {
		afterwards = ", and when the backfill has finished, correct those rows with `" + backfill(s.MovedAt.Format(time.RFC3339Nano)) + "`."
	}
	return sinks.Permanent(fmt.Errorf("the backfill is blocked because %d keys have records in several partitions, for example because partitions were added. "+
		"A backfill preserves order only within a partition, so an older record could overwrite a newer one. To continue anyway, run `%s`%s "+
		"Alternatively, give the table a version that increases across partitions, such as the timestamp, reload the configuration, and run `%s`",
		s.Keys, sinks.Identity{Sink: sink}.AcceptCommand(), afterwards, backfill("oldest")))
}

// firstOffsets returns the lowest offsets that this backfill has delivered or will deliver.
func (p *Progress) firstOffsets() positions.Offsets {
	first := positions.Offsets{}
	for partition, at := range p.At {
		start := p.Start[partition]
		if start.TopicID != at.TopicID {
			start.Next = 0
		}
		first.Include(partition, min(start.Next, at.Next))
	}
	return first
}
