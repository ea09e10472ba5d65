package rewind

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/sinks"
)

// Verb says what a Request asks for. Nodes exchange these words, so they never change.
type Verb string

const (
	look    Verb = "look"
	back    Verb = "back"
	commit  Verb = "commit"
	advise  Verb = "advise"
	find    Verb = "find"
	release Verb = "release"
	undo    Verb = "undo"
	watch   Verb = "watch"
	// forgetDeletes exists since 0.6, like the deadline that it removes.
	forgetDeletes Verb = "forgetDeletes"
)

const (
	// commitWait bounds the wait for a Kafka that is down.
	commitWait = 5 * time.Second
	// findWait bounds the search for repeats. A command waits a minute for its answer.
	findWait = 50 * time.Second
)

// Request is one step for a lane's leader.
type Request struct {
	Sink string `json:"sink"`
	Verb Verb   `json:"verb"`
	// ID and Anew are as in destinations.Rewind.
	ID   string `json:"id,omitempty"`
	Anew bool   `json:"anew,omitempty"`
	destinations.Options
	// To is the point of a rewind. From is the time of a backfill, and zero for the oldest record.
	// Both are nil for a look at what waits.
	To    *logpoint.Point  `json:"to,omitempty"`
	From  *time.Time       `json:"from,omitempty"`
	Again sinks.Redelivery `json:"again,omitzero"`
	// AcceptMissing accepts the Losses of a backfill.
	AcceptMissing bool `json:"acceptMissing,omitempty"`
	// Unordered is as in backfill.Progress.
	Unordered bool `json:"unordered,omitempty"`
	// Began is the time of the command, from which the leader computes Options.Expired. It is zero for a
	// look at what waits.
	Began time.Time `json:"began,omitzero"`
}

// Answer is the result of a Request.
type Answer struct {
	// Survey answers look and back. For watch it has only Rewind, Cursor and Refused.
	Survey `json:"survey,omitzero"`
	// Removal answers advise. Repeats and Absent answer find. All are zero unless the sink is a
	// sinks.RepeatFinder.
	Removal *sinks.Removal `json:"removal,omitempty"`
	Repeats sinks.Repeats  `json:"repeats,omitempty"`
	Absent  bool           `json:"absent,omitempty"`
	// Health answers watch.
	Health Health `json:"health,omitzero"`
	// Backfilling is true until a backfill by command has joined the log. Left counts the offsets that
	// it has yet to repeat. Both answer look and watch.
	Backfilling bool  `json:"backfilling,omitempty"`
	Left        int64 `json:"left,omitempty"`
}

// Health says how a sink fares in one lane.
type Health struct {
	// Stopped is true if the sink waits for an operator.
	Stopped bool   `json:"stopped"`
	Problem string `json:"problem"`
}

// Leader is a term of one lane. All fields are required.
type Leader struct {
	destinations.Lead
	Registry *destinations.Registry
	Logger   *slog.Logger
	Config   *config.Config
	// Kafka is as in Local.
	Kafka func(sink string) *backfill.Kafka
	// RoomBytes is how much the log can still grow.
	RoomBytes int64
	// WhileClosed ends a sink's attempts, closes the sink, runs do, and starts the sink again. Its
	// calls do not overlap. Once begun, do goes on even if ctx ends.
	WhileClosed func(ctx context.Context, sink string, do destinations.Step) error
	// Commit returns when Kafka has the lane's safe offsets.
	Commit func(context.Context) error
	// Health is that of the request's sink.
	Health Health
}

// Serve carries out a request for a sink that is configured and has a cursor.
func (l Leader) Serve(ctx context.Context, q Request) (a Answer, err error) {
	if q.Verb == watch {
		return l.watch(q.Sink), nil
	}
	if q.Verb == forgetDeletes {
		return a, backfill.ForgetMissedDeletes(ctx, l.Term, q.Sink)
	}
	w, err := l.Registry.Rewinder(l.Lead, q.Sink)
	if cannot, is := errors.AsType[*destinations.UnrewindableError](err); is && q.From != nil {
		return a, conflict(`cannot backfill sink %s, because %s. Add a sink with a new name, a new destination and backfill = "oldest" (or a time), `+
			"and then reload the configuration", q.Sink, cannot.Because)
	}
	if err != nil {
		return a, conflict("%w", err)
	}
	w.Topics = q.Topics
	if !q.Began.IsZero() {
		q.Expired = w.ExpiredAt(q.Began)
	}
	switch q.Verb {
	case look:
		a = l.watch(q.Sink)
		a.Survey, err = l.survey(ctx, w, q)
	case back, release, undo:
		err = l.WhileClosed(ctx, q.Sink, func(ctx context.Context) error { return l.change(ctx, w, q) })
		if err == nil && q.Verb == back {
			a.Survey, err = l.survey(ctx, w, q)
		}
	case advise, find:
		a, err = askTable(ctx, w, q)
	case commit:
		ctx, cancel := context.WithTimeout(ctx, commitWait)
		defer cancel()
		err = l.Commit(ctx)
	default:
		err = fmt.Errorf("unknown rewind step %q: upgrade all nodes to the same version", q.Verb)
	}
	if err != nil && !errors.Is(err, record.ErrLeadLost) && !errors.Is(err, api.ErrNotLeader) {
		err = conflict("%s", err.Error())
	}
	return a, err
}

