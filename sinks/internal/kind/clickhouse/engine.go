package clickhouse

import (
	"errors"
	"fmt"
	"slices"
)

// engine is what a table's engine means for an audit.
type engine struct {
	// final is true if the table must be read with FINAL, which leaves out the replaced rows.
	final bool
	// mayLack says why the table may lack rows that it has taken, or is "".
	mayLack string
}

// parseEngine fails for an engine whose rows cannot be compared. An unknown one is never read: a
// SELECT from a queue would consume it.
func parseEngine(d *definition) (e engine, err error) {
	name, family := d.Engine, d.family()
	if d.isReplicated() {
		e.mayLack = "this replica may be behind: run SYSTEM SYNC REPLICA. If the numbers stay, the table differs"
	}
	words := token.FindAllString(d.EngineFull, -1)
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
