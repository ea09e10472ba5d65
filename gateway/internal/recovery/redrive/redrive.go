// Package redrive redrives the parked records of a sink that keeps rows by key, without overwriting
// newer rows or restoring deleted ones. It compares each record with the later records of its row,
// which it reads from the log and from Kafka.
//
// Its memory use is proportional to the number of parked records, regardless of how many later records
// there are. DESIGN.md explains the rules and the crash points.
package redrive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

const (
	// maxPasses bounds how often a redrive returns to records whose later records were not delivered yet.
	maxPasses = 3
	// deliveryWait bounds the wait for those deliveries in one pass.
	deliveryWait = 10 * time.Second
	// A scan has caught up with the log when a round takes less than shortRound, or after maxRounds.
	shortRound, maxRounds = 100 * time.Millisecond, 10
	// maxSuspension bounds the last round, during which the lane's ingestion waits.
	maxSuspension = 10 * time.Second
)

var errTooSlow = errors.New("the comparison with later records could not keep up with the log; " +
	"try again when there is less traffic, or limit ingestion with `forebay receiver limit`")

// Sink is a sink that keeps rows by key, on the leader of one lane. All fields are required.
type Sink struct {
	Name string
	// Settings are those in force, and Topics are the sink's destinations.ConfiguredTopics.
	Settings *config.Sink
	Topics   []string
	// Term leads the lane of the parked records. Lanes has this node's copies of all lanes.
	Term  *replicate.Term
	Lanes []*replicate.Lane
	// Build returns another instance of the sink, which is never opened.
	Build  func(context.Context) (*sinkbuild.Sink, error)
	Kafka  *backfill.Kafka
	Logger *slog.Logger
}

// Redrive redrives, discards or keeps each of the given parked records. It uses only the lane and the
// options of the request, and does not set Left. The counts are also valid after an error.
func (s *Sink) Redrive(ctx context.Context, ids []uint64, request api.Redrive) (api.Redriven, error) {
	scan, err := newScan(ctx, s, request.Lane, ids)
	if err != nil {
		return api.Redriven{}, err
	}
	defer scan.close()
	r := &run{Sink: s, request: request, scan: scan, open: scan.parked.all}
	if request.DryRun {
		err = r.preview(ctx)
	} else {
		err = r.apply(ctx)
	}
	r.explainRest()
	return r.done, err
}

// run is one call of [Sink.Redrive].
type run struct {
	*Sink
	request api.Redrive
	scan    *scan
	// open has the records that are neither redriven nor discarded yet, in the order of their delivery.
	open []*candidate
	done api.Redriven
}

// choice lists the records that one pass removes from the parked records.
type choice struct {
	redriven []*candidate
	obsolete []uint64
}

func (r *run) preview(ctx context.Context) error {
	if err := r.scan.advance(ctx); err != nil {
		return err
	}
	if err := r.scan.peek(ctx); err != nil {
		return err
	}
	chosen := r.choose()
	r.done.Redriven, r.done.Obsolete = len(chosen.redriven), len(chosen.obsolete)
	return nil
}

func (r *run) apply(ctx context.Context) error {
	for range maxPasses {
		if err := r.catchUp(ctx); err != nil {
			return err
		}
		isDelivering := r.scan.awaitDeliveries(ctx, r.open)
		if err := r.scan.advance(ctx); err != nil {
			return err
		}
		if err := r.pass(ctx); err != nil {
			return err
		}
		isWaiting := func(c *candidate) bool { return r.scan.verdictOn(c) == waiting }
		if !isDelivering || !slices.ContainsFunc(r.open, isWaiting) {
			break
		}
	}
	return nil
}

// catchUp reads as much as possible before ingestion is suspended.
func (r *run) catchUp(ctx context.Context) error {
	for range maxRounds {
		began := time.Now()
		if err := r.Term.CutOpenBatch(ctx); err != nil {
			return err
		}
		if err := r.scan.advance(ctx); err != nil {
			return err
		}
		if time.Since(began) < shortRound {
			break
		}
	}
	return nil
}

