package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
)

var (
	laneLag     = forward.New("lag", (*localLane).lag)
	planOffsets = forward.New("planOffsets", (*localLane).planOffsets)
	setOffsets  = forward.New("setOffsets", (*localLane).setOffsets)
)

const (
	// lagTimeout bounds a receiver's questions to Kafka. Even after a wait for an election, the
	// answer then arrives before the command times out. So the sum ignores
	// cluster.electionTimeout.
	lagTimeout = 5 * time.Second
	// moveTimeout bounds the wait for a receiver to stop reading.
	moveTimeout = 15 * time.Second
)

// Lag asks the leaders of all lanes at once.
func (v *views) Lag(ctx context.Context) (api.Lag, error) {
	if _, err := v.n.laneAt(0); err != nil {
		return api.Lag{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, lagTimeout+forward.ElectionWait+time.Second)
	defer cancel()
	parts := make([]api.Lag, len(v.n.localLanes()))
	var asking sync.WaitGroup
	for k := range parts {
		asking.Go(func() {
			var err error
			if parts[k], err = laneLag.Retry(ctx, ports{v.n}, uint32(k), struct{}{}); err != nil {
				parts[k].Problems = []string{fmt.Sprintf("the partitions of lane %d are missing: %v", k, err)}
			}
		})
	}
	asking.Wait()
	return joinLags(parts), nil
}

func joinLags(parts []api.Lag) api.Lag {
	all := api.Lag{Partitions: []api.PartitionLag{}, Problems: []string{}}
	for _, part := range parts {
		all.Partitions, all.Problems = append(all.Partitions, part.Partitions...), append(all.Problems, part.Problems...)
	}
	slices.SortFunc(all.Partitions, func(a, b api.PartitionLag) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	slices.Sort(all.Problems)
	all.Problems = slices.Compact(all.Problems)
	return all
}

func (local *localLane) lag(ctx context.Context, _ struct{}) (api.Lag, error) {
	_, lead, err := local.leading()
	if err != nil {
		return api.Lag{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	sources := lead.receiver.sources
	parts := make([]api.Lag, len(sources))
	var asking sync.WaitGroup
	for i, s := range sources {
		asking.Go(func() { parts[i] = s.lag(ctx, local.number) })
	}
	asking.Wait()
	return joinLags(parts), nil
}

func (s *source) lag(ctx context.Context, lane uint32) (part api.Lag) {
	list, err := s.Lag(ctx)
	if err != nil {
		part.Problems = []string{fmt.Sprintf("the lag of receiver %s is not known: %v", s.Name, err)}
	}
	for _, l := range list {
		p := api.PartitionLag{
			Receiver: s.Name, Topic: record.LogTopic(s.Prefix(), l.Topic), Partition: l.Partition, Lane: lane,
			Next: l.Next, End: l.End, Lag: -1, State: l.State, Oldest: instant(l.Waiting),
		}
		switch {
		case l.Next >= 0 && l.End >= 0:
			p.Lag = max(l.End-l.Next, 0)
		case err == nil:
			part.Problems = append(part.Problems, fmt.Sprintf("the lag of some partitions of %s is not known: `forebay status` tells why", p.Topic))
		}
		if p.Oldest != nil {
			p.AgeSeconds = max(time.Since(l.Waiting).Round(time.Millisecond).Seconds(), 0)
		}
		part.Partitions = append(part.Partitions, p)
	}
	return part
}

// SetOffsets first has every lane check the order, so that a mistake changes nothing. Then each
// lane that has one of the partitions carries it out.
func (ops *operations) SetOffsets(ctx context.Context, order api.OffsetsOrder) (api.OffsetsSet, error) {
	done := api.OffsetsSet{DryRun: order.DryRun, Moves: []api.OffsetMove{}}
	if _, err := receiver.ParseTarget(order.To); err != nil {
		return done, forward.Refuse(api.ErrInvalid, "%w", err)
	}
	plans, err := onAllLanes(ctx, ops.n, planOffsets, order)
	if err != nil {
		return done, err
	}
	for k, moves := range plans {
		if !order.DryRun && len(moves) > 0 {
			// No retry after an election: a second move back would repeat records again.
			moved, err := setOffsets.Call(ctx, ports{ops.n}, uint32(k), order)
			if err == nil && moved.Error != "" {
				err = forward.Refuse(api.ErrConflict, "%s", moved.Error)
			}
			moves = moved.Moves
			if err != nil {
				return done, partlySet(append(done.Moves, moves...), err)
			}
		}
		done.Moves = append(done.Moves, moves...)
	}
	slices.SortFunc(done.Moves, func(a, b api.OffsetMove) int { return cmp.Compare(a.Partition, b.Partition) })
	if slices.ContainsFunc(done.Moves, func(m api.OffsetMove) bool { return m.Repeats > 0 }) {
		done.RepeatedTo = ops.n.current().SinksOf(done.Moves[0].Topic)
	}
	return done, nil
}

// partlySet adds the moves that have already succeeded to an error.
func partlySet(moves []api.OffsetMove, err error) error {
	const look = "`forebay gaps list` shows each move that was made; name the other partitions with --partition"
	if len(moves) == 0 {
		return fmt.Errorf("%w; %s", err, look)
	}
	var set []string
	for _, m := range moves {
		set = append(set, fmt.Sprint(m.Partition))
	}
	return fmt.Errorf("partitions %s were set, then: %w; %s", strings.Join(set, ","), err, look)
}

func (local *localLane) planOffsets(ctx context.Context, order api.OffsetsOrder) ([]api.OffsetMove, error) {
	return local.moveOffsets(ctx, order, (*receiver.Receiver).PlanMove)
}

// movedOffsets carries an error together with the moves that succeeded before it. An operation's
// own error cannot carry a result.
type movedOffsets struct {
	Moves []api.OffsetMove `json:"moves"`
	Error string           `json:"error,omitempty"`
}

func (local *localLane) setOffsets(ctx context.Context, order api.OffsetsOrder) (movedOffsets, error) {
	moves, err := local.moveOffsets(ctx, order, (*receiver.Receiver).Move)
	if err != nil && len(moves) > 0 {
		return movedOffsets{moves, err.Error()}, nil
	}
	return movedOffsets{Moves: moves}, err
}

func (local *localLane) moveOffsets(
	ctx context.Context, order api.OffsetsOrder, do func(*receiver.Receiver, context.Context, receiver.MoveOrder) ([]receiver.Move, error),
) ([]api.OffsetMove, error) {
	_, lead, err := local.leading()
	if err != nil {
		return nil, err
	}
	if err := local.upgraded(); err != nil {
		return nil, forward.Refuse(api.ErrConflict, "setting offsets: %w", err)
	}
	from, topic, err := lead.receiver.readerOf(order.Topic)
	if err != nil {
		return nil, err
	}
	target, err := receiver.ParseTarget(order.To)
	if err != nil {
		return nil, forward.Refuse(api.ErrInvalid, "%w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	moves, err := do(from.Receiver, ctx, receiver.MoveOrder{Topic: topic, Partitions: order.Partitions, To: target})
	var shown []api.OffsetMove
	for _, m := range moves {
		shown = append(shown, api.OffsetMove{
			Topic: record.LogTopic(from.Prefix(), topic), Partition: m.Partition, Lane: local.number, From: m.From, To: m.To,
			Skips: max(m.To-m.From, 0), Repeats: max(m.From-m.To, 0),
		})
	}
	switch {
	case err == nil, errors.Is(err, record.ErrLeadLost):
		return shown, err
	case errors.Is(err, receiver.ErrNotRead):
		return shown, forward.Refuse(api.ErrNotFound, "%w (`forebay lag` lists what is read)", err)
	case errors.Is(err, receiver.ErrBadTarget):
		return shown, forward.Refuse(api.ErrInvalid, "%w", err)
	}
	return shown, forward.Refuse(api.ErrConflict, "%s", err.Error())
}
