// Package scaffold generates an initial configuration for `forebay init`. It samples the topics'
// newest records to choose a mapping, and tests the configuration on those records before it writes
// any file. With --from-connect, package connect provides the receivers and sinks instead.
//
// It never joins a consumer group, accesses a destination or overwrites a file. Passwords are
// written to separate files that only their owner can read.
package scaffold

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/dryrun"
	"forebay/gateway/internal/setup/tomldoc"
	"forebay/gateway/internal/setup/topicsample"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/record"
)

// sampleSize is how many of the newest records choose the mapping.
const sampleSize = 1000

// Result says what was found and written.
type Result struct {
	// Topics lists the topics that are selected now.
	Topics []string `json:"topics"`
	// Records is the form of the records. Sampled counts those that were read from Kafka, and
	// Refused those of them that the sink would refuse.
	Records Form `json:"records"`
	Sampled int  `json:"sampled"`
	Refused int  `json:"refused"`
	// Sink is the sink's name. Destination describes where it writes, without secrets.
	Sink        string `json:"sink"`
	Destination string `json:"destination"`
	// GatherTime is how long the sink collects records for one delivery, or 0.
	GatherTime config.Duration `json:"-"`
	// IsReplica is true if the sink keeps a copy in SQL tables. HasSourceEngine is true if, in
	// addition, the source is one database of the same engine, so that an audit can compare the two.
	IsReplica       bool `json:"-"`
	HasSourceEngine bool `json:"-"`
	Written
	Warnings []string `json:"warnings"`
}

// Write makes the files. After an error there are none. An error that matches [ErrUsage] is about
// the options alone.
func Write(ctx context.Context, o Options) (*Result, error) {
	p, err := newPlan(o)
	if err != nil {
		return nil, err
	}
	if err := p.checkRoom(p.allFiles()); err != nil {
		return nil, err
	}
	if err := p.stage(); err != nil {
		return nil, err
	}
	defer os.RemoveAll(p.staging)
	for _, step := range []func(context.Context) error{p.sample, p.chooseForm, p.findSourceTables, p.warnOfDebezium, p.chooseColumns, p.try} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	files := p.allFiles()
	if err := createAll(p.dir, files); err != nil {
		return nil, err
	}
	return p.report(files), nil
}

// plan is what one call of Write has chosen so far.
type plan struct {
	*layout
	// name is that of the sink, and group that of the consumer group.
	name, group string
	to          destination
	registry    registryAccess

	// source is a configuration of the receiver and the registry alone.
	source  *config.File
	topics  []string
	records []record.Record
	content content
	// sourceTables is empty unless the sink copies whole change events into SQL tables.
	sourceTables []sourceTable
	// columns is the value of mapping.columns, or "".
	columns    string
	refused    int
	gatherTime config.Duration
	warnings   []string
}

func (p *plan) warn(format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf(format, args...))
}

// warnOnce skips a text that an earlier warning already contains.
func (p *plan) warnOnce(text string) {
	if !slices.ContainsFunc(p.warnings, func(earlier string) bool { return strings.Contains(earlier, text) }) {
		p.warn("%s", text)
	}
}

// sample reads the newest records. A stated form of the records makes Kafka optional.
func (p *plan) sample(ctx context.Context) error {
	draft := tomldoc.Document{nodeTable(p.nodes[0]), p.kafkaTable(), p.registry.table(), {Name: "sinks.unused.stdout", Always: true}}
	var err error
	if p.source, err = p.load(draft, validate.Load); err != nil {
		return err
	}
	err = p.readNewest(ctx, p.source.KafkaSources()[0])
	var missing *topicsample.MissingTopicError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case p.Records != "":
		p.warn("the configuration was not tested on any records: %v", err)
		return nil
	case errors.As(err, &missing), errors.Is(err, errNoMatch):
		return err
	default:
		return fmt.Errorf("%w\nCheck --brokers and the --kafka-… flags, or pass --records FORM to write the configuration file without sampling Kafka", err)
	}
}

