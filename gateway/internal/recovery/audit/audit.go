// Package audit compares Kafka with the log, and the log with what the sinks have written. Or it
// compares Kafka directly with the sinks, in the files direct*.go.
//
// It changes none of them, takes no lock and asks no node. Its memory grows with partitions and
// batches, and hardly with records: those are sorted in a temporary file. The last section of
// gateway/DESIGN.md has the rules and their reasons.
package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/extsort"
	"forebay/internal/record"
	"forebay/receiver"
)

// Config is the argument of [Run].
type Config struct {
	File *config.File
	// FromKafka compares the sinks with Kafka, in place of the log. Since is then the oldest record
	// or a timestamp of records.
	FromKafka bool
	// Since is where the audit begins. It ends at the log's last batch, and at each sink's cursor.
	Since logpoint.Point
	// SinceStated is true if the operator has chosen Since, and so wants no proof of what is older.
	SinceStated bool
	// Wait is how long the sinks get to deliver what the log has at the start.
	Wait time.Duration
	// Sink narrows the audit to one sink and its topics. "" is all.
	Sink string
	// Kafka gives the settings with which a receiver reads.
	Kafka func(config.Source) receiver.Config
	// Progress shows how far the audit is. It is called often.
	Progress func(format string, args ...any)
}

func (c *Config) sinkNames() []string {
	if c.Sink != "" {
		return []string{c.Sink}
	}
	return slices.Sorted(maps.Keys(c.File.Sinks))
}

// audit is what all checks of one run share.
type audit struct {
	Config
	views   []*waltool.View
	history *history
	// firsts has each lane's first audited batch, and owed the last that a proof must cover.
	firsts, owed []uint64
	past         Past
	adopted      bool
}

// Run audits a node's data directory. It fails if the log cannot be read. A topic or a destination
// that cannot be read is not checkable.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	views, err := waltool.OpenViews(cfg.File.Node.DataDir)
	if err != nil {
		return nil, err
	}
	owed := owedBatches(views)
	if views, err = cfg.awaitSinks(ctx, views, owed); err != nil {
		return nil, err
	}
	if cfg.FromKafka {
		return runDirect(ctx, &audit{Config: cfg, views: views, history: historyOf(views), owed: owed})
	}
	firsts := make([]uint64, len(views))
	for k, v := range views {
		if firsts[k], err = firstBatch(cfg.Since, v); err != nil {
			return nil, err
		}
	}
	a := &audit{
		Config: cfg, views: views, history: historyOf(views), firsts: firsts, owed: owed,
		past: pastOf(views, firsts), adopted: positions.Adoption(views[0]) > 0,
	}
	p := &pass{audit: a, kafka: newKafkaCheck(a)}
	defer p.close()
	for _, name := range cfg.sinkNames() {
		p.sinks = append(p.sinks, newSinkCheck(ctx, a, name))
	}
	report := &Report{Lanes: []Batches{}}
	for k, v := range views {
		read, err := p.readLane(ctx, v, firsts[k])
		if err != nil {
			return nil, err
		}
		if read.First != "" {
			report.Lanes = append(report.Lanes, read)
		}
	}
	report.NotCompared = a.past
	if report.Checks, err = p.kafka.compare(ctx); err != nil {
		return nil, err
	}
	for _, s := range p.sinks {
		if err := s.compare(ctx); err != nil {
			return nil, err
		}
		report.Checks = append(report.Checks, s.Check)
	}
	if report.Differs() {
		err = p.dropOutdated(report)
	}
	report.conclude(cfg.SinceStated)
	return report, errors.Join(err, context.Cause(ctx))
}

// counter returns a function that counts one step of a phase, and shows the count now and then.
func (a *audit) counter(phase string) func() {
	const every = 1024
	var n int64
	return func() {
		n++
		if n%every == 0 {
			a.Progress("%s: %d", phase, n)
		}
	}
}

// endsAudit tells whether an error concerns all checks.
func endsAudit(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || errors.Is(err, extsort.ErrTempFile))
}

