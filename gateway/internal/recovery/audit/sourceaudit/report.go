package sourceaudit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/recovery/audit"
	"forebay/gateway/internal/recovery/audit/sourceaudit/recheck"
	"forebay/gateway/internal/recovery/audit/sourceaudit/repairsql"
)

// Report has the form of an [audit.Report], with further fields.
type Report struct {
	// Source is always true, and Lanes is always empty.
	Source bool            `json:"source"`
	Lanes  []audit.Batches `json:"lanes"`
	Checks []*Check        `json:"checks"`
	// Proved is true if nothing differs, and everything was verified.
	Proved bool `json:"proved"`
}

// Differs reports whether any sink has that verdict.
func (r *Report) Differs() bool {
	return slices.ContainsFunc(r.Checks, func(c *Check) bool { return c.Verdict == audit.Differs })
}

// Summary states in one line what was verified and what was not.
func (r *Report) Summary() string {
	var verified, others []string
	for _, c := range r.Checks {
		if c.isVerified() {
			verified = append(verified, c.Name())
			continue
		}
		var reasons []string
		if c.Verdict == audit.Differs {
			reasons = append(reasons, string(audit.Differs))
		}
		for _, u := range c.Unproved {
			reasons = append(reasons, u.What)
		}
		others = append(others, c.Name()+" ("+strings.Join(reasons, "; ")+")")
	}
	text := "Verified against the source: " + cmp.Or(strings.Join(verified, ", "), "nothing") + "."
	if len(others) > 0 {
		text += " Not verified: " + strings.Join(others, ", ") + "."
	}
	return text
}

// Check is the result for one sink. Its Equal counts rows, and its differences are in Tables.
type Check struct {
	audit.Check
	Tables []*Table `json:"tables"`
	// NotReceived names the source's tables that the sink does not receive.
	NotReceived []string `json:"notReceived,omitempty"`
	Repair      Repair   `json:"repair"`
}

// Repair has SQL statements without semicolons. Those for the copy must run first, on one connection.
type Repair struct {
	Copy   []string `json:"copy"`
	Source []string `json:"source"`
}

// Table is the result for one table. Its fields are as in [audit.Check].
type Table struct {
	Source      string              `json:"source"`
	Copy        string              `json:"copy"`
	Verdict     audit.Verdict       `json:"verdict"`
	Reason      string              `json:"reason,omitempty"`
	Equal       int64               `json:"equal"`
	Differences []*audit.Difference `json:"differences,omitempty"`
	Unproved    []*audit.Unproved   `json:"unproved,omitempty"`
	Notes       []string            `json:"notes,omitempty"`
}

func newCheck(sink string) *Check {
	return &Check{Check: audit.Check{Sink: sink}, Tables: []*Table{}, Repair: Repair{Copy: []string{}, Source: []string{}}}
}

func (c *Check) isVerified() bool { return c.Verdict == audit.Equal && len(c.Unproved) == 0 }

func (c *Check) giveUp(reason string) {
	c.Verdict, c.Reason = audit.NotCheckable, reason
	c.Unproved = append(c.Unproved, &audit.Unproved{What: string(audit.NotCheckable)})
}

func (c *Check) conclude() {
	has := func(verdict audit.Verdict) bool {
		return slices.ContainsFunc(c.Tables, func(t *Table) bool { return t.Verdict == verdict })
	}
	switch {
	case has(audit.Differs):
		c.Verdict = audit.Differs
	case has(audit.Equal):
		c.Verdict = audit.Equal
	case len(c.Tables) == 0:
		c.giveUp("no topic of the sink belongs to a table of the source database")
	default:
		c.giveUp("no table could be compared")
	}
}

// addTable adds a result. obstacle says why the pipeline has not caught up.
func (c *Check) addTable(r *recheck.Result, obstacle string) {
	t := &Table{Source: r.Name.String(), Copy: r.CopyName, Verdict: audit.Equal, Equal: r.EqualRows, Notes: r.Notes}
	if r.IsMissing && r.Err == nil {
		t.Notes = append(t.Notes, "The copy does not have this table.")
	}
	t.addDifference(audit.Absent, r, &r.Absent)
	t.addDifference(audit.Changed, r, &r.Changed)
	t.addDifference(audit.Deleted, r, &r.Stale)
	t.addDifference(audit.Repeated, r, &r.Repeated)
	for _, what := range r.Unverified {
		t.Unproved = append(t.Unproved, &audit.Unproved{What: what})
	}
	if r.Restless.Count > 0 {
		t.Unproved = append(t.Unproved, &audit.Unproved{What: "rows that kept changing and never matched", Count: r.Restless.Count, Keys: keyNames(r, &r.Restless)})
	}
	if r.Lagging.Count > 0 {
		t.Verdict, t.Reason = audit.NotCheckable, "the pipeline has not caught up: "+obstacle
		t.Unproved = append(t.Unproved, &audit.Unproved{What: "rows that may be lagging", Count: r.Lagging.Count, Keys: keyNames(r, &r.Lagging)})
	}
	if r.Err != nil {
		t.Verdict, t.Reason = audit.NotCheckable, r.Err.Error()
		t.Unproved = append(t.Unproved, &audit.Unproved{What: string(audit.NotCheckable)})
	}
	if r.Differs() {
		t.Verdict = audit.Differs
	}
	if len(t.Unproved) > 0 {
		c.Unproved = append(c.Unproved, &audit.Unproved{What: "table " + t.Source})
	}
	c.Tables, c.Equal = append(c.Tables, t), c.Equal+t.Equal
}

func (t *Table) addDifference(kind audit.Kind, r *recheck.Result, group *recheck.Group) {
	if group.Count > 0 {
		keys := keyNames(r, group)
		t.Differences = append(t.Differences, &audit.Difference{Kind: kind, Count: group.Count, Keys: keys, More: r.HasMore || group.Count > int64(len(keys))})
	}
}

func keyNames(r *recheck.Result, group *recheck.Group) (names audit.Keys) {
	for _, row := range group.Rows[:min(len(group.Rows), recheck.MaxKeys)] {
		parts := row.Key.Parts()
		for i := range parts {
			parts[i] = r.KeyNames[i] + "=" + parts[i]
		}
		names = append(names, strings.Join(parts, " "))
	}
	return names
}

func (c *Check) addRepair(results []*recheck.Result, signalTable string) {
	for _, r := range results {
		if !r.Differs() {
			continue
		}
		deletes, ok := repairsql.Deletes(r)
		if !ok {
			c.Mend = append(c.Mend, fmt.Sprintf("Deleting the stale rows of table %s would fire its triggers. "+
				"Drop the triggers with the output of `forebay sinks prepare %s`, and run the audit again.", r.CopyName, c.Sink))
		}
		if r.HasMore || r.Stale.Count > int64(len(r.Stale.Rows)) {
			c.Mend = append(c.Mend, fmt.Sprintf("Table %s has more differences than one audit lists, so repeat the audit and its repair until it passes.", r.CopyName))
		}
		c.Repair.Copy = append(c.Repair.Copy, deletes...)
		c.Repair.Source = append(c.Repair.Source, repairsql.Signals(r, signalTable)...)
	}
	if len(c.Repair.Source) > 0 {
		c.Mend = append(c.Mend, "Run the following statements in order, wait for Debezium's snapshot, and run the audit again.")
	}
}
