package destinations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/sinks"
)

// Rewinder changes the rewind of one sink in one lane, for one goroutine. Package rewind
// coordinates the lanes. The sink must be paused and closed while a [Step] runs.
type Rewinder struct {
	cl   *claimer
	name string
	live *reloadable
	// Missing says why the destination's mark could not be lowered, or is nil.
	Missing error
	// Topics is [Options.Topics] of the command that is served.
	Topics []string
}

// Step is durable when it returns nil. A crash is safe before and after each.
type Step func(context.Context) error

// CanRewind refuses a rewind while a node could lead that would ignore it.
func (r *Registry) CanRewind() error {
	if !r.allRun(version04) {
		return fmt.Errorf("rewinding a sink requires version %v on every node; upgrade the other nodes", version04)
	}
	return nil
}

// CanRepair is CanRewind for a rewind with any of the [Options].
func (r *Registry) CanRepair() error {
	if !r.allRun(version05) {
		return fmt.Errorf("--apply and --with-refused require version %v on every node; upgrade the other nodes", version05)
	}
	return nil
}

// UnrewindableError says that a destination cannot get its records a second time.
type UnrewindableError struct{ Sink, Because string }

func (e *UnrewindableError) Error() string {
	return fmt.Sprintf("cannot rewind sink %s because %s. Instead, write the range to a new destination with `forebay replay -c FILE --sink NAME --from … --to …`", e.Sink, e.Because)
}

// Rewinder builds a configured sink, and touches nothing. The error says why the sink cannot be
// rewound.
func (r *Registry) Rewinder(lead Lead, name string) (*Rewinder, error) {
	cl := r.claimer(lead)
	cl.rewinding = true
	live, err := cl.reloadable(name)
	if err != nil {
		return nil, errDestination(name, err)
	}
	w := &Rewinder{cl: cl, name: name, live: live}
	switch {
	case !w.sink().Rewindable(cl.exactlyOnce(name)):
		return nil, &UnrewindableError{name, "its destination never accepts the same batch twice"}
	case w.sink().Repair.Forgets && !cl.shared(name) && !cl.exactlyOnce(name): // exactly-once means a lone node
		return nil, &UnrewindableError{name, "each node has its own separate destination"}
	}
	return w, nil
}

func (w *Rewinder) sink() *sinkbuild.Sink { return w.live.now.Load().sink }

func (w *Rewinder) cursor() uint64 {
	known, _ := w.cl.lane.Sink(w.name)
	return known.Cursor
}

// Finder returns the sink if it can look for repeats, and otherwise nil.
func (w *Rewinder) Finder(ctx context.Context) (sinks.RepeatFinder, error) {
	sink, err := w.live.complete(ctx)
	if err != nil {
		return nil, err
	}
	return sink.Repair.Finder, nil
}

// Rejected says why the last resume did not take the file's mapping, or is nil.
func (w *Rewinder) Rejected() error {
	_, rejected := w.cl.sinks.Settings(w.name)
	return rejected
}

// First returns the batch to which a rewind goes. It is the first kept batch of the point's run,
// because a destination has no mark within a run.
func (w *Rewinder) First(to logpoint.Point) (uint64, error) {
	seq, err := w.Asked(to)
	if first, _ := w.cl.lane.RunOf(w.name, seq); first < seq {
		seq = min(seq, max(first, w.cl.lane.FirstSeq()))
	}
	return seq, err
}

// Asked returns the batch at a point, if the log can give it to the sink again.
func (w *Rewinder) Asked(to logpoint.Point) (uint64, error) {
	from := "TIME"
	if to.Oldest {
		from = "oldest"
	} else if to.Batches == nil {
		from = to.Time.UTC().Format(time.RFC3339)
	}
	command := fmt.Sprintf("`forebay sinks backfill %s --from %s%s`", w.name, from, api.TopicFlags(w.Topics))
	known, _ := w.cl.lane.Sink(w.name)
	r := RewindOf(w.cl.lane, w.name)
	switch seq, err := to.First(w.cl.lane); {
	case known.Detached || (r.FromKafka && r.Holds()):
		return 0, fmt.Errorf("cannot rewind sink %s in the log because it is detached until its backfill has finished; to move it back in Kafka, use %s", w.name, command)
	case errors.Is(err, record.ErrReleased) && len(w.cl.config.KafkaSources()) > 0:
		return 0, fmt.Errorf("%w. Kafka may still have older records; to deliver them, use %s", err, command)
	case err != nil:
		return 0, err
	case seq < known.Joined && !to.Oldest:
		return 0, fmt.Errorf("cannot rewind sink %s past batch %v: earlier records were backfilled from Kafka; use %s instead",
			w.name, record.ShortBatch(w.cl.batch(known.Joined)), command)
	case len(w.Topics) > 0: // the other topics would seem to be missing from batches that the sink never received
		return max(seq, known.Joined, w.Planned().Got.From), nil
	default:
		return max(seq, known.Joined), nil
	}
}

