package destinations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/internal/selection"
	"forebay/replicate"
	"forebay/sinks"
)

// CanNarrow rejects a rewind of some topics while a node could lead that would redeliver all of them.
func (r *Registry) CanNarrow() error {
	if !r.allRun(version07) {
		return fmt.Errorf("--topic requires version %v on every node; upgrade the other nodes", version07)
	}
	return nil
}

// CheckTopics fails if an unfinished rewind or backfill has topics that a new command would leave out.
func (w *Rewinder) CheckTopics() error {
	last := RewindOf(w.cl.lane, w.name)
	if !last.Holds() && !w.live.again.repeats(w.cursor()) {
		return nil
	}
	unfinished := last.Topics
	if !last.Holds() && last.Narrowed.Covers(w.cursor()) { // an undo has cleared the options
		unfinished = last.Narrowed.Topics
	}
	if selection.IsWithin(unfinished, w.Topics) {
		return nil
	}
	scope := "all topics"
	if len(unfinished) > 0 {
		scope = strings.Join(unfinished, ", ")
	}
	return fmt.Errorf("sink %s has an unfinished rewind or backfill of %s: finish or undo that first, or include those topics in this command", w.name, scope)
}

// checkIntact fails unless the destination can keep the other topics' rows while some topics are
// rewound. It follows an opening, which has stored the positions.
func (w *Rewinder) checkIntact(ctx context.Context) error {
	switch {
	case len(w.Topics) == 0:
		return nil
	case w.Missing != nil:
		return fmt.Errorf("the destination of sink %s is missing or incomplete, so all topics have to be redelivered: omit --topic", w.name)
	case !w.cl.storesPositions(w.name, w.sink()):
		return nil
	}
	ctx, cancel := w.limited(ctx)
	defer cancel()
	mark, err := w.cl.readMark(ctx, w.sink())
	if err == nil && mark.Positions == "" {
		return fmt.Errorf("the destination of sink %s does not store its positions, which --topic requires: "+
			"let the sink write the table forebay_positions, or omit --topic", w.name)
	}
	return err
}

// readMark returns the zero mark if the destination has none for the lane.
func (cl *claimer) readMark(ctx context.Context, sink *sinkbuild.Sink) (sinks.Mark, error) {
	marks, err := sink.Ownership.Adoptable.Marks(ctx)
	if i := slices.IndexFunc(marks, func(m sinks.Mark) bool { return m.Lane == cl.number }); i >= 0 {
		return marks[i], err
	}
	return sinks.Mark{}, err
}

// followNarrowing makes the log agree with the destination about the topics that the destination lacks,
// because it may be a copy from before, during or after a rewind of some topics. isCopy is true if an
// opening has found an unexpected mark. The sink must be closed.
func (cl *claimer) followNarrowing(ctx context.Context, name string, sink *sinkbuild.Sink, isCopy bool) error {
	known, there := cl.lane.Sink(name)
	r := RewindOf(cl.lane, name)
	isUndone := r.Phase == Undoing || r.Phase == Undone
	if !there || known.Detached || isUndone || (!isCopy && !r.Narrowed.Covers(known.Cursor)) {
		return nil
	}
	mark, has, err := cl.readNarrowing(ctx, name, sink)
	if err != nil || (has == nil && !isCopy) {
		return err
	}
	if has == nil {
		has = &selection.Narrowing{}
		if mark > 0 { // a log from a backup may not know that the sink was rewound
			cl.logger.Warn("the destination has no stored positions, so all topics are delivered; "+
				"if it is a copy that was made during a rewind with --topic, the other topics get duplicates, which `forebay audit` finds",
				"sink", name, "lane", cl.number)
		}
	}
	before := r.Narrowed
	r.follow(mark, *has)
	if r.Narrowed.Equal(before) {
		return nil
	}
	return setRewind(ctx, cl.term, name, r)
}