// pass reads the log once, for all checks.
type pass struct {
	*audit
	kafka *kafkaCheck
	sinks []*sinkCheck
}

func (p *pass) close() {
	p.kafka.items.Close()
	for _, s := range p.sinks {
		s.close()
	}
}

func (p *pass) readLane(ctx context.Context, v *waltool.View, first uint64) (read Batches, err error) {
	reader := v.NewBatchReader()
	defer reader.Close()
	for seq := first; seq <= v.LastSeq(); seq = v.After(seq) {
		b, _ := v.Batch(seq)
		p.Progress("reading the log: lane %d, batch %d of %d", b.ID.Lane, seq, v.LastSeq())
		switch err := p.readBatch(ctx, reader, &b); {
		case errors.Is(err, record.ErrReleased) && p.Since.Oldest: // retention was faster
			p.kafka.forget(b.ID)
			for _, s := range p.sinks {
				s.forget(b.ID)
			}
			read = Batches{}
			p.past = BeforeLog
		case err != nil:
			return read, fmt.Errorf("reading batch %v: %w", b.ID, err)
		default:
			read.Last, read.To = b.ID.String(), time.UnixMilli(b.CutAt).UTC()
			if read.First == "" {
				read.Lane, read.First, read.From = b.ID.Lane, read.Last, read.To
			}
		}
	}
	return read, nil
}

func (p *pass) readBatch(ctx context.Context, reader *waltool.BatchReader, b *record.BatchInfo) error {
	var given []*delivery
	for _, s := range p.sinks {
		if d := s.deliveryOf(b.ID); d != nil {
			given = append(given, d)
		}
	}
	err := reader.ReadBatch(ctx, b.ID.Seq, nil, func(rec *record.Record) error {
		for _, d := range given {
			if err := d.record(ctx, rec); err != nil {
				return err
			}
		}
		return p.kafka.record(b, rec)
	})
	for _, d := range given {
		if err == nil {
			err = reader.ReadLetters(ctx, b.ID.Seq, d.to.Sink, func(rec *record.Record) error { return d.letter(ctx, rec) })
		}
	}
	return err
}

// dropOutdated takes back the differences that an operator's command during the audit may explain.
func (a *audit) dropOutdated(report *Report) error {
	now, err := waltool.OpenViews(a.File.Node.DataDir)
	if err != nil {
		return err
	}
	restarted := historyOf(now).restarts != a.history.restarts
	for _, c := range report.Checks {
		switch {
		case c.Verdict != Differs:
		case restarted:
			c.giveUp("offsets went back during the audit: run it again")
		case c.Sink != "" && beganBackfill(c.Sink, a.views, now):
			c.giveUp("its backfill began during the audit: run it again")
		case c.Sink != "" && wentBack(c.Sink, a.views, now):
			c.giveUp("it was rewound or removed during the audit: run it again")
		case c.Sink != "" && wasRemapped(c.Sink, a.views, now):
			c.giveUp("its mapping changed during the audit: run it again")
		}
	}
	return nil
}

// wentBack tells whether a sink's newest done entry of some lane has been undone.
func wentBack(sink string, then, now []*waltool.View) bool {
	for k, v := range then {
		if destinations.RewindOf(v, sink).ID != destinations.RewindOf(now[k], sink).ID {
			return true
		}
		state, _ := v.Sink(sink)
		for _, b := range v.BatchesBefore(state.Cursor, 1) {
			if _, kept := now[k].Batch(b.ID.Seq); kept && doneOf(v, sink, b.ID.Seq) != doneOf(now[k], sink, b.ID.Seq) {
				return true
			}
		}
	}
	return false
}

// doneOf returns the zero value if the sink has not been given the batch.
func doneOf(v *waltool.View, sink string, seq uint64) record.Done {
	for _, done := range v.Dones(seq) {
		if done.Sink == sink {
			return done
		}
	}
	return record.Done{}
}
