package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/base/hint"
	"forebay/internal/record"
	"forebay/replicate"
)

// This file warns when a new sink gets less of Kafka's history than its owner may expect.

// historyCheckTimeout bounds the check of all new sinks, which a reload waits for.
const historyCheckTimeout = 5 * time.Second

// historyWarnings are those of a reload.
func (n *Node) historyWarnings(ctx context.Context, next *config.File) (texts []string) {
	lanes := n.lanesOfReload()
	if lanes == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, historyCheckTimeout)
	defer cancel()
	now := n.current()
	check := historyCheck{n: n, file: next, lanes: lanes}
	for _, name := range slices.Sorted(maps.Keys(next.Sinks)) {
		former := formerName(now, next, name)
		_, known := lanes[0].Sink(former)
		switch from := next.Sinks[name].Backfill; {
		case !known:
			if text := check.warning(ctx, name); text != "" {
				texts = append(texts, text)
			}
		case from != "" && from != now.Sinks[former].Backfill:
			texts = append(texts, fmt.Sprintf("sinks.%s.backfill has no effect because the sink already exists in the log; to backfill it from Kafka, run %s",
				name, hint.Command("sinks backfill", []string{name}, "--from", from)))
		}
	}
	return texts
}

// formerName returns the name that a sink of the next file has now, or else the given one.
func formerName(now, next *config.File, name string) string {
	if _, there := now.Sinks[name]; there {
		return name
	}
	for former, sink := range now.Sinks {
		_, stays := next.Sinks[former]
		if !stays && sink.Kind() == next.Sinks[name].Kind() && sink.Place() == next.Sinks[name].Place() {
			return former
		}
	}
	return name
}

// warnOfNewSinks logs the warnings about the sinks that a term has added to those before it.
func (local *localLane) warnOfNewSinks(ctx context.Context, lane *replicate.Lane, before []record.SinkState) {
	ctx, cancel := context.WithTimeout(ctx, historyCheckTimeout)
	defer cancel()
	check := historyCheck{n: local.node, file: local.node.current()}
	if len(before) > 0 { // a new log begins where its receivers are told to
		check.lanes = []*replicate.Lane{lane}
	}
	for _, name := range slices.Sorted(maps.Keys(check.file.Sinks)) {
		added, _ := lane.Sink(name)
		known := slices.ContainsFunc(before, func(s record.SinkState) bool {
			_, stays := check.file.Sinks[s.Name]
			return s.Name == name || (!stays && s.Destination == added.Destination)
		})
		if known {
			continue
		}
		if text := check.warning(ctx, name); text != "" && !errors.Is(ctx.Err(), context.Canceled) {
			local.node.logger.Warn("a new sink may be missing older records", "sink", name, "lane", local.Number, "reason", text)
		}
	}
}

// historyCheck compares Kafka with what the new sinks of a file will get.
type historyCheck struct {
	n     *Node
	file  *config.File
	lanes []*replicate.Lane
}

// warning returns "" if the sink gets all that Kafka has, or all that its keys ask for.
func (c historyCheck) warning(ctx context.Context, name string) string {
	switch sink := c.file.Sinks[name]; {
	case sink.Backfill != "":
		return c.shortKafka(ctx, name)
	case sink.StartFrom == "oldest" && len(c.lanes) > 0:
		return c.shortLog(ctx, name)
	}
	return ""
}

func (c historyCheck) shortKafka(ctx context.Context, name string) string {
	from, _ := config.ParseBackfill(c.file.Sinks[name].Backfill, time.Now()) // the file is valid
	if from.IsZero() {
		return ""
	}
	kafka := ports{c.n}.History(name)
	defer kafka.Close()
	begins, err := kafka.LateStart(ctx, c.file.SinkGets(name), from)
	switch {
	case err != nil:
		return fmt.Sprintf("cannot determine whether Kafka retains records as far back as sinks.%s.backfill: %v", name, err)
	case begins != nil:
		return fmt.Sprintf("sinks.%s.backfill is earlier than the oldest record in Kafka, so the sink may be missing records from before %s", name, begins.Format(time.RFC3339))
	}
	return ""
}

func (c historyCheck) shortLog(ctx context.Context, name string) string {
	kafka := ports{c.n}.History(name)
	defer kafka.Close()
	advice := fmt.Sprintf(`To deliver those records too, set sinks.%s.backfill = "oldest" when you add the sink. If the sink has already been added, run %s`,
		name, hint.Command("sinks backfill", []string{name}, "--from", "oldest"))
	for _, lane := range c.lanes {
		older, err := kafka.Shortfall(ctx, lane, c.file.SinkGets(name))
		switch {
		case err != nil:
			return fmt.Sprintf("sink %s receives only the records in the log, but Kafka may have older records (the check failed: %v). %s", name, err, advice)
		case older != nil:
			return fmt.Sprintf("sink %s receives only the records in the log, but Kafka has older records, such as %s/%d at offsets %d to %d. %s",
				name, older.Topic, older.Partition, older.First, older.Last, advice)
		}
	}
	return ""
}
