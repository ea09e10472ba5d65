// Package sourceaudit compares the tables that a sink copies from Debezium's events with the source
// database itself, while both keep changing. It only reads, and its memory use does not depend on the
// size of the tables. DESIGN.md explains how its subpackages reach a verdict.
package sourceaudit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/recovery/audit"
	"forebay/gateway/internal/recovery/audit/sourceaudit/catchup"
	"forebay/gateway/internal/recovery/audit/sourceaudit/changefeed"
	"forebay/gateway/internal/recovery/audit/sourceaudit/dbengine"
	"forebay/gateway/internal/recovery/audit/sourceaudit/recheck"
	"forebay/gateway/internal/recovery/audit/sourceaudit/tablepairs"
	"forebay/receiver"
	"forebay/sinks"
)

// maxCounted bounds the rows that are counted in a source table whose copy is missing.
const maxCounted = 100_000

// Config is the argument of [Run].
type Config struct {
	File *config.File
	// Sink narrows the audit to one sink. "" is all sinks that copy a database of the source's engine.
	Sink string
	// DSN names the source. A Password other than "" replaces the one in DSN.
	DSN, Password string
	// SignalTable is Debezium's signal table, with or without its schema.
	SignalTable string
	// Slot is Debezium's replication slot in PostgreSQL, or "".
	Slot string
	// MaxRate limits the rows per second that are read from each database. 0 is no limit.
	MaxRate int
	// Wait limits each wait for the pipeline. With AllowsGathering, the time by which a sink's settings
	// may delay a record is added.
	Wait            time.Duration
	AllowsGathering bool
	// Kafka returns the settings with which a receiver reads.
	Kafka func(config.Source) receiver.Config
	// Progress shows how far the audit is. It is called often.
	Progress func(format string, args ...any)
}

// Run audits the sinks one after the other. A sink whose databases or topics cannot be read is not checkable.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	kind := dbengine.KindOf(cfg.DSN)
	names := []string{cfg.Sink}
	if cfg.Sink == "" {
		names = slices.DeleteFunc(slices.Sorted(maps.Keys(cfg.File.Sinks)), func(name string) bool {
			return checkSettings(cfg.File.Sinks[name], kind) != nil
		})
	}
	if len(names) == 0 {
		return nil, fmt.Errorf(`no sink copies a database into %s: --source needs a sink of that kind with mode = "upsert" and unwrap = "debezium"`, kind)
	}
	report := &Report{Source: true, Lanes: []audit.Batches{}}
	for _, name := range names {
		a := &sinkAudit{Config: &cfg, name: name, kind: kind}
		check, err := a.run(ctx)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			check = newCheck(name)
			check.giveUp(err.Error())
		}
		report.Checks = append(report.Checks, check)
	}
	report.Proved = !slices.ContainsFunc(report.Checks, func(c *Check) bool { return !c.isVerified() })
	return report, nil
}

// checkSettings fails unless a sink keeps a copy of a database of some kind.
func checkSettings(sink config.Sink, kind string) error {
	deletes, isTable := sink.Settings().(sinks.DeleteSettings)
	switch {
	case sink.Kind() != kind:
		return fmt.Errorf("--source names a database for a sink of kind %s, but this sink has the kind %s", kind, sink.Kind())
	case sink.Mapping == nil || !strings.HasPrefix(sink.Mapping.Unwrap, "debezium"):
		return errors.New("the sink's mapping does not unwrap Debezium's events")
	case !isTable || !deletes.DeleteRules().OfEvents:
		return errors.New(`only a sink with mode = "upsert" keeps a copy`)
	}
	return nil
}

// sinkAudit compares the tables of one sink.
type sinkAudit struct {
	*Config
	name, kind string
	checker    *recheck.Checker
}

