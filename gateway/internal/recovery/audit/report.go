package audit

import (
	"fmt"
	"slices"
	"time"

	"forebay/internal/record"
)

// Verdict is the result of one check.
type Verdict string

// The verdicts. Equal needs at least one record that was read back.
const (
	Equal        Verdict = "equal"
	Differs      Verdict = "differs"
	NotCheckable Verdict = "not checkable"
)

// Kind is a way in which a record differs.
type Kind string

// The kinds. Lost is only for topics, and Changed for topics and sinks. The last three are only
// for destinations with keys.
const (
	Lost     Kind = "lost"
	Absent   Kind = "absent"
	Changed  Kind = "changed"
	Repeated Kind = "repeated"
	Filtered Kind = "filtered"
	Refused  Kind = "refused"
	Unknown  Kind = "unknown"
	Deleted  Kind = "deleted"
	Ahead    Kind = "ahead"
	Kept     Kind = "kept"
)

// Meaning explains a kind after a count.
func (k Kind) Meaning() string {
	return map[Kind]string{
		Lost:     "in Kafka, but not in the log",
		Absent:   "absent",
		Changed:  "with different values",
		Repeated: "duplicated",
		Filtered: "present, but excluded by the current filter",
		Refused:  "present, but refused by the current mapping",
		Unknown:  "matching no record",
		Deleted:  "deleted, but still present",
		Ahead:    "whose row has a higher version than any record",
		Kept:     "with different values that no later record can replace",
	}[k]
}

// Report is the result of an audit.
type Report struct {
	// Lanes lists the batches that were read. It leaves out a lane without any.
	Lanes  []Batches `json:"lanes"`
	Checks []*Check  `json:"checks"`
	// FromKafka is true if Kafka was compared directly with the sinks. Offsets then has what was
	// read, in place of Lanes.
	FromKafka bool           `json:"fromKafka,omitempty"`
	Offsets   []record.Range `json:"offsets,omitempty"`
	// NotCompared is "" if there has never been an earlier batch. No verdict covers those.
	NotCompared Past `json:"notCompared,omitempty"`
	// Proved is true if nothing differs, and nothing in the range is unproved.
	Proved bool `json:"proved"`
	// Unproved has what concerns no single check.
	Unproved []string `json:"unproved,omitempty"`

	// hasBackfill is true if a sink has received records that only an audit from Kafka can compare.
	hasBackfill bool
}

// Batches is a range of one lane's batches, with the times of their cuts. Both ends are included.
type Batches struct {
	Lane  uint32    `json:"lane"`
	First string    `json:"first"`
	Last  string    `json:"last"`
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
}

// Differs tells whether any check has that verdict.
func (r *Report) Differs() bool {
	return slices.ContainsFunc(r.Checks, func(c *Check) bool { return c.Verdict == Differs })
}

// Check compares the log with either a topic or a sink.
type Check struct {
	Topic   string  `json:"topic,omitempty"`
	Sink    string  `json:"sink,omitempty"`
	Verdict Verdict `json:"verdict"`
	// Reason goes with NotCheckable.
	Reason string `json:"reason,omitempty"`
	// Equal counts the records that were read back and are as they should be.
	Equal       int64         `json:"equal"`
	Differences []*Difference `json:"differences,omitempty"`
	// Mend has the steps that remove the differences. Commands stand in backquotes.
	Mend []string `json:"mend,omitempty"`
	// IfDeliberate has the alternatives to those steps for rows that are missing on purpose.
	IfDeliberate []string `json:"ifDeliberate,omitempty"`
	Notes        []string `json:"notes,omitempty"`
	// Unproved lists what may be wrong, though it was not found to differ.
	Unproved []*Unproved `json:"unproved,omitempty"`
	// Older is true if rows or batches were left out because they precede the sink's range.
	Older bool `json:"older,omitempty"`
	// Since is the --since that leaves out the batches of earlier mappings, if some of those differ.
	// With FromKafka, it leaves out the records from before the sink's first rows.
	Since string `json:"since,omitempty"`
}

// Unproved is one thing that a check has not proved.
type Unproved struct {
	What string `json:"what"`
	// Count is 0 for what is not counted.
	Count int64 `json:"count,omitempty"`
	Keys  Keys  `json:"keys,omitempty"`
}

