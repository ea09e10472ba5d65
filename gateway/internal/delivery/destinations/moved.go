package destinations

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/state"
	"forebay/sinks"
)

// locator finds the place where a sink writes. That follows links, so it can hang with the file
// system.
type locator struct {
	sink  *sinkbuild.Sink
	calls sinks.Stubborn
}

func (l *locator) find(ctx context.Context) (string, error) {
	var place string
	if err := l.calls.Do(ctx, func() error { place = l.sink.Destination(); return nil }); err != nil {
		return "", err
	}
	return place, nil
}

// Find returns the place where a sink writes. It returns soon after ctx ends, even if the file
// system hangs.
func Find(ctx context.Context, sink *sinkbuild.Sink) (string, error) {
	return (&locator{sink: sink}).find(ctx)
}

// Prepare builds each sink once for Locate, which never opens them.
func (r *Registry) Prepare() error {
	r.locators = map[string]*locator{}
	for name, c := range r.config.Sinks {
		sink, err := r.sinks.Build(name, c)
		if err != nil {
			return errDestination(name, err)
		}
		r.locators[name] = &locator{sink: sink}
	}
	return nil
}

// Locate notes where the sinks write now, because a file system may be mounted after the start. A
// sink that does not answer keeps its last known place.
func (r *Registry) Locate(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, OpenTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for name, locator := range r.locators {
		asking.Go(func() {
			place, err := locator.find(ctx)
			if err != nil {
				return
			}
			if before, _ := r.places.Load(name); before != place {
				r.places.Store(name, place)
			}
			if !r.exactlyOnce(name) {
				return
			}
			for l, s := range r.node.OpenLanes() {
				switch known, there := l.Sink(name); {
				case !there || known.Paused:
				case known.Destination == place:
					s.moveChecks.Delete(name)
				default:
					s.moveChecks.Store(name, moveCheck{place, r.checkMove(ctx, l, known, locator.sink, place)})
				}
			}
		})
	}
	asking.Wait()
}

// moveCheck is the result of checkMove for one place.
type moveCheck struct {
	place string
	err   error
}

// CheckPlaces refuses an exactly-once sink that points away from its destination. It uses the last
// findings, and touches no destination.
func (r *Registry) CheckPlaces(l *replicate.Lane, s *LaneState) error {
	for _, known := range l.Sinks() {
		now, found := r.places.Load(known.Name)
		if !found || now == known.Destination || known.Paused || !r.exactlyOnce(known.Name) {
			continue
		}
		v, _ := s.moveChecks.Load(known.Name)
		if v, ok := v.(moveCheck); !ok || v.place != now {
			return errDestination(known.Name, fmt.Errorf("the destination changed from %s to %s; checking whether the data was moved there", known.Destination, now))
		} else if v.err != nil {
			return errDestination(known.Name, v.err)
		}
	}
	return nil
}

// checkMove returns nil if place is the recorded place of an exactly-once sink, if the
// destination was moved there, or if the sink is still free to take another. It changes nothing.
func (r *Registry) checkMove(ctx context.Context, l laneFacts, known record.SinkState, sink *sinkbuild.Sink, place string) error {
	if place == known.Destination || r.mayRedirect(l, known.Name, place) {
		return nil
	}
	return r.checkSame(ctx, l, known, sink, place)
}

// checkSame returns nil if the destination was moved to place, and the log can record that.
func (r *Registry) checkSame(ctx context.Context, l laneFacts, known record.SinkState, sink *sinkbuild.Sink, place string) error {
	identity, _ := l.Identity()
	owner := sinks.Claim{Gateway: r.config.Node.Gateway, LogID: identity.LogID.String(), Sink: known.Name, Node: r.config.Node.ID}
	err := Same(ctx, owner, known, sink, place)
	if err == nil && !r.allRun(version03) {
		return fmt.Errorf("the destination moved from %s to %s, but recording a move requires version %v on every node; "+
			"upgrade the other nodes, or configure the old destination again", known.Destination, place, version03)
	}
	return err
}

// Same returns nil if a sink points to the destination that the log knows. Either the place is the
// same, or the destination's own claim shows that it was moved.
func Same(ctx context.Context, owner sinks.Claim, known record.SinkState, sink *sinkbuild.Sink, place string) error {
	if place == known.Destination {
		return nil
	}
	if sink.Ownership.Claimant == nil {
		return errMoved(known, place)
	}
	claim, err := sink.Ownership.Claimant.Claim(ctx)
	switch {
	case errors.Is(err, sinks.ErrAbsent):
		return errMoved(known, place)
	case err != nil:
		return fmt.Errorf("%w. Forebay could not check whether the data was moved there: %w", errMoved(known, place), err)
	case claim.Differs(owner, "") != "":
		return errMoved(known, place)
	case claim.Generation < known.Generation:
		return fmt.Errorf("%s is an outdated copy that was left behind when the destination moved to %s, and is missing everything delivered since then; "+
			"configure that newer destination again", place, known.Destination)
	}
	return nil
}

func errMoved(known record.SinkState, now string) error {
	return fmt.Errorf("the destination changed from %s to %s, which is not the same destination in a new location, "+
		"so it would be missing the batches that were already delivered. "+
		"Use a new sink name for the new destination (the old sink keeps its position in the log until you run `forebay sinks remove %s`), "+
		"or configure the old destination again",
		known.Destination, now, known.Name)
}

// followMove records the new place of a moved destination, before anything is changed there. The
// new generation is above that of every copy left behind.
func (cl *claimer) followMove(ctx context.Context, name string, sink *sinkbuild.Sink, place string) error {
	known, there := cl.lane.Sink(name)
	if !there || !cl.exactlyOnce(name) || place == known.Destination {
		return nil
	}
	if cl.mayRedirect(cl.lane, name, place) {
		return cl.redirect(ctx, name, place)
	}
	if err := cl.checkSame(ctx, cl.lane, known, sink, place); err != nil {
		return err
	}
	claim, err := sink.Ownership.Claimant.Claim(ctx)
	if err != nil {
		return err
	}
	cl.logger.Info("the sink's destination was moved; delivery continues at the new location", "sink", name, "lane", cl.number, "from", known.Destination, "to", place)
	return cl.recordGeneration(ctx, name, place, max(claim.Generation, known.Generation+1))
}

// recordGeneration records a place with at least the given generation. The log raises a generation
// by one per entry.
func (cl *claimer) recordGeneration(ctx context.Context, name, place string, generation uint64) error {
	for {
		known, _ := cl.lane.Sink(name)
		if known.Generation >= generation {
			return nil
		}
		err := cl.term.MoveSink(ctx, name, known.Destination, place, known.Generation+1)
		if errors.Is(err, state.ErrTooNew) {
			return fmt.Errorf("recording that the destination was moved: %w", err)
		}
		if err != nil {
			return err
		}
	}
}
