package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
)

var (
	planOffsets = forward.New("planOffsets", intakeLane.planOffsets)
	setOffsets  = forward.New("setOffsets", intakeLane.setOffsets)
)

// moveTimeout bounds the wait for a receiver to stop reading.
const moveTimeout = 15 * time.Second

// SetOffsets first has every lane check the order, so that a mistake changes nothing. Then each
// lane that has one of the partitions carries it out.
func (ops *Intake) SetOffsets(ctx context.Context, order api.OffsetsOrder) (api.OffsetsSet, error) {
	done := api.OffsetsSet{DryRun: order.DryRun, Moves: []api.OffsetMove{}}
	if _, err := receiver.ParseTarget(order.To); err != nil {
		return done, forward.Refuse(api.ErrInvalid, "%w", err)
	}
	plans, err := lanes.OnAll(ctx, ops.router(), planOffsets, order)
	if err != nil {
		return done, err
	}
	for k, moves := range plans {
		if !order.DryRun && len(moves) > 0 {
			// No retry after an election: a second move back would repeat records again.
			moved, err := setOffsets.Call(ctx, ops.router(), uint32(k), order)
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
		done.RepeatedTo = ops.InForce.File().SinksOf(done.Moves[0].Topic)
	}
	return done, nil
}

// partlySet adds the moves that have already succeeded to an error.
func partlySet(moves []api.OffsetMove, err error) error {
	const look = "run `forebay gaps list` to see which offsets were already moved, and use --partition to select the remaining partitions"
	if len(moves) == 0 {
		return fmt.Errorf("%w; %s", err, look)
	}
	var set []string
	for _, m := range moves {
		set = append(set, fmt.Sprint(m.Partition))
	}
	return fmt.Errorf("the offsets of partitions %s were set before this error occurred: %w; %s", strings.Join(set, ","), err, look)
}

func (local intakeLane) planOffsets(ctx context.Context, order api.OffsetsOrder) ([]api.OffsetMove, error) {
	return local.moveOffsets(ctx, order, (*receiver.Receiver).PlanMove)
}

// movedOffsets carries an error together with the moves that succeeded before it. An operation's
// own error cannot carry a result.
type movedOffsets struct {
	Moves []api.OffsetMove `json:"moves"`
	Error string           `json:"error,omitempty"`
}

func (local intakeLane) setOffsets(ctx context.Context, order api.OffsetsOrder) (movedOffsets, error) {
	moves, err := local.moveOffsets(ctx, order, (*receiver.Receiver).Move)
	if err != nil && len(moves) > 0 {
		return movedOffsets{moves, err.Error()}, nil
	}
	return movedOffsets{Moves: moves}, err
}

func (local intakeLane) moveOffsets(
	ctx context.Context, order api.OffsetsOrder, do func(*receiver.Receiver, context.Context, receiver.MoveOrder) ([]receiver.Move, error),
) ([]api.OffsetMove, error) {
	_, lead, err := local.Leading()
	if err != nil {
		return nil, err
	}
	if err := local.ops.Lanes.Upgraded(); err != nil {
		return nil, forward.Refuse(api.ErrConflict, "setting offsets: %w", err)
	}
	from, topic, err := lead.Intake.ReaderOf(order.Topic)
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
			Topic: record.LogTopic(from.Prefix(), topic), Partition: m.Partition, Lane: local.Number, From: m.From, To: m.To,
			Skips: max(m.To-m.From, 0), Repeats: max(m.From-m.To, 0),
		})
	}
	switch {
	case err == nil, errors.Is(err, record.ErrLeadLost):
		return shown, err
	case errors.Is(err, receiver.ErrNotRead):
		return shown, forward.Refuse(api.ErrNotFound, "%w (run `forebay lag` to list the partitions that are being consumed)", err)
	case errors.Is(err, receiver.ErrBadTarget):
		return shown, forward.Refuse(api.ErrInvalid, "%w", err)
	}
	return shown, forward.Refuse(api.ErrConflict, "%s", err.Error())
}
