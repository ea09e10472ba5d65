package adopt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// destination is what a sink's destination says of itself.
type destination struct {
	name, place string
	// gets tells whether the sink is configured to get a topic of the log.
	gets func(topic string) bool
	// sink is nil unless the kind is adoptable.
	sink sinks.Adoptable
	// claim is zero if the destination names no owner.
	claim sinks.Claim
	// absent says that the destination or its records are missing.
	absent bool
	// exact says that the sink is exactly-once.
	exact bool
	marks []sinks.Mark
	// upserts says that the destination is a table with one row for each key.
	upserts bool
	// deduplicates says that a record which is read again replaces its first copy. unasked is the
	// reason why that is not known, or nil.
	deduplicates bool
	unasked      error
}

func (d *destination) markOf(lane uint32) (sinks.Mark, bool) {
	if i := slices.IndexFunc(d.marks, func(m sinks.Mark) bool { return m.Lane == lane }); i >= 0 {
		return d.marks[i], true
	}
	return sinks.Mark{}, false
}

// build makes a sink that can be opened.
func (c *Command) build(ctx context.Context, name string) (*sinkbuild.Sink, error) {
	build := func(s config.Sink) (*sinkbuild.Sink, error) { return sinkbuild.New(name, s, io.Discard, c.Logger) }
	settings := c.File.Sinks[name]
	if sinkbuild.LacksColumns(settings) {
		return (&sinkbuild.Completer{Settings: settings, Build: build}).Complete(ctx)
	}
	return build(settings)
}

func (c *Command) readDestination(ctx context.Context, name string) (*destination, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	sink, err := c.build(ctx, name)
	if err != nil {
		return nil, err
	}
	settings := c.File.Sinks[name]
	d := &destination{name: name, exact: settings.Delivery == sinks.ExactlyOnce.String(), gets: c.File.SinkGets(name)}
	if d.place, err = destinations.Find(ctx, sink); err != nil {
		return nil, err
	}
	d.sink = sink.Ownership.Adoptable
	d.upserts = sink.Repair.Table != nil && sink.Repair.Table.Mode() == readback.Replaces
	d.deduplicates, d.unasked = sink.Ownership.Deduplicates(ctx)
	if sink.Ownership.Claimant == nil {
		return d, nil
	}
	if d.claim, err = sink.Ownership.Claimant.Claim(ctx); err == nil {
		want := sinks.Claim{Gateway: c.File.Node.Gateway, LogID: d.claim.LogID, Sink: name, Node: c.File.Node.ID}
		if settings.Place().Shared {
			want.Node = ""
		}
		if of := d.claim.Differs(want, "keep the original node.id"); of != "" {
			return nil, fmt.Errorf("%w: it belongs to %s", sinks.ErrForeign, of)
		}
		if d.sink != nil {
			d.marks, err = d.sink.Marks(ctx)
		}
	}
	if d.absent = errors.Is(err, sinks.ErrAbsent); d.absent {
		err = nil
	}
	return d, err
}

func (c *Command) identity(name string, plan *Plan, lane uint32) sinks.Identity {
	own := &c.File.Node
	return sinks.Identity{Gateway: own.Gateway, LogID: plan.LogID, Sink: name, Node: own.ID, Lane: lane, Term: plan.Term}
}

// within runs one call of a sink under the sink's timeout.
func (c *Command) within(ctx context.Context, name string, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, max(askTimeout, time.Duration(c.File.Sinks[name].Timeout)))
	defer cancel()
	return call(ctx)
}

// fence shuts the old gateway out of a destination, and replaces its marks with the final ones.
func (c *Command) fence(ctx context.Context, d *destination, plan *Plan) error {
	for i, mark := range d.marks {
		c.Step(fmt.Sprintf("fencing sink %s, lane %d", d.name, mark.Lane))
		err := c.within(ctx, d.name, func(ctx context.Context) (err error) {
			d.marks[i], err = d.sink.Fence(ctx, c.identity(d.name, plan, mark.Lane))
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// mark moves every old and new lane of a destination to the new log's first batch. A lane that the
// new log does not have gets no offsets.
func (c *Command) mark(ctx context.Context, s *SinkPlan, plan *Plan) error {
	for lane := range s.MarkedLanes {
		c.Step(fmt.Sprintf("adopting sink %s, lane %d", s.Name, lane))
		id := c.identity(s.Name, plan, lane)
		id.Next, id.Newest = record.BatchID{Lane: lane, Seq: plan.FirstBatch}, record.BatchID{Lane: lane, Seq: plan.FirstBatch - 1}
		id.Generation, id.Accepted = s.Generation, s.Basis == NewDestination
		id.New = id.Accepted // clears the marks that a dropped table has left
		if c.File.Sinks[s.Name].Delivery == sinks.ExactlyOnce.String() {
			offsets := plan.ofLane(plan.Offsets, lane)
			maps.Copy(offsets, plan.ofLane(s.Offsets, lane))
			stored := positions.Stored{Lanes: plan.Lanes, Adoption: plan.FirstBatch, Clusters: plan.Clusters, Offsets: offsets, Reused: plan.Reused}
			id.Positions = stored.Text()
		}
		if err := c.within(ctx, s.Name, func(ctx context.Context) error { return c.openOnce(ctx, s, id) }); err != nil {
			return err
		}
	}
	return nil
}

// openOnce opens and closes a sink. A rerun may come after a restart of the machine, so it first
// checks that the planned destination is still there.
func (c *Command) openOnce(ctx context.Context, s *SinkPlan, id sinks.Identity) error {
	sink, err := c.build(ctx, s.Name)
	if err != nil {
		return err
	}
	place, err := destinations.Find(ctx, sink)
	if err == nil && place != s.Destination {
		err = fmt.Errorf("the adoption started with destination %s, but the sink now points to %s: change the configuration back to the original destination", s.Destination, place)
	}
	if err == nil && sink.Ownership.Claimant != nil && s.Basis != NewDestination {
		_, err = sink.Ownership.Claimant.Claim(ctx)
	}
	if err != nil {
		return err
	}
	return errors.Join(sink.Open(ctx, id), sink.Close())
}
