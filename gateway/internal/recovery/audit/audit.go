// Package audit verifies that each sink's destination contains the records that it should.
//
// There are two comparisons, one by offset (offsets.go) and one by key (keys.go). Both receive
// their records from a source, which is either the log (fromlog*.go) or Kafka (fromkafka*.go). When
// the log is the source, the audit also compares the log itself with Kafka (kafka.go).
//
// [Run] serves the command, and reads the log's files. [Live.Verify] makes the same comparison for a
// range of batches inside a running node, on behalf of package continuous.
//
// [FindMissing] lists the records whose rows are missing, so that an operator can accept their deletion.
//
// An audit changes nothing, holds no locks and sends no requests to any node. Its memory use grows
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
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/internal/base/extsort"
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
	// Delivered limits the claim to the records that the gateway has read. Otherwise the audit also
	// owes the records that Kafka has at its start.
	Delivered bool
	// Wait is how long the gateway gets to read and deliver the records that the audit owes.
	Wait time.Duration
	// AllowsGathering gives each sink as much further time as its settings may delay a record.
	AllowsGathering bool
	// Sink narrows the audit to one sink and its topics. "" is all.
	Sink string
	// Kafka gives the settings with which a receiver reads.
	Kafka func(config.Source) receiver.Config
	// Progress shows how far the audit is. It is called often.
	Progress func(format string, args ...any)

	scratch Scratch
	// live is nil unless the audit runs inside a node.
	live *liveRun
	// search is nil unless the audit lists the records whose rows are missing.
	search *search
}

func (c *Config) settingsOf(sink string) config.Sink {
	if c.live != nil {
		return c.live.Destination.settings
	}
	return c.File.Sinks[sink]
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
	views   []*view
	history *history
	// owed has each lane's last batch that a proof must cover.
	owed []uint64
	// unread has what the gateway had not read of Kafka when the wait ended.
	unread unread
	sinks  []*sinkCheck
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
	cfg.scratch.Dir = TempDir(cfg.File.Node.DataDir)
	a := &audit{Config: cfg}
	if err := a.awaitDeliveries(ctx); err != nil {
		return nil, err
	}
	return a.run(ctx)
}

// run compares what the views describe.
func (a *audit) run(ctx context.Context) (*Report, error) {
	defer a.close()
	return a.compareAll(ctx)
}

// compareAll leaves the checks open.
func (a *audit) compareAll(ctx context.Context) (*Report, error) {
	a.history = historyOf(a.views)
	p, err := a.newPass(ctx)
	if err != nil {
		return nil, err
	}
	defer p.close()
	report := &Report{FromKafka: a.FromKafka, Lanes: []Batches{}, Checks: []*Check{}}
	if err := p.read(ctx, report); err != nil {
		return nil, err
	}
	for _, s := range a.sinks {
		if err := s.failed(ctx, s.compare(ctx)); err != nil {
			return nil, err
		}
		report.Checks = append(report.Checks, s.Check)
		report.hasBackfill = report.hasBackfill || (s.Older && s.backfilled())
	}
	if report.Differs() || a.search != nil {
		err = a.dropOutdated(report.Checks)
	}
	report.conclude(a.SinceStated)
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
