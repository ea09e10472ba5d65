package destinations

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate/state"
)

// maxStood bounds a value with Rewind.Stood in bytes, and leaves room for the fields that are set later.
const maxStood = state.MaxValue - 4<<10

// Standing is where a sink stands in each of its partitions, posted ones included.
type Standing struct {
	// Next has the offsets with which the sink would go on.
	Next positions.Offsets
	// Had is above all that the destination may have. That is more during a rewind or a backfill,
	// and after an attempt on a destination without a mark.
	Had positions.Offsets
}

// Standing is exact only while the sink is closed.
func (w *Rewinder) Standing(ctx context.Context) (Standing, error) {
	for {
		known, _ := w.cl.lane.Sink(w.name)
		if known.Detached {
			return w.standingInKafka(known)
		}
		s, err := w.standingInLog(ctx, known.Cursor)
		if !errors.Is(err, record.ErrReleased) || w.cursor() == known.Cursor {
			return s, err
		}
	}
}

func (w *Rewinder) standingInLog(ctx context.Context, cursor uint64) (s Standing, err error) {
	planned := w.Planned()
	if s.Next, err = w.offsetsBefore(ctx, cursor, planned.Narrowed); err != nil {
		return s, err
	}
	s.Had = maps.Clone(s.Next)
	if planned.Until > cursor {
		s.Had, err = w.offsetsBefore(ctx, planned.Until, planned.Narrowed)
	}
	return s, err
}

func (w *Rewinder) offsetsBefore(ctx context.Context, seq uint64, narrowed selection.Narrowing) (positions.Offsets, error) {
	offsets, err := positions.BeforeNarrowed(ctx, w.cl.led, seq, narrowed)
	if err != nil {
		return nil, err
	}
	adopted, err := positions.AdoptedBy(w.cl.lane, w.name)
	adopted.Raise(offsets)
	return w.ofOwnTopics(offsets), err
}

func (w *Rewinder) ofOwnTopics(offsets positions.Offsets) positions.Offsets {
	if gets := record.SelectTopics(w.cl.config.Sinks[w.name].Selectors()); gets != nil {
		maps.DeleteFunc(offsets, func(p positions.Partition, _ record.Position) bool { return !gets(p.Topic) })
	}
	return offsets
}

// standingInKafka puts a topic that the sink has got since its backfill began at the log's end.
func (w *Rewinder) standingInKafka(known record.SinkState) (Standing, error) {
	progress, err := backfill.Of(known)
	if err != nil {
		return Standing{}, err
	}
	if progress.Start == nil {
		return Standing{}, fmt.Errorf("sink %s has not received any records yet, because its first backfill is waiting for Kafka; see `forebay status`", w.name)
	}
	logged := w.cl.led.Positions()
	next := positions.Offsets{}
	for _, at := range logged {
		next[positions.Partition{Topic: at.Topic, Number: at.Partition}] = at.Position
	}
	maps.Copy(next, progress.At)
	maps.Copy(next, progress.Positions(logged))
	s := Standing{Next: w.ofOwnTopics(next)}
	s.Had = maps.Clone(s.Next)
	s.raiseHad(progress.Had)
	if w.firstUnsent() > known.Cursor {
		s.raiseHad(progress.AfterChunk())
	}
	return s, nil
}

func (s Standing) raiseHad(to positions.Offsets) {
	for p, had := range s.Had {
		if to[p].TopicID == had.TopicID && to[p].Next > had.Next {
			s.Had[p] = to[p]
		}
	}
}

// Backfill returns the steps of a rewind whose source is Kafka. plan is called once the sink's
// standing is exact, and gives the argument of [backfill.Begin].
func (w *Rewinder) Backfill(id string, options Options, plan func(context.Context) (backfill.Progress, error)) []Step {
	return []Step{
		w.passLanded,
		func(ctx context.Context) error { return w.begin(ctx, id, options, func(*Rewind) {}) },
		w.noteStood,
		func(ctx context.Context) error {
			progress, err := plan(ctx)
			if err != nil {
				return err
			}
			return w.leaveLog(progress)
		},
		w.openIfThere,
		w.enterDetached(Waiting),
	}
}

