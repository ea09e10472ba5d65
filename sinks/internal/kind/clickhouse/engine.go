package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// engine is what a table's engine means for an audit.
type engine struct {
	// final is true if the table must be read with FINAL, which leaves out the replaced rows.
	final bool
	// mayLack says why the table may lack rows that it has taken, or is "".
	mayLack string
}

func (s server) engine(ctx context.Context) (engine, error) {
	_, where := s.table()
	tables, err := s.ask(ctx, "SELECT name, engine AS type, engine_full AS value FROM system.tables WHERE "+where)
	if err != nil {
		return engine{}, fmt.Errorf("reading the table's engine from system.tables: %w", err)
	}
	if len(tables) != 1 {
		return engine{}, errors.New("system.tables does not show the table's engine")
	}
	return parseEngine(tables[0].Type, tables[0].Value)
}

// parseEngine fails for an engine whose rows cannot be compared. An unknown one is never read: a
// SELECT from a queue would consume it.
func parseEngine(name, definition string) (e engine, err error) {
	family := strings.TrimPrefix(strings.TrimPrefix(name, "Replicated"), "Shared")
	if family != name {
		e.mayLack = "this replica may be behind: run SYSTEM SYNC REPLICA. If the numbers stay, the table differs"
	}
	words := token.FindAllString(definition, -1)
	if ttl := slices.Index(words, "TTL"); ttl >= 0 {
		if slices.Contains(words[ttl:], "GROUP") {
			return e, errors.New("the table's TTL combines rows, so a row does not stand for one record")
		}
		e.mayLack = "the table's TTL may have removed rows: audit later batches with --since"
	}
	switch family {
	case "MergeTree", "Log", "TinyLog", "StripeLog", "Memory":
	case "ReplacingMergeTree", "CollapsingMergeTree", "VersionedCollapsingMergeTree":
		e.final = family == "ReplacingMergeTree"
		e.mayLack = "the engine " + name + " removes rows that have the same sorting key"
	case "SummingMergeTree", "AggregatingMergeTree", "CoalescingMergeTree", "GraphiteMergeTree":
		return e, fmt.Errorf("the engine %s combines rows, so a row does not stand for one record", name)
	default:
		return e, fmt.Errorf("a table with the engine %s may not return the rows that it was given", name)
	}
	return e, nil
}
