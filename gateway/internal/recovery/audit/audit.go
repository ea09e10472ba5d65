// Package audit verifies that each sink's destination contains the records that it should.
//
// There are two comparisons, one by offset (offsets.go) and one by key (keys.go). Both receive
// their records from a source, which is either the log (fromlog*.go) or Kafka (fromkafka*.go). When
// the log is the source, the audit also compares the log itself with Kafka (kafka.go).
//
// An audit changes nothing, takes no locks and sends no requests to any node. Its memory use grows
// with the number of partitions and batches, but hardly with the number of records, because those
// are sorted in a temporary file. DESIGN.md explains the rules behind the verdicts and the reasons
// for them.
package audit

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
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
	// owed has each lane's last batch that a proof must cover.
	owed  []uint64
	sinks []*sinkCheck
}

// pass reads the log or Kafka once, and is the source of every sink's check.
type pass interface {
	// read supplies the records, and adds the range and any checks of its own to the report.
	read(ctx context.Context, report *Report) error
	close()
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
	a := &audit{Config: cfg, views: views, history: historyOf(views), owed: owed}
	defer a.close()
	p, err := a.newPass(ctx)
	if err != nil {
		return nil, err
	}
	defer p.close()
	report := &Report{FromKafka: cfg.FromKafka, Lanes: []Batches{}, Checks: []*Check{}}
	if err := p.read(ctx, report); err != nil {
		return nil, err
	}
	for _, s := range a.sinks {
		if err := s.failed(ctx, s.compare(ctx)); err != nil {
			return nil, err
		}
		report.Checks = append(report.Checks, s.Check)
	}
	if report.Differs() {
		err = a.dropOutdated(report)
	}
	report.conclude(cfg.SinceStated)
	return report, errors.Join(err, context.Cause(ctx))
}

func (a *audit) newPass(ctx context.Context) (pass, error) {
	if a.FromKafka {
		return newKafkaPass(ctx, a), nil
	}
	return newLogPass(ctx, a)
}

func (a *audit) close() {
	for _, s := range a.sinks {
		s.close()
	}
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

// dropOutdated takes back the differences that an operator's command during the audit may explain.
func (a *audit) dropOutdated(report *Report) error {
	now, err := waltool.OpenViews(a.File.Node.DataDir)
	if err != nil {
		return err
	}
	restarted := historyOf(now).restarts != a.history.restarts
	for _, c := range report.Checks {
		if c.Verdict != Differs {
			continue
		}
		switch {
		case restarted:
			c.giveUp("offsets moved backward during the audit: run the audit again")
		case c.Sink != "" && beganBackfill(c.Sink, a.views, now):
			c.giveUp("a backfill of the sink started during the audit: run the audit again")
		case c.Sink != "" && wentBack(c.Sink, a.views, now):
			c.giveUp("the sink was rewound or removed during the audit: run the audit again")
		case c.Sink != "" && wasRemapped(c.Sink, a.views, now):
			c.giveUp("the sink's mapping changed during the audit: run the audit again")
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
