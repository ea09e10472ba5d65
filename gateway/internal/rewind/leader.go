package rewind

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"forebay/gateway/internal/destinations"
	"forebay/gateway/internal/logpoint"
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
	// To is nil for a look at the rewind that waits.
	To    *logpoint.Point  `json:"to,omitempty"`
	Again sinks.Redelivery `json:"again,omitzero"`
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
	w, err := l.Registry.Rewinder(l.Lead, q.Sink)
	if err != nil {
		return a, conflict("%w", err)
	}
	switch q.Verb {
	case look:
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
		err = fmt.Errorf("this version does not know the step %q of a rewind: upgrade all nodes", q.Verb)
	}
	if err != nil && !errors.Is(err, record.ErrLeadLost) && !errors.Is(err, api.ErrNotLeader) {
		err = conflict("%s", err.Error())
	}
	return a, err
}

func (l Leader) watch(sink string) Answer {
	known, _ := l.Lane.Sink(sink)
	r := destinations.RewindOf(l.Lane, sink)
	a := Answer{Health: l.Health, Survey: Survey{Rewind: r, Cursor: known.Cursor, Refused: l.Lane.RefusedBetween(sink, r.To, r.Until)}}
	if known.Paused {
		a.Health = Health{Stopped: true, Problem: "an operator has paused it"}
	}
	return a
}

// change takes the steps of a request, while the sink is closed.
func (l Leader) change(ctx context.Context, w *destinations.Rewinder, q Request) error {
	var steps []destinations.Step
	switch r := destinations.RewindOf(l.Lane, q.Sink); {
	case q.Verb == back && q.To != nil && r.Phase != destinations.Undoing:
		pause := func(ctx context.Context) error { return l.Term.PauseSink(ctx, q.Sink, true) }
		steps = append([]destinations.Step{pause}, w.Back(q.ID, *q.To, q.Options)...)
	case q.Verb == undo && r.Had > 0 && (r.Holds() || r.Phase == destinations.Undone):
		steps = w.Undo()
	case q.Verb == release && r.ID == q.ID && r.Phase == destinations.Waiting:
		steps = append(steps, w.Release(q.Anew))
	case r.Holds():
		return fmt.Errorf("another command has just changed the rewind of sink %s", q.Sink)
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
	switch q.Verb {
	case back:
		logger.Warn("sink rewound by an operator")
	case undo:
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