func (l Leader) watch(sink string) Answer {
	known, _ := l.Lane.Sink(sink)
	r := destinations.RewindOf(l.Lane, sink)
	a := Answer{Health: l.Health, Survey: Survey{Rewind: r, Cursor: known.Cursor, Refused: r.RefusedIn(l.Lane, sink, r.To, r.Until)}}
	if known.Paused {
		a.Health = Health{Stopped: true, Problem: "an operator paused the sink"}
	}
	if progress, err := backfill.Of(known); err == nil && r.FromKafka && progress.Cause == backfill.Ordered {
		a.Backfilling = known.Detached
		a.Left = destinations.LeftToRepeat(progress)
		a.Refused = refusedIn(progress)
	}
	return a
}

// refusedIn counts the listed records that a backfill has dropped or skipped.
func refusedIn(progress backfill.Progress) (n int64) {
	for _, gap := range progress.Gaps.List {
		if gap.At >= progress.Began.UnixMilli() && (gap.Reason == backfill.Dropped || gap.Reason == backfill.Skipped) {
			n += gap.Last - gap.First + 1
		}
	}
	return n
}

// planBackfill repeats the checks of the look, because the sink has run since then.
func (l Leader) planBackfill(ctx context.Context, w *destinations.Rewinder, q Request) (backfill.Progress, error) {
	s, err := l.surveyKafka(ctx, w, q)
	if err != nil {
		return backfill.Progress{}, err
	}
	if why := s.Kafka.Losses.describe(q.Sink); why != "" && !q.AcceptMissing {
		return backfill.Progress{}, object("%s To accept the loss of those records, add --accept=records", why)
	}
	return s.planned, w.SetDeadline(ctx, s.tombstones)
}

// change takes the steps of a request, while the sink is closed.
func (l Leader) change(ctx context.Context, w *destinations.Rewinder, q Request) error {
	var steps []destinations.Step
	pause := func(ctx context.Context) error { return l.Term.PauseSink(ctx, q.Sink, true) }
	switch r := destinations.RewindOf(l.Lane, q.Sink); {
	case q.Verb == back && q.To != nil && r.Phase != destinations.Undoing:
		steps = append([]destinations.Step{pause}, w.Back(q.ID, *q.To, q.Options)...)
	case q.Verb == back && q.From != nil && r.Phase != destinations.Undoing:
		plan := func(ctx context.Context) (backfill.Progress, error) { return l.planBackfill(ctx, w, q) }
		steps = append([]destinations.Step{pause}, w.Backfill(q.ID, q.Options, plan)...)
	case q.Verb == undo && r.Had > 0 && (r.Holds() || r.Phase == destinations.Undone):
		steps = w.Undo()
	case q.Verb == release && r.ID == q.ID && r.Phase == destinations.Waiting:
		steps = append(steps, w.Release(q.Anew))
	case r.Holds():
		return fmt.Errorf("another command changed the rewind of sink %s at the same time", q.Sink)
	default:
		return nil
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	form, _ := l.Lane.Identity()
	known, _ := l.Lane.Sink(q.Sink)
	logger := l.Logger.With("sink", q.Sink, "lane", form.Lane, "next", record.BatchID{Lane: form.Lane, Seq: known.Cursor}.String())
	switch {
	case q.From != nil:
		logger.Warn("backfill requested by an operator")
	case q.Verb == back:
		logger.Warn("sink rewound by an operator")
	case q.Verb == undo:
		logger.Warn("rewind undone by an operator")
	}
	return nil
}

func askTable(ctx context.Context, w *destinations.Rewinder, q Request) (a Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, findWait)
	defer cancel()
	finder, err := w.Finder(ctx)
	if err != nil || finder == nil {
		return a, err
	}
	if q.Verb == advise { // only a node of 0.4 asks this
		ctx, cancel := context.WithTimeout(ctx, destinations.OpenTimeout)
		defer cancel()
		return Answer{Removal: new(finder.Removal(ctx, q.Again))}, nil
	}
	if a.Repeats, err = finder.FindRepeats(ctx, q.Again); errors.Is(err, sinks.ErrAbsent) {
		return Answer{Absent: true}, nil
	}
	return a, err
}
