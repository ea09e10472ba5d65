package clickhouse

import (
	"errors"
	"fmt"
	"slices"
)

// engine describes how a table's engine affects an audit.
type engine struct {
	// final is true if the table must be read with FINAL, which leaves out the replaced rows.
	final bool
	// mayLack explains why the table may lack rows that it has accepted, or is "".
	mayLack string
}

// parseEngine fails for an engine whose rows cannot be compared. A table with an unknown engine is
// never read, because a SELECT from a queue would consume its messages.
func parseEngine(d *definition) (e engine, err error) {
	name, family := d.Engine, d.family()
	if d.isReplicated() {
		e.mayLack = "this replica may be lagging; run SYSTEM SYNC REPLICA and audit again. If the counts do not change, the table really differs"
	}
	words := token.FindAllString(d.EngineFull, -1)
	if ttl := slices.Index(words, "TTL"); ttl >= 0 {
		if slices.Contains(words[ttl:], "GROUP") {
			return e, errors.New("the table's TTL aggregates rows, so a row does not correspond to a single record")
		}
		e.mayLack = "the table's TTL may have removed rows; use --since to audit only later batches"
	}
	switch family {
	case "MergeTree", "Log", "TinyLog", "StripeLog", "Memory":
		return e, nil
	case "ReplacingMergeTree", "CollapsingMergeTree", "VersionedCollapsingMergeTree":
		e.final = family == "ReplacingMergeTree"
		e.mayLack = "the " + name + " engine removes rows that have the same sorting key"
	case "SummingMergeTree", "AggregatingMergeTree", "CoalescingMergeTree", "GraphiteMergeTree":
		return e, fmt.Errorf("the %s engine aggregates rows, so a row does not correspond to a single record", name)
	default:
		return e, fmt.Errorf("a table with the %s engine may not return the rows that were inserted into it", name)
	}
	return e, nil
}