// readNarrowing returns the destination's next batch, and the narrowing that it stores. The narrowing is
// nil if it is unknown.
func (cl *claimer) readNarrowing(ctx context.Context, name string, sink *sinkbuild.Sink) (next uint64, _ *selection.Narrowing, _ error) {
	if !cl.storesPositions(name, sink) {
		return 0, nil, nil
	}
	mark, err := cl.readMark(ctx, sink)
	if errors.Is(err, sinks.ErrAbsent) { // the opening reports that
		return 0, nil, nil
	}
	if err != nil || mark.Positions == "" {
		return mark.Next, nil, err
	}
	stored, err := positions.Parse(mark.Positions)
	if err != nil {
		return mark.Next, nil, err
	}
	if stored.Adoption != positions.Adoption(cl.lane) { // its batch numbers are those of another log
		stored.Narrowed = selection.Narrowing{}
	}
	return mark.Next, &stored.Narrowed, nil
}

// follow adapts the rewind to a destination's next batch and its stored narrowing.
func (r *Rewind) follow(next uint64, has selection.Narrowing) {
	if r.Holds() || r.Phase == Released { // the next opening lowers the mark, and stores this narrowing
		if selection.IsWithin(has.Topics, r.Narrowed.Topics) {
			next = max(next, has.Until)
		}
		r.Narrowed.Until = min(r.Narrowed.Until, next)
		return
	}
	switch {
	case has.Covers(next):
		r.Narrowed, r.To, r.Until = has, min(r.To, next), max(r.Until, has.Until)
		r.Uncounted = max(r.Uncounted, has.Until)
		r.Phase = cmp.Or(r.Phase, Running) // a log from a backup may not know of any rewind
	case r.Narrowed.Covers(next):
		r.Narrowed = selection.Narrowing{}
	}
}

// narrowingAt returns the topics to which a sink's deliveries are limited from a cursor on.
func (cl *claimer) narrowingAt(name string, cursor uint64) selection.Narrowing {
	return RewindOf(cl.lane, name).Narrowed.From(cursor)
}

// withRedelivered tells an opening which topics [sinks.Identity.Redelivers] applies to.
func (cl *claimer) withRedelivered(ctx context.Context, name string) context.Context {
	return provenance.WithRedelivered(ctx, selection.Selects(RewindOf(cl.lane, name).Topics))
}

// omitOtherTopics applies the narrowing to a batch of the log. A chunk has only what the sink lacks.
func (d *redelivery) omitOtherTopics(b *record.Batch) {
	known, _ := d.feed.lane.Sink(d.feed.sink)
	narrowed := d.rewind().Narrowed
	if known.Detached || !narrowed.Covers(known.Cursor) {
		return
	}
	slot, omits := b.Slot, narrowed.Omits()
	omit(b, func(_ context.Context, rec *record.Record) (bool, error) { return omits(slot().Seq, rec.Topic), nil })
}

// endNarrowing removes a narrowing that the sink has passed, so that version 0.6 can read the value again.
func (cl *claimer) endNarrowing(ctx context.Context, name string, cursor uint64) error {
	r := RewindOf(cl.lane, name)
	if r.Phase != Running || len(r.Narrowed.Topics) == 0 || r.Narrowed.Covers(cursor) {
		return nil
	}
	r.Narrowed = selection.Narrowing{}
	return setRewind(ctx, cl.term, name, r)
}

// RefusedIn counts the records of the chosen topics that a sink has refused in some batches.
func (o Options) RefusedIn(lane *replicate.Lane, sink string, from, until uint64) (n int64) {
	if all := lane.RefusedBetween(sink, from, until); all == 0 || len(o.Topics) == 0 {
		return all
	}
	selects := selection.Selects(o.Topics)
	for b := range BatchesBetween(lane, from, until) {
		for _, id := range lane.Refusals(sink, b.ID.Seq) {
			if selects(id.Topic) {
				n++
			}
		}
	}
	return n
}