func (a *sinkAudit) run(ctx context.Context) (*Check, error) {
	settings := a.File.Sinks[a.name]
	if err := checkSettings(settings, a.kind); err != nil {
		return nil, err
	}
	destination, err := audit.NewDestination(ctx, a.File, a.name, settings, func(*sinkbuild.Sink) {})
	if err != nil {
		return nil, err
	}
	database, release, err := destination.OpenDatabase(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	source, copied, err := dbengine.Open(ctx, dbengine.Config{Kind: a.kind, Dialer: database, DSN: a.DSN, Password: a.Password, MaxRate: a.MaxRate})
	if err != nil {
		return nil, err
	}
	defer source.Close()
	defer copied.Close()
	feed, err := changefeed.Open(ctx, a.File, a.name, a.Kafka)
	if err != nil {
		return nil, err
	}
	defer feed.Close()
	plan, err := tablepairs.Find(ctx, &tablepairs.Config{
		Kind: a.kind, Mapping: settings.Mapping, Database: database, Feed: feed, Source: source, Copy: copied, SignalTable: a.SignalTable,
	})
	if err != nil {
		return nil, err
	}
	pipeline := &catchup.Pipeline{File: a.File, Sink: a.name, Feed: feed, Source: source, Slot: a.Slot}
	for _, t := range plan.Tables {
		pipeline.Tables = append(pipeline.Tables, t.Captured...)
	}
	a.checker = &recheck.Checker{Pipeline: pipeline, Wait: a.Wait, Progress: a.Progress}
	if a.AllowsGathering {
		a.checker.Wait += time.Duration(a.File.Batch.Interval + settings.Gathering().Time)
	}
	return a.compare(ctx, plan)
}

func (a *sinkAudit) compare(ctx context.Context, plan *tablepairs.Plan) (*Check, error) {
	var results, missing []*recheck.Result
	for _, t := range plan.Tables {
		r := a.checker.NewResult(t)
		results = append(results, r)
		if a.scan(ctx, r); r.Err == nil && r.IsMissing {
			missing = append(missing, r)
		}
	}
	a.recheckMissing(ctx, missing)
	if err := a.checker.Flush(ctx); err != nil {
		return nil, err
	}
	check := newCheck(a.name)
	for _, r := range results {
		noteChangedColumns(ctx, r)
		check.addTable(r, a.checker.Obstacle)
	}
	for _, name := range plan.NotReceived {
		check.NotReceived = append(check.NotReceived, name.String())
	}
	if len(plan.Gone) > 0 {
		check.Notes = append(check.Notes, "These tables have events in Kafka, but were found in neither database: "+strings.Join(plan.Gone, ", ")+".")
	}
	if plan.MayAwaitSnapshot {
		a.ruleOutSnapshot(ctx, check)
	}
	check.addRepair(results, a.signalTable(plan))
	if len(check.Repair.Source) > 0 && plan.SignalTable == (dbengine.Name{}) {
		check.Notes = append(check.Notes, fmt.Sprintf("The user of --source sees no single table named %s. "+
			"If that is not the connector's signal.data.collection, name the signal table with --signal-table.", a.SignalTable))
	}
	check.conclude()
	return check, nil
}

// scan compares a table, unless it is missing or cannot be compared.
func (a *sinkAudit) scan(ctx context.Context, r *recheck.Result) {
	if r.Err == nil {
		r.Err = r.Bind(ctx)
	}
	if r.Err == nil && !r.IsMissing {
		a.checker.Scan(ctx, r)
	}
}

// recheckMissing gives the sink time to create the tables for the rows that the source has now.
func (a *sinkAudit) recheckMissing(ctx context.Context, missing []*recheck.Result) {
	counts, topics := map[*recheck.Result]int64{}, map[string]string{}
	for _, r := range missing {
		if counts[r], r.Err = countRows(ctx, r); counts[r] > 0 {
			maps.Copy(topics, r.Topics)
		}
	}
	hasCaughtUp := len(topics) > 0 && a.checker.CatchUp(ctx, topics)
	for _, r := range missing {
		if counts[r] == 0 {
			continue
		}
		if a.scan(ctx, r); r.Err != nil || !r.IsMissing {
			continue
		}
		if hasCaughtUp {
			r.Absent.Count, r.HasMore = counts[r], counts[r] == maxCounted
		} else {
			r.Lagging.Count = counts[r]
		}
	}
}

// noteChangedColumns adds a hint at the cause of a difference. The verdict does not depend on it.
func noteChangedColumns(ctx context.Context, r *recheck.Result) {
	if r.Changed.Count == 0 {
		return
	}
	if names, err := r.ChangedColumns(ctx, recheck.KeysOf(r.Changed.Rows)); err == nil && len(names) > 0 {
		r.Notes = append(r.Notes, "The values differ in these columns: "+strings.Join(names, ", ")+".")
	}
}

func countRows(ctx context.Context, r *recheck.Result) (int64, error) {
	rows, err := r.Source.DB.Query(ctx, fmt.Sprintf("SELECT COUNT(*) FROM (SELECT 1 AS one FROM %s LIMIT %d) AS some_rows", r.Source.Table.From, maxCounted))
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(rows[0][0], 10, 64)
}

// ruleOutSnapshot is for tables without a topic. They are not captured only if Debezium has finished its
// first snapshot, after which it starts to stream.
func (a *sinkAudit) ruleOutSnapshot(ctx context.Context, check *Check) {
	source := a.checker.Pipeline.Source
	mark, err := source.Mark(ctx, source)
	var stream dbengine.Stream
	if err == nil {
		stream, err = source.Stream(ctx, source, &dbengine.StreamQuery{Mark: mark, Slot: a.Slot, OnlyAttached: true})
	}
	if err != nil {
		stream.Obstacle = err.Error()
	}
	if !stream.IsAttached {
		check.Unproved = append(check.Unproved, &audit.Unproved{What: "tables that have no topic yet"})
		check.Notes = append(check.Notes, "Tables without a topic may still be waiting for their snapshot: "+stream.Obstacle+".")
	}
}

// signalTable returns the quoted name of the signal table.
func (a *sinkAudit) signalTable(plan *tablepairs.Plan) string {
	source := a.checker.Pipeline.Source
	if plan.SignalTable != (dbengine.Name{}) {
		return plan.SignalTable.SQL(source)
	}
	if schema, table, isQualified := strings.Cut(a.SignalTable, "."); isQualified {
		return dbengine.Name{Schema: schema, Table: table}.SQL(source)
	}
	return source.Quote(a.SignalTable)
}
