package adopt

import (
	"slices"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/api"
	"forebay/internal/base/hint"
	"forebay/replicate/state"
)

// reportBackfill reports what the new log will not know of a sink's backfill. A destination's positions
// continue one, but the safe offsets may be older than its start.
func (p *planner) reportBackfill(d *destination, s *SinkPlan, c *sinkCost) {
	if deadline := p.present.missedDeletes(d.name); deadline != nil {
		p.missing("%s The new log will not warn about that.", deadline.Missed(d.name))
	}
	from := p.file.Sinks[d.name].Backfill
	if s.Basis == ByPositions {
		mayBeBackfilling := (from != "" || len(p.present.lanes) > 0) && !p.present.hasJoined(d.name)
		if d.upserts && s.Behind > 0 && mayBeBackfilling {
			p.Advice = append(p.Advice, "If sink "+d.name+" was backfilling, it receives the remaining records from the new log, which does not check for keys that have moved between partitions. "+
				"When it has caught up, verify it with "+hint.Command("audit", nil, "--sink", hint.Word(d.name), "--from-kafka", "--strict")+".")
		}
		return
	}
	isExact := c.whyRepeats == "" // the gateway was drained, or the operator is asked about a new destination
	switch {
	case p.present.backfillsBelow(s):
		p.missing("The backfill of sink %s had not finished, and the adoption gives it up. %s", d.name, adviceOnHistory(d.name, "oldest"))
	case from == "":
	case !isExact && !p.present.hasJoined(d.name) && p.skipsHistory(s):
		p.missing("sinks.%s.backfill has no effect during an adoption, and nothing shows that this backfill had finished. If it had, remove the key. %s",
			d.name, adviceOnHistory(d.name, from))
	default:
		p.Notes = append(p.Notes, "sinks."+d.name+".backfill has no effect during an adoption. "+adviceOnHistory(d.name, from))
	}
}

func adviceOnHistory(sink, from string) string {
	return "If the sink is missing older records, run " + hint.Command("sinks backfill", []string{sink}, "--from", from) + " after the gateway has started."
}

// skipsHistory reports whether Kafka has records below the offsets at which a sink continues.
func (p *planner) skipsHistory(s *SinkPlan) bool {
	for partition, at := range s.Offsets {
		if in, isRead := p.read[partition]; isRead && at.Next > in.Oldest {
			return true
		}
	}
	return false
}

// backfillsBelow reports whether the log has a backfill that is below the offsets at which its sink continues.
func (p *presentLog) backfillsBelow(s *SinkPlan) bool {
	return slices.ContainsFunc(p.lanes, func(st *state.State) bool {
		sink, _ := st.Sink(s.Name)
		progress, _ := backfill.Of(sink) // without it, the key backfill decides
		for partition, at := range progress.Positions(st.Positions()) {
			if sink.Detached && at.Next < s.Offsets[partition].Next {
				return true
			}
		}
		return false
	})
}

// hasJoined reports whether the sink reads the log in all lanes, with no backfill planned.
func (p *presentLog) hasJoined(name string) bool {
	return len(p.lanes) > 0 && !p.damaged && !slices.ContainsFunc(p.lanes, func(st *state.State) bool {
		sink, isKnown := st.Sink(name)
		_, isPlanned := sinkstate.PlannedBackfill.Of(st, name)
		return !isKnown || sink.Detached || isPlanned
	})
}

func (p *presentLog) missedDeletes(sink string) (first *api.TombstoneDeadline) {
	for _, st := range p.lanes {
		first = first.Earlier(backfill.MissedDeletes(st, sink))
	}
	return first
}
