package destinations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/state"
	"forebay/sinks"
)

// opener returns the function that opens a sink for the lane. That function compares the
// destination with the log: it follows a move, and has missing batches delivered again. It changes
// the log before the destination. first may be a stand-in, and complete returns the sink to open.
func (cl *claimer) opener(name string, settings *config.Sink, first *sinkbuild.Sink, complete func(context.Context) (*sinkbuild.Sink, error)) func(context.Context, record.BatchID) error {
	where := locator{sink: first}
	return func(ctx context.Context, next record.BatchID) error {
		if err := cl.checkHashKey(ctx, name, settings); err != nil {
			return err
		}
		place, err := where.find(ctx)
		if err != nil {
			return err
		}
		if err := cl.followMove(ctx, name, first, place); err != nil {
			return err
		}
		if err := cl.checkAgreed(name); err != nil {
			return err
		}
		if err := cl.checkAdopted(ctx, name, first); err != nil {
			return err
		}
		sink, err := complete(ctx)
		if err != nil {
			return err
		}
		if err := cl.open(ctx, name, sink, place, next); err != nil {
			return cl.noteFence(ctx, name, err)
		}
		cl.opened.Store(name, true)
		err = cl.noteHolder(ctx, name, place, settings)
		if err == nil {
			err = sinkstate.Fenced.Remove(ctx, cl.term, name)
		}
		if err == nil {
			err = sinkstate.Unseen.Remove(ctx, cl.term, name)
		}
		if err == nil {
			err = sinkstate.FormerName.Remove(ctx, cl.term, name)
		}
		if err == nil {
			err = cl.endRewind(ctx, name)
		}
		if err != nil {
			return errors.Join(err, sink.Close())
		}
		return nil
	}
}

// open opens the sink. It sets the cursor back if the destination lacks batches that the log still
// has. It moves the cursor forward again if the destination turns out to have them.
func (cl *claimer) open(ctx context.Context, name string, sink *sinkbuild.Sink, place string, next record.BatchID) error {
	if err := cl.followNarrowing(ctx, name, sink, false); err != nil {
		return err
	}
	ctx = cl.withRedelivered(ctx, name)
	followed := false
	for {
		id := cl.identity(name, place, next)
		err := errors.Join(cl.followRewind(&id), cl.describeChunk(&id))
		if err != nil {
			return err
		}
		id.Accepted = id.Accepted || followed // what it lacks comes from Kafka
		if id.Positions, err = cl.positionsBefore(ctx, name, sink, next.Seq); err != nil {
			return err
		}
		err = sink.Open(ctx, id)
		to, isBeyond := cl.deliveredBefore(name, err)
		isBeyond = isBeyond && to > next.Seq
		if isBeyond || errors.Is(err, sinks.ErrLacks) {
			if err := cl.followNarrowing(ctx, name, sink, true); err != nil {
				return err
			}
		}
		if isBeyond {
			if next.Seq, err = cl.setForward(ctx, name, place, to); err != nil {
				return err
			}
			continue
		}
		if moved, err := cl.followDestination(ctx, sink, id, err); err != nil {
			return err
		} else if moved {
			followed = true
			next.Seq = cl.next(name)
			continue
		}
		lacks := new(sinks.LacksError)
		if !errors.As(err, &lacks) && !errors.Is(err, sinks.ErrAbsent) {
			if err == nil {
				cl.shortages.clear(name)
			}
			return cl.explainFence(err)
		}
		if errors.Is(err, sinks.ErrLacks) {
			back, backErr := cl.setBack(ctx, name, place, lacks)
			if backErr != nil {
				return backErr
			}
			if back != next.Seq {
				next.Seq = back
				continue
			}
			err = sinks.Permanent(fmt.Errorf("%w; the log no longer contains those batches, so delivery has stopped to avoid leaving a hole. "+
				"Restore a newer copy of the destination and run `forebay sinks resume %s`; %sor continue without the missing batches by running `%s`",
				err, name, cl.adviseOnHole(name, sink, lacks), id.AcceptCommand()))
		}
		if !cl.shortages.accepted(name, err) {
			return err
		}
		cl.logger.Warn("skipping batches that are missing from the destination, as accepted by an operator", "sink", name, "lane", cl.number, "reason", err)
		id.Accepted = true
		if err := cl.followNarrowing(ctx, name, sink, true); err != nil {
			return err
		}
		if id.Positions, err = cl.positionsBefore(ctx, name, sink, next.Seq); err != nil {
			return err
		}
		if err := sink.Open(ctx, id); err != nil {
			return err
		}
		cl.shortages.clear(name)
		return nil
	}
}