// Keys names the first rows of some kind, in a destination with keys.
type Keys []string

func (k *Keys) add(name string) {
	if name != "" && len(*k) < maxPlaces {
		*k = append(*k, name)
	}
}

// Name says what is checked.
func (c *Check) Name() string {
	if c.Topic != "" {
		return "topic " + c.Topic
	}
	return "sink " + c.Sink
}

func (c *Check) unproved(what string) *Unproved {
	for _, u := range c.Unproved {
		if u.What == what {
			return u
		}
	}
	u := &Unproved{What: what}
	c.Unproved = append(c.Unproved, u)
	return u
}

func (c *Check) countUnproved(what string, n int64) {
	if n > 0 {
		c.unproved(what).Count += n
	}
}

func (c *Check) has(kinds ...Kind) bool {
	return slices.ContainsFunc(c.Differences, func(d *Difference) bool { return slices.Contains(kinds, d.Kind) })
}

// maxPlaces bounds the ranges and the batches of one Difference. Beyond it, each partition still
// gets its first range.
const maxPlaces = 1000

// Difference lists the records that differ in one way.
type Difference struct {
	Kind Kind `json:"kind"`
	// Count counts records, or rows if the kind is Unknown.
	Count int64 `json:"count"`
	// Ranges may span offsets that have no row on either side. Against the log, Unknown has
	// Batches instead.
	Ranges  []record.Range `json:"ranges,omitempty"`
	Batches []string       `json:"batches,omitempty"`
	Keys    Keys           `json:"keys,omitempty"`
	// More is true if the list is incomplete.
	More bool `json:"more,omitempty"`
}

// giveUp makes a check not checkable.
func (c *Check) giveUp(format string, args ...any) {
	*c = Check{Topic: c.Topic, Sink: c.Sink, Verdict: NotCheckable, Reason: fmt.Sprintf(format, args...)}
	c.unproved(string(NotCheckable))
}

// pending is true until the check has its verdict.
func (c *Check) pending() bool { return c.Verdict == "" }

// conclude gives the verdict. nothing is the reason if no record was compared.
func (c *Check) conclude(nothing string) {
	switch {
	case len(c.Differences) > 0:
		c.Verdict = Differs
	case c.Equal > 0:
		c.Verdict = Equal
	default:
		c.Verdict, c.Reason = NotCheckable, nothing
	}
}

// noteCount adds a note, unless the count is 0.
func (c *Check) noteCount(what string, n int64) {
	if n > 0 {
		c.Notes = append(c.Notes, fmt.Sprintf("%s: %d.", what, n))
	}
}

func (c *Check) difference(kind Kind) *Difference {
	for _, d := range c.Differences {
		if d.Kind == kind {
			return d
		}
	}
	d := &Difference{Kind: kind}
	c.Differences = append(c.Differences, d)
	return d
}

// tally counts the records of a check. Those of a partition come together and in order.
type tally struct {
	*Check
	// open is the difference whose last range ends with the previous record, or nil.
	open *Difference
}

func (t *tally) equal() {
	t.Equal++
	t.open = nil
}

func (t *tally) differs(kind Kind, p partition, offset int64) {
	d := t.difference(kind)
	d.Count++
	if t.open == d {
		if last := &d.Ranges[len(d.Ranges)-1]; last.Topic == p.Topic && last.Partition == p.Number && last.Last < offset {
			last.Last = offset
			return
		}
	}
	if n := len(d.Ranges); n >= maxPlaces && d.Ranges[n-1].Topic == p.Topic && d.Ranges[n-1].Partition == p.Number {
		t.open, d.More = nil, true
		return
	}
	t.open, d.Ranges = d, append(d.Ranges, record.Range{Topic: p.Topic, Partition: p.Number, First: offset, Last: offset})
}

func (t *tally) unknown(batch record.BatchID, rows int64) {
	d := t.difference(Unknown)
	d.Count += rows
	if d.More || slices.Contains(d.Batches, batch.String()) {
		return
	}
	if d.More = len(d.Batches) == maxPlaces; !d.More {
		d.Batches = append(d.Batches, batch.String())
	}
}