func (r *run) pass(ctx context.Context) error {
	var chosen choice
	whileSuspended := record.RedriveChoice(func() ([][]uint64, error) {
		limited, cancel := context.WithTimeoutCause(ctx, maxSuspension, errTooSlow)
		defer cancel()
		if err := r.scan.advance(limited); err != nil {
			return nil, err
		}
		before := r.done.Unverified
		if chosen = r.choose(); r.done.Unverified > before {
			r.Logger.Warn("redriving parked records that may overwrite newer rows or restore deleted ones",
				"sink", r.Name, "lane", r.request.Lane, "records", r.done.Unverified-before, "reason", r.done.WhyUnverified)
		}
		return groupsOf(chosen.redriven), nil
	})
	redriven, err := r.Term.Redrive(whileSuspended.Attach(ctx), nil)
	r.done.Redriven += redriven
	if err != nil {
		return err
	}
	discarded, err := r.Term.DiscardRemaining(ctx, chosen.obsolete)
	r.done.Obsolete += discarded
	return err
}

// choose takes the records that can be redriven or discarded out of r.open.
func (r *run) choose() (chosen choice) {
	var rest []*candidate
	for _, c := range r.open {
		switch v := r.scan.verdictOn(c); {
		case v == obsolete:
			chosen.obsolete = append(chosen.obsolete, c.id)
		case v == current:
			chosen.redriven = append(chosen.redriven, c)
		case v == unverified && !r.request.KeepUnverified:
			chosen.redriven = append(chosen.redriven, c)
			r.countUnverified(c)
		default:
			rest = append(rest, c)
		}
	}
	r.open = rest
	return chosen
}

func (r *run) countUnverified(c *candidate) {
	if r.done.Unverified++; r.done.WhyUnverified == "" {
		r.done.WhyUnverified = fmt.Sprintf("parked record %s of sink %q cannot be compared with later records, because %s", r.idOf(c), r.Name, c.doubt)
	}
}

// explainRest explains why records remain parked, and prefers the reason that needs the most work.
func (r *run) explainRest() {
	byVerdict := map[verdict][]*candidate{}
	for _, c := range r.open {
		v := r.scan.verdictOn(c)
		byVerdict[v] = append(byVerdict[v], c)
		if v == unverified {
			r.countUnverified(c)
		}
	}
	switch {
	case len(byVerdict[conflicting]) > 0:
		c := byVerdict[conflicting][0]
		r.done.Why = fmt.Sprintf("parked record %s can be neither redriven nor discarded, because %s; "+
			"run `%s` and resume the sink, which delivers the records in their original order",
			r.idOf(c), c.conflict, r.repairOf(byVerdict[conflicting]).Command(r.Name))
	case len(byVerdict[waiting]) > 0:
		r.done.Why = fmt.Sprintf("parked record %s is followed by a record for the same row that sink %q has not delivered yet; "+
			"try again when the sink has caught up", r.idOf(byVerdict[waiting][0]), r.Name)
	case len(byVerdict[unverified]) > 0:
		r.done.Why = r.done.WhyUnverified
	}
}

// repairOf returns a rewind if the log has all of the records in their original positions, and
// otherwise a backfill.
func (r *run) repairOf(records []*candidate) api.RewindOrder {
	sink, _ := r.Term.Sink(r.Name)
	var earliest int64
	for i, c := range records {
		batch, isKept := r.Term.Batch(c.batch)
		if !isKept || c.batch < sink.Joined || c.mayBeLetter {
			return api.RewindOrder{From: "oldest", WithRefused: true}
		}
		if i == 0 || batch.CutAt < earliest {
			earliest = batch.CutAt
		}
	}
	return api.RewindOrder{To: time.UnixMilli(earliest).UTC().Format(time.RFC3339Nano), WithRefused: true}
}

func (r *run) idOf(c *candidate) string {
	if len(r.Lanes) == 1 {
		return fmt.Sprint(c.id)
	}
	return fmt.Sprintf("%d-%d", r.request.Lane, c.id)
}