// Back returns the steps of a rewind. They never move the cursor forward.
func (w *Rewinder) Back(id string, to logpoint.Point, options Options) []Step {
	return []Step{
		func(ctx context.Context) error { return w.begin(ctx, id, options, (*Rewind).narrow) },
		func(ctx context.Context) error { return w.lowerHolders(ctx, to) },
		func(ctx context.Context) error { return w.lowerCursor(ctx, to) },
		w.noteRows,
		w.openIfThere,
		w.change(func(r *Rewind) {
			r.Phase, r.To = Waiting, w.cursor()
			r.Refused = r.RefusedIn(w.cl.led, w.name, r.To, r.Until)
		}),
	}
}

// Undo returns the steps that take a rewind back. Rewind.Had must be known.
func (w *Rewinder) Undo() []Step {
	if w.detached() {
		return w.undoDetached()
	}
	return []Step{
		w.change(func(r *Rewind) { r.ID, r.Phase, r.To = "", Undoing, min(r.To, w.cursor()) }),
		func(ctx context.Context) error { return w.cl.passOver(ctx, w.name, RewindOf(w.cl.lane, w.name).Had) },
		w.change(func(r *Rewind) {
			r.Phase = Undone
			r.Until = max(r.Had, r.Got.Until)
			r.Options = Options{}
			r.Narrowed = r.NarrowedBefore
		}),
		w.open,
	}
}

// Release returns the step that lets the sink be resumed. For anew, see [Rewind].
func (w *Rewinder) Release(anew bool) Step {
	release := w.change(func(r *Rewind) {
		r.Phase, r.Anew, r.Count = Released, anew, r.Count+1
		r.Uncounted = max(r.Uncounted, r.Narrowed.Until) // the ledger will count only the redelivered topics
	})
	return func(ctx context.Context) error {
		if err := w.forgetRefusals(ctx); err != nil {
			return err
		}
		return release(ctx)
	}
}

func (w *Rewinder) change(edit func(*Rewind)) Step {
	return func(ctx context.Context) error {
		r := RewindOf(w.cl.lane, w.name)
		edit(&r)
		return setRewind(ctx, w.cl.term, w.name, r)
	}
}

// begin records what the destination has, unless a rewind that still holds the sink has done so.
// complete changes the value further before it is stored.
func (w *Rewinder) begin(ctx context.Context, id string, options Options, complete func(*Rewind)) (err error) {
	if err := w.CheckTopics(); err != nil {
		return err
	}
	r := w.Planned()
	if !r.Holds() {
		if r.Had, err = w.firstMissing(ctx); err != nil {
			return err
		}
		if err := w.checkIntact(ctx); err != nil {
			return err
		}
		r.NarrowedBefore = w.cl.narrowingAt(w.name, w.cursor())
		r.Narrowed = selection.Narrowing{Topics: r.NarrowedBefore.Topics, Until: max(r.NarrowedBefore.Until, r.Had)}
		r.To = w.cursor()
		r.Until = max(r.Until, r.Had)
		r.Got.Until = max(r.Got.Until, r.Had)
	}
	options.WithRefused = options.WithRefused || r.WithRefused
	r.ID, r.Phase, r.Options = id, Lowering, options
	complete(&r)
	return setRewind(ctx, w.cl.term, w.name, r)
}

// narrow limits a rewind in the log to the topics of its options.
func (r *Rewind) narrow() {
	if r.Narrowed.Topics = r.Topics; len(r.Topics) == 0 {
		r.Narrowed.Until = 0
	}
}

// ExpiredAt returns the [Options.Expired] for a command that began at some time. An unfinished rewind keeps
// its earlier cutoff, because it may have deleted the rows in between.
func (w *Rewinder) ExpiredAt(began time.Time) aging.Rule {
	settings := w.cl.config.Sinks[w.name]
	rule, last := aging.RuleOf(&settings, began), RewindOf(w.cl.lane, w.name)
	isUnfinished := last.Holds() || w.live.again.repeats(w.cursor())
	if isUnfinished && last.Expired.Before < rule.Before {
		return last.Expired
	}
	return rule
}

// Planned returns the rewind that holds the sink, or else what the log knows for a new one.
func (w *Rewinder) Planned() Rewind {
	last := RewindOf(w.cl.lane, w.name)
	if last.Got == (Batches{}) && last.Phase != "" { // a leader of 0.4 has written it
		last.Got.Until = last.Until
		last.Uncounted = last.Until
	}
	if last.Holds() {
		return last
	}
	r := Rewind{Until: max(last.Until, w.firstUnsent()), Count: last.Count, Uncounted: last.Uncounted, Narrowed: last.Narrowed.From(w.cursor())}
	r.Got = Batches{From: w.firstDone(), Until: max(last.Got.Until, w.cursor())}
	if last.ID == "" { // an undo leaves the rows, and does not restore the ledger
		r.Uncounted = max(r.Uncounted, last.Until)
	}
	return r
}

