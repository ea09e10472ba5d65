package destinations

import (
	"context"
	"errors"
	"fmt"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/api"
)

// CanBackfill refuses to detach a sink while a node could not read the entry.
func (r *Registry) CanBackfill() error {
	if !r.allRun(version05) {
		return fmt.Errorf("detaching or backfilling a sink requires version %v on every node; upgrade the other nodes", version05)
	}
	return nil
}

// planDetachment refuses what no operator can accept.
func (cl *claimer) planDetachment(ctx context.Context, name string) (*backfill.Detachment, error) {
	if senders := cl.config.LetterSenders(name); len(senders) > 0 {
		return nil, fmt.Errorf("it receives the dead letters of sink %s, which cannot be backfilled from Kafka", senders[0])
	}
	if len(cl.config.KafkaSources()) == 0 {
		return nil, errors.New("no Kafka receiver is configured, so the sink's records exist only in the log")
	}
	if known, _ := cl.lane.Sink(name); !known.Detached {
		if _, planned := sinkstate.PlannedBackfill.Of(cl.lane, name); planned {
			return nil, errors.New("its backfill has not started yet")
		}
		if ModeOf(cl.lane, known).InRewind() {
			return nil, errors.New("its rewind has not finished")
		}
	}
	return backfill.PlanDetachment(ctx, cl.led, cl.term, name, cl.topics(name))
}

// LookAtDetachment says what a configured sink would risk in one lane. It touches no destination.
func (r *Registry) LookAtDetachment(ctx context.Context, lead Lead, name string) (backfill.Outlook, error) {
	cl := r.claimer(lead)
	d, err := cl.planDetachment(ctx, name)
	if err != nil {
		return backfill.Outlook{}, err
	}
	kafka := r.history(name)
	defer kafka.Close()
	limited, cancel := context.WithTimeout(ctx, OpenTimeout)
	defer cancel()
	o := d.Look(limited, kafka)
	if !r.locators[name].sink.Repair.MayDelete() {
		o.Tombstones = nil
	}
	if r.config.TakesPosts(name) {
		o.Risks = append(o.Risks, "The sink receives records that arrive over HTTP, and will miss all of them until its backfill has finished.")
	}
	known, _ := cl.lane.Sink(name)
	if !known.Detached && len(pruned(routesOf(cl.lane, name), known.Cursor)) > 1 {
		o.Risks = append(o.Risks, "The sink's topics have changed since its oldest undelivered batch, and the backfill will deliver only the current topics.")
	}
	if known.Behind > 0 && !cl.storesPositions(name, r.locators[name].sink) {
		o.Warnings = append(o.Warnings, "The sink's destination does not store positions, so records from a partially failed delivery may be duplicated.")
	}
	return o, nil
}

// Detach pauses a sink and takes it off the log. The sink must be closed. tombstones may be nil.
func (r *Registry) Detach(ctx context.Context, lead Lead, name string, acceptMissing bool, tombstones *api.TombstoneDeadline) error {
	cl := r.claimer(lead)
	d, err := cl.planDetachment(ctx, name)
	if err != nil {
		return err
	}
	if err := cl.term.PauseSink(ctx, name, true); err != nil {
		return err
	}
	if err := backfill.SetDeadline(ctx, cl.term, name, tombstones); err != nil {
		return err
	}
	if err := d.Apply(acceptMissing && r.config.TakesPosts(name)); err != nil {
		return err
	}
	r.logger.Warn("sink detached by an operator", "sink", name, "lane", cl.number)
	return nil
}