// SetDeadline stores the deadline of a backfill, if a missed tombstone would matter to the sink.
func (w *Rewinder) SetDeadline(ctx context.Context, deadline *api.TombstoneDeadline) error {
	if !w.sink().Repair.MayDelete() {
		return nil
	}
	return backfill.SetDeadline(ctx, w.cl.term, w.name, deadline)
}

// passLanded appends the done entry of a delivery that has landed without one.
func (w *Rewinder) passLanded(ctx context.Context) error {
	if RewindOf(w.cl.lane, w.name).Holds() {
		return nil
	}
	mark, err := w.firstMissing(ctx)
	if err != nil {
		return err
	}
	return w.cl.passOver(ctx, w.name, mark)
}

// noteStood records the offsets for an undo, unless an earlier run of the command has done so.
func (w *Rewinder) noteStood(ctx context.Context) (err error) {
	r := RewindOf(w.cl.lane, w.name)
	if r.FromKafka {
		return nil
	}
	if r.Stood, err = w.stood(ctx, r); err != nil {
		return err
	}
	if len(r.text()) > maxStood {
		r.Stood = nil
		r.NoUndo = true
	}
	r.FromKafka = true
	return setRewind(ctx, w.cl.term, w.name, r)
}

func (w *Rewinder) stood(ctx context.Context, r Rewind) (positions.Offsets, error) {
	if !w.detached() {
		return w.offsetsBefore(ctx, max(r.Had, w.cursor()), r.NarrowedBefore)
	}
	s, err := w.Standing(ctx)
	return s.Next, err
}

func (w *Rewinder) detached() bool {
	known, _ := w.cl.lane.Sink(w.name)
	return known.Detached
}

func (w *Rewinder) leaveLog(progress backfill.Progress) error {
	return backfill.Begin(w.cl.term, w.name, w.cl.term.LastSeq()+1, progress)
}

// enterDetached sets a phase, and says that no batch of the log comes again.
func (w *Rewinder) enterDetached(phase Phase) Step {
	return w.change(func(r *Rewind) {
		r.Phase = phase
		r.To = w.cursor()
		r.Until = r.To
		r.Got = Batches{From: r.To, Until: r.To}
		r.Narrowed, r.NarrowedBefore = selection.Narrowing{}, selection.Narrowing{}
	})
}

// forgetRefusals forgets the listed records that a backfill brings again, and with WithRefused the parked
// ones too. It runs only at the resume, so that an undo keeps them.
func (w *Rewinder) forgetRefusals(ctx context.Context) error {
	known, _ := w.cl.lane.Sink(w.name)
	if !known.Detached {
		return nil
	}
	if err := backfill.ForgetRefusals(w.cl.term, w.name); err != nil || !RewindOf(w.cl.lane, w.name).WithRefused {
		return err
	}
	progress, err := backfill.Of(known)
	ids := backfill.OmissionsOf(w.cl.led, w.name).Unpark(progress.At)
	if len(ids) == 0 {
		return err
	}
	return w.cl.term.Discard(ctx, ids)
}

// undoDetached leaves the sink detached where it stood, because the log has not kept its batches.
func (w *Rewinder) undoDetached() []Step {
	return []Step{
		w.change(func(r *Rewind) { r.ID, r.Phase, r.Options = "", Undoing, Options{} }),
		w.returnToStood,
		w.enterDetached(Undone),
		w.open,
	}
}

func (w *Rewinder) returnToStood(context.Context) error {
	r := RewindOf(w.cl.lane, w.name)
	known, _ := w.cl.lane.Sink(w.name)
	now, err := backfill.Of(known)
	if err != nil || !r.FromKafka {
		return err
	}
	start := positions.Offsets{}
	maps.Copy(start, now.At)
	maps.Copy(start, r.Stood)
	return w.leaveLog(backfill.Progress{Cause: backfill.Detached, Topics: now.Topics, Start: start, Had: now.Had, WithoutPosts: now.WithoutPosts})
}