// firstUnsent returns the first batch of which the destination has nothing. One without a mark may
// have a part of the delivery at the cursor.
func (w *Rewinder) firstUnsent() uint64 {
	cursor := w.cursor()
	repair := w.sink().Repair
	keepsMarks := repair.Table != nil || (repair.Forgets && w.cl.exactlyOnce(w.name))
	if cursor > w.cl.lane.LastSeq() || keepsMarks {
		return cursor
	}
	_, last := w.cl.lane.RunOf(w.name, cursor)
	return last + 1
}

// firstDone returns the first kept batch that the sink has finished, or its cursor, or 0 if the log
// cannot tell.
func (w *Rewinder) firstDone() uint64 {
	if h, _ := w.cl.holders(w.name); h.Renamed {
		return 0
	}
	for b := range BatchesBetween(w.cl.led, 1, w.cursor()) {
		if slices.ContainsFunc(w.cl.led.Dones(b.ID.Seq), func(d record.Done) bool { return d.Sink == w.name }) {
			return b.ID.Seq
		}
	}
	return w.cursor()
}

// noteRows saves what the ledger says of the batches that it is about to forget.
func (w *Rewinder) noteRows(ctx context.Context) error {
	table := w.sink().Repair.Table
	if table == nil || table.Deleter() == nil {
		return nil
	}
	r := RewindOf(w.cl.lane, w.name)
	limited, cancel := w.limited(ctx)
	defer cancel()
	unsaved := sinks.BatchRange{Lane: w.cl.number, From: w.cursor(), Until: cmp.Or(r.RowsFrom, r.Until)}
	rows, err := table.Deleter().WrittenRows(limited, w.cl.logID, []sinks.BatchRange{unsaved})
	if err != nil && !errors.Is(err, sinks.ErrAbsent) {
		return err
	}
	r.Rows += rows
	r.RowsFrom = unsaved.From
	return setRewind(ctx, w.cl.term, w.name, r)
}

// firstMissing returns the first batch that the destination lacks, or 0 if the destination is
// missing. The batch is above the cursor if a done entry is missing. An ordinary opening comes
// first, so that the log follows any change of the destination, and earlier attempts are fenced.
func (w *Rewinder) firstMissing(ctx context.Context) (uint64, error) {
	if err := w.openIfThere(ctx); err != nil || w.Missing != nil {
		return 0, err
	}
	cursor := w.cursor()
	if cursor > w.cl.lane.LastSeq() {
		return cursor, nil
	}
	ctx, cancel := w.limited(ctx)
	defer cancel()
	mark, err := ReadMark(ctx, w.sink(), w.cl.identity(w.name, "", w.cl.batch(cursor)))
	return max(cursor, mark.Next), err
}

// lowerHolders stops demanding the batches that the destination is about to forget.
func (w *Rewinder) lowerHolders(ctx context.Context, to logpoint.Point) error {
	first, err := w.First(to)
	h, recorded := w.cl.holders(w.name)
	if err != nil || !recorded {
		return err
	}
	h.Below, h.Reached = min(h.Below, first), max(h.Reached, RewindOf(w.cl.lane, w.name).Until)
	return w.cl.setHolders(ctx, w.name, h)
}

// lowerCursor looks for the point again if the log has just released its batch.
func (w *Rewinder) lowerCursor(ctx context.Context, to logpoint.Point) error {
	for {
		first, err := w.First(to)
		if err != nil || first >= w.cursor() {
			return err
		}
		err = w.cl.term.SetSinkBack(ctx, w.name, w.cursor(), first)
		if !errors.Is(err, record.ErrRefused) || first >= w.cl.lane.FirstSeq() {
			return err
		}
	}
}

// openIfThere leaves a dropped table to the resume, which makes it with the corrected mapping.
func (w *Rewinder) openIfThere(ctx context.Context) error {
	err := w.open(ctx)
	w.Missing = nil
	if errors.Is(err, sinks.ErrAbsent) || errors.Is(err, sinks.ErrLacks) {
		w.Missing, err = err, nil
	}
	return err
}

// open opens the destination at the cursor, and closes it.
func (w *Rewinder) open(ctx context.Context) error {
	ctx, cancel := w.limited(ctx)
	defer cancel()
	if err := w.cl.term.Verify(ctx); err != nil {
		return err
	}
	return errors.Join(w.live.open(ctx, w.cl.batch(w.cursor())), w.live.close())
}

func (w *Rewinder) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Duration(w.cl.config.Sinks[w.name].Timeout))
}
