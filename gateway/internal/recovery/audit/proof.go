package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// conclude decides whether the report is a proof. What retention has released cannot count against
// that, or no gateway would pass after its first day. An adoption does, because it hides deliveries
// that retention would have kept.
func (r *Report) conclude(sinceStated bool) {
	if r.NotCompared == BeforeAdoption && !sinceStated {
		r.Unproved = append(r.Unproved, "what was delivered before the adoption (--since oldest leaves that out)")
	}
	r.Proved = len(r.notProved()) == 0
	if r.Proved && !slices.ContainsFunc(r.Checks, func(c *Check) bool { return c.Sink != "" && c.Verdict == Equal }) {
		r.Proved = false
		r.Unproved = append(r.Unproved, "the sinks (no row to compare)")
	}
}

// shortfalls lists why a check is no proof.
func (c *Check) shortfalls() (all []string) {
	if c.Verdict == Differs {
		all = append(all, string(Differs))
	}
	for _, u := range c.Unproved {
		if u.Count == 0 {
			all = append(all, u.What)
		} else {
			all = append(all, fmt.Sprintf("%s: %d", u.What, u.Count))
		}
	}
	return all
}

func (r *Report) notProved() (all []string) {
	for _, c := range r.Checks {
		if why := c.shortfalls(); len(why) > 0 {
			all = append(all, c.Name()+" ("+strings.Join(why, "; ")+")")
		}
	}
	return append(all, r.Unproved...)
}

// rangeUnit names what the range of an audit consists of.
func rangeUnit(fromKafka bool) string {
	if fromKafka {
		return "offsets"
	}
	return "batches"
}

// Summary says in one line what was proved, and what was not.
func (r *Report) Summary() string {
	var proved, older []string
	for _, c := range r.Checks {
		if c.Verdict == Equal && len(c.Unproved) == 0 {
			proved = append(proved, c.Name())
		}
		if c.Older {
			older = append(older, c.Name())
		}
	}
	text := "Proved for these " + rangeUnit(r.FromKafka) + ": " + cmp.Or(strings.Join(proved, ", "), "nothing") + "."
	if !r.Proved {
		text += " Not proved: " + strings.Join(r.notProved(), ", ") + "."
	}
	if r.NotCompared != "" {
		text += " Records from " + r.NotCompared.Meaning() + " were not compared. This audit proves nothing about their rows and files."
	}
	if len(older) > 0 {
		text += " Older batches or rows were left out for " + strings.Join(older, ", ") + "."
	}
	if !r.FromKafka && (r.NotCompared == BeforeAdoption || r.NotCompared == BeforeLog) {
		text += " --from-kafka compares as far back as Kafka reaches."
	}
	return text
}