// explainFence adds the cause to an ErrFenced on a node without a cluster. No other node can have
// taken the lead there.
func (cl *claimer) explainFence(err error) error {
	if cl.node.Clustered() || !errors.Is(err, sinks.ErrFenced) {
		return err
	}
	return fmt.Errorf("%w: either the data directory is an outdated copy, or a second gateway is running on a copy of it. "+
		"Stop this node and use the newest copy. If there is no newer copy, run `forebay operator adopt -c FILE` to continue from the destinations' positions", err)
}

// setBack moves the cursor back to the first missing batch that the log has, and returns the
// cursor. It first records that the destination must have all earlier batches.
func (cl *claimer) setBack(ctx context.Context, name, place string, lacks *sinks.LacksError) (uint64, error) {
	known, there := cl.lane.Sink(name)
	to := max(lacks.From.Seq, cl.lane.FirstSeq(), known.Joined)
	readsLog := there && !known.Detached
	if !readsLog || lacks.From.Seq == 0 || to >= known.Cursor {
		return known.Cursor, nil
	}
	if err := cl.noteSetBack(ctx, name, place, to, lacks.To.Seq); err != nil {
		return 0, err
	}
	err := cl.term.SetSinkBack(ctx, name, known.Cursor, to)
	if errors.Is(err, state.ErrTooNew) {
		return 0, fmt.Errorf("%w; the missing batches will be redelivered once every node runs version %v: %w", lacks, version03, err)
	}
	if err != nil {
		return 0, fmt.Errorf("%w; failed to move the sink's cursor back: %w", lacks, err)
	}
	now, _ := cl.lane.Sink(name)
	cl.logger.Warn("the destination was restored from a copy; redelivering the missing batches", "sink", name,
		"lane", cl.number, "lacks_from", lacks.From.String(), "lacks_to", lacks.To.String(), "again_from", record.BatchID{Lane: cl.number, Seq: now.Cursor}.String())
	return now.Cursor, nil
}

// shortages lists destinations that are absent, or lack batches that the log has released.
type shortages struct {
	mu sync.Mutex
	of map[string]*shortage
}

type shortage struct {
	reason   string
	absent   bool // the destination is not there at all
	accepted bool // an operator has seen the reason, and gives those batches up
}

// covers tells whether err reports the loss that the operator has seen. All lanes share a
// destination. After one lane has recreated an absent destination, the other lanes find it without
// their marks. That counts as the same loss.
//
// Otherwise the whole text must be the same. It is what the operator has agreed to, and it can
// name more than the error's fields do.
func (s *shortage) covers(err error) bool {
	lacks, ok := errors.AsType[*sinks.LacksError](err)
	empty := errors.Is(err, sinks.ErrAbsent) || (ok && lacks.From.Seq == 0)
	return s.reason == err.Error() || (s.absent && empty)
}

// accepted notes what a destination lacks, and tells whether an operator has given up exactly
// that.
func (s *shortages) accepted(name string, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := s.of[name]; now != nil && now.accepted && now.covers(err) {
		return true
	}
	if s.of == nil {
		s.of = map[string]*shortage{}
	}
	s.of[name] = &shortage{reason: err.Error(), absent: errors.Is(err, sinks.ErrAbsent)}
	return false
}

// AcceptMissing gives up what a sink's destination or its backfill last lacked. It returns false if
// they lack nothing.
func (l *LaneState) AcceptMissing(name string) bool {
	inDestination, inKafka := l.shortages.accept(name), l.losses.accept(name)
	return l.holes.accept(name) || inDestination || inKafka
}

// Missing describes the losses that AcceptMissing would accept.
func (l *LaneState) Missing(name string) (reasons []string) {
	for _, s := range []*shortages{&l.shortages, &l.losses, &l.holes} {
		if reason, short := s.reason(name); short {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

func (s *shortages) reason(name string) (reason string, short bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := s.of[name]; now != nil {
		return now.reason, true
	}
	return "", false
}

func (s *shortages) accept(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.of[name]
	if now != nil {
		now.accepted = true
	}
	return now != nil
}

func (s *shortages) clear(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.of, name)
}

// Problems says, for operators, which destinations lack something. It leaves out paused sinks.
func (l *LaneState) Problems(lane *replicate.Lane) []string {
	s := &l.shortages
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []string
	for _, name := range slices.Sorted(maps.Keys(s.of)) {
		if known, there := lane.Sink(name); there && !known.Paused {
			all = append(all, errDestination(name, errors.New(s.of[name].reason)).Error())
		}
	}
	return all
}
