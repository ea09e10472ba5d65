package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// unprovedBeforeAdoption is the entry in [Report.Unproved] for the deliveries of an earlier log.
const unprovedBeforeAdoption = "what was delivered before the adoption (--since oldest leaves that out)"

// conclude decides whether the report is a proof. What retention has released cannot count against
// that, or no gateway would pass after its first day. An adoption does, because it hides deliveries
// that retention would have kept.
func (r *Report) conclude(sinceStated bool) {
	if r.NotCompared == BeforeAdoption && !sinceStated {
		r.Unproved = append(r.Unproved, unprovedBeforeAdoption)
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
			all = append(all, u.Meaning())
		} else {
			all = append(all, fmt.Sprintf("%s: %d", u.Meaning(), u.Count))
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
	for _, what := range r.Unproved {
		all = append(all, meaningOf(what))
	}
	return all
}

// Meaning describes the entry for people.
func (u *Unproved) Meaning() string { return meaningOf(u.What) }

// meaningOf rewords an entry of the JSON field "unproved". Scripts may compare those entries, so
// they keep their text even where the printed report uses clearer words.
func meaningOf(what string) string {
	return cmp.Or(map[string]string{
		"batches whose refusals are forgotten":                "batches whose refusals are no longer recorded",
		"records that today's mapping refuses":                "records that the current mapping refuses",
		"records with further rows":                           "records with additional rows",
		"rows that keep other values than their records have": "rows that retain values that differ from their records",
		"keys whose older record came last":                   "keys whose older record was delivered last",
		"keys that the destination may take for others":       "keys that the destination may treat as equal to other keys",
		"rows whose key no record has":                        "rows whose key matches no record",
		unprovedBeforeAdoption:                                "records delivered before the adoption (--since oldest excludes them)",
	}[what], what)
}

// rangeUnit names what the range of an audit consists of.
func rangeUnit(fromKafka bool) string {
	if fromKafka {
		return "offsets"
	}
	return "batches"
}

// Summary states in one line what was verified and what was not.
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
	text := "Verified for these " + rangeUnit(r.FromKafka) + ": " + cmp.Or(strings.Join(proved, ", "), "nothing") + "."
	if !r.Proved {
		text += " Not verified: " + strings.Join(r.notProved(), ", ") + "."
	}
	if r.NotCompared != "" {
		text += " Records from " + r.NotCompared.Meaning() + " were not compared, so this audit does not verify their rows and files."
	}
	if len(older) > 0 {
		text += " Older batches or rows were excluded for " + strings.Join(older, ", ") + "."
	}
	if !r.FromKafka && (r.NotCompared == BeforeAdoption || r.NotCompared == BeforeLog || r.hasBackfill) {
		text += " To compare all records that Kafka still has, use --from-kafka."
	}
	return text
}
