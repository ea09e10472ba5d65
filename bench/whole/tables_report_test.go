package whole

import (
	"fmt"
	"strings"
	"time"
)

// phaseCost is what a contender and PostgreSQL have used during one phase of [TestTables].
type phaseCost struct {
	seconds  float64
	cpu      float64 // seconds, of all nodes or of the Connect worker
	database databaseWork
}

func (c phaseCost) statementRate() float64 { return float64(c.database.statements) / c.seconds }

// tablesResult holds the figures of one contender.
type tablesResult struct {
	name                   string
	startup                time.Duration
	backlog, steady, idle  phaseCost
	memory, databaseMemory int64 // bytes
	connections            connections
}

// tablesReport holds the contenders that have finished, and whose tables were verified.
type tablesReport struct {
	size    tablesSize
	results []tablesResult
}

func (r tablesReport) markdown() string {
	var out strings.Builder
	fmt.Fprintf(&out, "\n%d topics, %d of them busy, into as many tables. In each run below, every record arrived once.\n\n", r.size.topics, r.size.busy)
	out.WriteString("| phase | contender | seconds | records/s | own CPU s | PostgreSQL's CPU s | statements | statements/s | transactions |\n")
	out.WriteString("|---|---|---|---|---|---|---|---|---|\n")
	phase := func(name string, records int, of func(tablesResult) phaseCost) {
		for _, result := range r.results {
			c := of(result)
			fmt.Fprintf(&out, "| %s, %d records | %s | %.1f | %.0f | %.2f | %.2f | %d | %.1f | %d |\n", name, records, result.name,
				c.seconds, float64(records)/c.seconds, c.cpu, c.database.cpu, c.database.statements, c.statementRate(), c.database.transactions)
		}
	}
	phase("backlog", r.size.backlog, func(of tablesResult) phaseCost { return of.backlog })
	phase("steady", r.size.steady*steadyRate, func(of tablesResult) phaseCost { return of.steady })
	phase("idle", 0, func(of tablesResult) phaseCost { return of.idle })

	out.WriteString("\n| contender | startup, s | own peak memory, MiB | PostgreSQL's private memory, MiB | peak connections | connections opened | connections rejected |\n")
	out.WriteString("|---|---|---|---|---|---|---|\n")
	for _, result := range r.results {
		c := result.connections
		fmt.Fprintf(&out, "| %s | %.1f | %d | %d | %d | %d | %d |\n",
			result.name, result.startup.Seconds(), result.memory>>20, result.databaseMemory>>20, c.peak, c.opened, c.rejected)
	}
	return out.String() + r.targets()
}

// targets omits a comparison if one of its contenders has not run.
func (r tablesReport) targets() string {
	byName := map[string]tablesResult{}
	for _, result := range r.results {
		byName[result.name] = result
	}
	var out strings.Builder
	out.WriteString("\n| figure | measured | target at full scale |\n|---|---|---|\n")
	for _, name := range []string{manySinks, oneSink} {
		ours, ran := byName[name]
		if !ran {
			continue
		}
		fmt.Fprintf(&out, "| %s: peak connections | %d | at most 48 |\n", name, ours.connections.peak)
		fmt.Fprintf(&out, "| %s: statements/s while idle | %.1f | under 20 |\n", name, ours.idle.statementRate())
		if theirs, ran := byName[jdbcSink]; ran {
			fmt.Fprintf(&out, "| %s: peak rate, relative to %s | %.2f | at least 2 |\n", name, jdbcSink, theirs.backlog.seconds/ours.backlog.seconds)
		}
	}
	many, manyRan := byName[manySinks]
	one, oneRan := byName[oneSink]
	if manyRan && oneRan {
		compare := func(phase string, many, one phaseCost) {
			fmt.Fprintf(&out, "| %s: %s CPU, relative to %s | %.2f (%.2f including PostgreSQL) | at most 1.5 |\n",
				manySinks, phase, oneSink, many.cpu/one.cpu, (many.cpu+many.database.cpu)/(one.cpu+one.database.cpu))
		}
		compare("backlog", many.backlog, one.backlog)
		compare("steady", many.steady, one.steady)
	}
	return out.String()
}
