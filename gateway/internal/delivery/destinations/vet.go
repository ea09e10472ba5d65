package destinations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
	"forebay/sinks"
)

// A reload makes a new Registry. These methods check it while the old one is still in force.

// Inherit takes over the places that another registry has found, except those of changed sinks.
func (r *Registry) Inherit(from *Registry, changed []string) {
	for name := range r.config.Sinks {
		if place, found := from.places.Load(name); found && !slices.Contains(changed, name) {
			r.places.Store(name, place)
		}
	}
}

// Vet refuses new and changed sinks that would stop a term. It reads this node's copies of the
// lanes and the destinations, and changes neither. A dead destination passes, as at a start.
func (r *Registry) Vet(ctx context.Context, changed []string) error {
	var lanes []*claimer
	for l, s := range r.node.OpenLanes() {
		if _, formed := l.Identity(); formed {
			lanes = append(lanes, r.claimer(Lead{Lane: l, State: s}))
		}
	}
	return eachSink(ctx, slices.Sorted(maps.Keys(r.config.Sinks)), func(ctx context.Context, name string) error {
		for _, cl := range lanes {
			if err := cl.misrouted(name); err != nil { // the receivers' topics may have changed
				return err
			}
		}
		if !slices.Contains(changed, name) {
			return nil
		}
		return r.vetSink(ctx, name, lanes)
	})
}

// eachSink checks all sinks at once, within OpenTimeout.
func eachSink(ctx context.Context, names []string, check func(context.Context, string) error) error {
	ctx, cancel := context.WithTimeout(ctx, OpenTimeout)
	defer cancel()
	errs := make([]error, len(names))
	var checking sync.WaitGroup
	for i, name := range names {
		checking.Go(func() { errs[i] = check(ctx, name) })
	}
	checking.Wait()
	var refused []refusal
	for i, err := range errs {
		if err != nil {
			refused = append(refused, refuse(names[i], err))
		}
	}
	return errors.Join(mergeRefusals(refused)...)
}

func (r *Registry) vetSink(ctx context.Context, name string, lanes []*claimer) error {
	c := r.config.Sinks[name]
	sink, err := r.sinks.Build(name, c)
	if err != nil {
		return err
	}
	if err := checkOverlap(&c, sink); err != nil {
		return err
	}
	place, err := Find(ctx, sink)
	if err != nil {
		return err
	}
	r.places.Store(name, place)
	for _, cl := range lanes {
		if err := cl.vetPlace(ctx, name, sink, place); err != nil {
			return err
		}
	}
	return nil
}

// vetPlace compares a destination with one lane. A paused sink is not touched.
func (cl *claimer) vetPlace(ctx context.Context, name string, sink *sinkbuild.Sink, place string) error {
	if err := cl.checkNeighbours(ctx, name, sink); err != nil {
		return err
	}
	known, there := cl.lane.Sink(name)
	if there {
		if err := backfill.CheckTopics(known, cl.topics(name)); err != nil {
			return err
		}
		if err := cl.checkLettersOnly(ctx, name); err != nil || known.Paused {
			return err
		}
		if cl.exactlyOnce(name) {
			if err := cl.checkMove(ctx, cl.lane, known, sink, place); err != nil {
				return err
			}
		}
	}
	if was := cl.formerName(ctx, name, sink); was != "" {
		return cl.checkRenamable(was)
	}
	if _, err := cl.timedStart(name); err != nil || sink.Ownership.Claimant == nil {
		return err
	}
	claim, err := sink.Ownership.Claimant.Claim(ctx)
	if errors.Is(err, sinks.ErrForeign) {
		return err
	}
	owner := sinks.Claim{Gateway: cl.config.Node.Gateway, LogID: cl.logID, Sink: name, Node: cl.config.Node.ID}
	if of := claim.Differs(owner, "set shared = true if all nodes use the same destination"); err == nil && of != "" {
		return fmt.Errorf("%s: %w: it is owned by %s", place, sinks.ErrForeign, of)
	}
	return nil
}

// Try opens and closes the destinations of added sinks, as the start of a term does. That finds
// what Vet cannot see, such as a destination that is ahead of the log. It writes nothing to the
// log, but a destination may get its claim.
func (r *Registry) Try(ctx context.Context, lead Lead, added []string) error {
	cl := r.claimer(lead)
	return eachSink(ctx, added, func(ctx context.Context, name string) error {
		sink, err := r.sinks.Build(name, r.config.Sinks[name])
		if err != nil {
			return err
		}
		found, _ := r.places.Load(name)
		place, _ := found.(string)
		standIn := sinkbuild.LacksColumns(r.config.Sinks[name])
		if standIn || !cl.mayTry(name, place) || cl.formerName(ctx, name, sink) != "" {
			return nil
		}
		err = sink.Open(sinks.AsProbe(ctx), cl.identity(name, place, record.BatchID{Lane: cl.number, Seq: cl.next(name)}))
		_ = sink.Close()
		if _, ok := cl.deliveredBefore(name, err); ok {
			return nil
		}
		if errors.Is(err, sinks.ErrForeign) || errors.Is(err, sinks.ErrAhead) {
			return err
		}
		return nil
	})
}

// mayTry is false if another sink may be writing there, or if the log must be changed first.
func (cl *claimer) mayTry(name, place string) bool {
	return !slices.ContainsFunc(cl.lane.Sinks(), func(s record.SinkState) bool {
		if s.Name == name {
			return s.Paused || s.Destination != place
		}
		return s.Destination == place
	})
}