var errNoMatch = errors.New("selects no topics. It is a regular expression that must match a topic's whole name, such as 'shop\\..+'")

// readNewest gives each topic an equal share of the sample.
func (p *plan) readNewest(ctx context.Context, from config.Source) (err error) {
	p.topics = []string{p.Topic}
	if p.TopicPattern != "" {
		if p.topics, err = topicsample.Matching(ctx, from); err != nil {
			return err
		}
		if len(p.topics) == 0 {
			return fmt.Errorf("--topic-pattern %s %w", p.TopicPattern, errNoMatch)
		}
	}
	p.records, err = topicsample.Records(ctx, from, p.topics, topicsample.Limits{Records: max(1, sampleSize/len(p.topics))})
	return err
}

// selection describes the topics for people.
func (p *plan) selection() string {
	if p.TopicPattern != "" {
		return "the pattern " + p.TopicPattern
	}
	return "topic " + p.Topic
}

func (p *plan) trial(f *config.File, warn func(string)) dryrun.Config {
	return dryrun.Config{File: f, Sink: p.name, Records: p.records, Warn: warn, Rows: io.Discard, Notes: io.Discard}
}

// chooseColumns proposes the columns of Parquet or Avro for plain JSON, which has no schema to follow.
func (p *plan) chooseColumns(ctx context.Context) error {
	if !p.needsColumns() {
		return nil
	}
	draft, err := p.load(p.configuration(p.nodes[0]), dryrun.LoadUnfinished)
	if err != nil {
		return err
	}
	// An error beside a proposal is about refused records, which the try reports.
	found, err := dryrun.Infer(ctx, p.trial(draft, p.warnOnce), dryrun.InferOptions{Kinds: p.Kinds})
	if found == nil {
		return fmt.Errorf("choosing the columns: %w", err)
	}
	p.columns = found.ColumnList()
	if doubts := len(found.Doubts()); doubts > 0 {
		p.warn("review the comments on %d of the columns before you start the gateway for the first time", doubts)
	}
	return nil
}

// try checks the configuration as a start would, and runs the sample through its sink.
func (p *plan) try(ctx context.Context) error {
	f, err := p.load(p.configuration(p.nodes[0]), validate.Load)
	if err != nil {
		return err
	}
	p.gatherTime = f.Sinks[p.name].Gathering().Time
	for _, problem := range f.Warnings() {
		p.warn("%s: %s", problem.Key, problem.Message)
	}
	if len(p.records) == 0 {
		return nil
	}
	// The warnings of a sink are left to `forebay validate`.
	counts, err := dryrun.Run(ctx, p.trial(f, func(string) {}))
	p.refused = counts.Refused
	switch {
	case err != nil:
		return err
	case counts.Refused > 0 && counts.Written == 0:
		return fmt.Errorf("when read as %s, all %d sampled records would be refused, for example %s\nPass --records raw to store the records unchanged",
			p.content.form, counts.Refused, counts.FirstRefusal)
	case counts.Refused > 0 && p.blocks():
		p.warn("%d of the %d sampled records would block the sink, for example %s", counts.Refused, len(p.records), counts.FirstRefusal)
	case counts.Refused > 0:
		p.warn("%d of the %d sampled records would be parked, for example %s", counts.Refused, len(p.records), counts.FirstRefusal)
	}
	return nil
}

func (p *plan) report(files []file) *Result {
	return &Result{
		Records: p.content.form, Sampled: len(p.records), Refused: p.refused, Sink: p.name, Destination: p.describe(), GatherTime: p.gatherTime,
		IsReplica: p.upsertsIntoSQL(), HasSourceEngine: p.hasSourceEngine(),
		Topics: append([]string{}, p.topics...), Written: p.written(files), Warnings: append([]string{}, p.warnings...),
	}
}
