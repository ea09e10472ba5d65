package rewind

import (
	"context"
	"fmt"

	"forebay/gateway/internal/delivery/upserts"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/sinks"
)

// rehearser is a [sinks.RowDeleter] that can try a redelivery, and roll it back.
type rehearser interface {
	Rehearse(ctx context.Context, what sinks.Deletion, feed readback.Feed) (readback.Rehearsed, error)
}

// checkConstraints finds the delivered records that the database would refuse once their rows are deleted.
func (v *vetting) checkConstraints(ctx context.Context) error {
	table, ok := v.local.Built.Repair.Table.Deleter().(rehearser)
	if !ok {
		return nil
	}
	result, err := v.rehearse(ctx, table)
	if err != nil {
		return object("The repair could not be tested against the table's constraints: %v", err)
	}
	if len(result.Untested) > 0 {
		warning := fmt.Sprintf("The constraints of the tables %q were not tested, because the sink first has to add columns.", result.Untested)
		v.progress.say("%s", warning)
		v.warnings = append(v.warnings, warning)
	}
	v.found.refused.Add(result.Refused, result.Example)
	return v.checkRefusals()
}

// rehearse makes the plans of an upsert first, so that the transaction does not hold its locks meanwhile.
func (v *vetting) rehearse(ctx context.Context, table rehearser) (none readback.Rehearsed, _ error) {
	var lanes []*rehearsedLane
	for k := range v.lanes {
		lane := &rehearsedLane{records: v.local.newSource(), number: k, survey: &v.lanes[k].Survey, step: v.progress.counter()}
		defer lane.close()
		if v.local.mode() == readback.Replaces {
			if err := lane.makePlan(ctx); err != nil {
				return none, err
			}
		}
		lanes = append(lanes, lane)
	}
	return table.Rehearse(ctx, v.deletion.Deletion, func(each func(readback.Redelivered) error) error {
		v.progress.say("testing the table's constraints in a transaction that is rolled back")
		for _, lane := range lanes {
			if err := lane.feed(ctx, each); err != nil {
				return err
			}
		}
		return nil
	})
}

// rehearsedLane supplies one lane's part of the range.
type rehearsedLane struct {
	records *source
	number  int
	survey  *Survey
	// step is called for each record.
	step func()
	// plan is nil unless the sink is an upsert.
	plan *upserts.Plan
}

func (l *rehearsedLane) close() {
	l.records.close()
	if l.plan != nil {
		l.plan.Close()
	}
}

func (l *rehearsedLane) read(ctx context.Context, fn func(placed) error) error {
	return l.records.read(ctx, l.number, l.survey, inRange, func(rec placed) error {
		l.step()
		if rec.isExpired {
			return nil
		}
		return fn(rec)
	})
}

func (l *rehearsedLane) makePlan(ctx context.Context) error {
	local := l.records.local
	trial, err := local.Built.Repair.Table.Trial(ctx)
	if err != nil {
		return err
	}
	defer trial.Close()
	planner := upserts.NewPlanner(local.Config.Node.DataDir)
	defer planner.Close()
	if l.survey.Kafka != nil {
		l.records.partitions = planner.ByPartition()
	}
	var outcome readback.Outcome
	var isLetter bool
	ctx = provenance.WithLetters(local.Built.Delivery.WithTopics(ctx), &isLetter)
	err = l.read(ctx, func(rec placed) error {
		isLetter = rec.Letter
		if err := trial.Try(ctx, rec.Record, &outcome); err != nil {
			return err
		}
		if outcome.Refused != nil {
			rec.role = upserts.Untried
		}
		return planner.AddWithAge(ctx, l.records.clock, rec.Record, outcome.Writes, rec.at, rec.role)
	})
	if err == nil {
		l.plan, err = planner.Plan(ctx)
	}
	return err
}

// feed includes the new records only for an upsert, where they may release a unique value.
func (l *rehearsedLane) feed(ctx context.Context, each func(readback.Redelivered) error) error {
	var now placed
	b := record.Batch{
		Slot: func() record.Slot { return record.Slot{Seq: now.at.Seq, Index: now.at.Index} },
		Read: func(ctx context.Context, fn func(*record.Record) error) error {
			return l.read(ctx, func(rec placed) error {
				now = rec
				return fn(rec.Record)
			})
		},
	}
	if l.plan != nil {
		l.plan.Attach(&b)
	}
	return b.Read(ctx, func(rec *record.Record) error {
		isNew := now.role != upserts.Repeated
		if isNew && l.plan == nil {
			return nil
		}
		return each(readback.Redelivered{Record: rec, Superseded: b.Superseded, IsNew: isNew})
	})
}
