package destinations

import (
	"context"
	"errors"
	"math"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/upserts"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// diskCheckRecords is how many records a keyCheck reads between two looks at the free disk space.
const diskCheckRecords = 1 << 16

// keyCheck is the backfill.KeyCheck of one lane. It looks for the records of that lane which a newer record
// of another partition could precede, so it also reads the partitions of the other lanes.
type keyCheck struct {
	cl       *claimer
	name     string
	settings *config.Sink
	// first has the lane's first offsets of the backfill. A partition of the lane that it lacks starts at 0.
	first positions.Offsets
	// trial is nil until there is something to read.
	trial  readback.Trial
	check  *upserts.Check
	places upserts.Partitions
	// next has where the reading of each partition continues.
	next positions.Offsets
	// oldest is the lowest timestamp of the lane's records.
	oldest int64
	// read counts the records, and evaluated those of them that split covers.
	read, evaluated int64
	split           backfill.Split
}

func (r *reloadable) newKeyCheck(first positions.Offsets) backfill.KeyCheck {
	now := r.now.Load()
	if table := now.sink.Repair.Table; table == nil || table.Mode() != readback.Replaces {
		return nil
	}
	k := &keyCheck{cl: r.cl, name: r.name, settings: now.settings, first: first, check: upserts.NewCheck(r.cl.config.Node.DataDir)}
	k.forget()
	return k
}

func (k *keyCheck) forget() {
	k.check.Close()
	k.places, k.next, k.oldest = upserts.Partitions{}, positions.Offsets{}, math.MaxInt64
}

// Close implements backfill.KeyCheck.
func (k *keyCheck) Close() {
	k.check.Close()
	if k.trial != nil {
		k.trial.Close()
	}
}

// Extend implements backfill.KeyCheck.
func (k *keyCheck) Extend(ctx context.Context) (backfill.Split, error) {
	feed := KafkaFeed{Kafka: k.cl.history(k.name), Omissions: backfill.OmissionsOf(k.cl.led, k.name)}
	defer feed.Kafka.Close()
	all, err := feed.Kafka.Survey(ctx, k.cl.config.SinkGets(k.name), time.Time{})
	if err != nil || len(all) < 2 {
		return k.split, err
	}
	done, err := k.cl.fetchBudget.AdmitCheck(ctx)
	if err != nil {
		return k.split, err
	}
	defer done()
	if err := k.readAll(ctx, feed, all); err != nil || k.read == k.evaluated {
		return k.split, err
	}
	found, err := k.check.Findings(ctx)
	if err != nil {
		k.forget()
		return k.split, err
	}
	k.split, k.evaluated = backfill.Split{Keys: found.Split, MovedAt: found.Moves.Time()}, k.read
	return k.split, nil
}

// readAll reads what the backfill delivers in this lane, and then all other records that are not older.
func (k *keyCheck) readAll(ctx context.Context, feed KafkaFeed, all backfill.Extents) error {
	form, _ := k.cl.lane.Identity()
	own := positions.Offsets{}
	for p := range all {
		if backfill.LaneOf(p, form.Lanes) == form.Lane {
			own.Include(p, max(k.first[p].Next, k.next[p].Next))
		}
	}
	if err := feed.Read(ctx, own, nil, k.adder(ctx, upserts.Untried)); err != nil || k.oldest == math.MaxInt64 {
		return err
	}
	all, err := feed.Kafka.Survey(ctx, k.cl.config.SinkGets(k.name), time.UnixMilli(max(0, k.oldest)))
	if err != nil {
		return err
	}
	others := positions.Offsets{}
	for p, has := range all {
		if backfill.LaneOf(p, form.Lanes) != form.Lane {
			others.Include(p, max(has.AtTime, k.next[p].Next))
		}
	}
	return feed.Read(ctx, others, nil, k.adder(ctx, upserts.Later))
}

func (k *keyCheck) adder(ctx context.Context, role upserts.Role) func(*record.Record) error {
	var outcome readback.Outcome
	return func(rec *record.Record) error {
		if err := k.try(ctx, rec, &outcome); err != nil {
			return err
		}
		at := k.places.Place(rec)
		if role == upserts.Later {
			at.Timestamp++ // a tie must count as a race in both lanes
		} else {
			k.oldest = min(k.oldest, at.Timestamp)
		}
		if outcome.Refused == nil {
			if err := k.check.Add(outcome.Writes, at, role, ""); err != nil {
				k.forget()
				return err
			}
		}
		k.next[positions.Partition{Topic: rec.Topic, Number: rec.Partition}] = record.Position{Next: rec.Offset + 1}
		if k.read++; k.read%diskCheckRecords == 0 && k.cl.fetchBudget.DiskIsLow() {
			k.forget()
			return sinks.Permanent(errors.New("the data directory has too little free space to sort the keys"))
		}
		return nil
	}
}

// try uses a separate instance of the sink, because the open one delivers meanwhile.
func (k *keyCheck) try(ctx context.Context, rec *record.Record, into *readback.Outcome) error {
	if k.trial == nil {
		sink, err := k.cl.Build(ctx, k.name, k.settings)
		if err != nil {
			return err
		}
		if k.trial, err = sink.Repair.Table.Trial(ctx); err != nil {
			return err
		}
	}
	return k.trial.Try(ctx, rec, into)
}
