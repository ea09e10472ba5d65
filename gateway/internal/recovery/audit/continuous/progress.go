package continuous

import (
	"slices"
	"time"

	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/record"
)

// progress is what survives a restart for one sink. Its lists have one item for each lane.
type progress struct {
	// Exempt is true while the sink has audit = false.
	Exempt bool `json:"exempt,omitempty"`
	// Target is a digest of the sink's destination and of the settings of its kind.
	Target string `json:"target,omitempty"`
	// Since excludes the deliveries that began earlier, because they had another target or were
	// exempt. It is in Unix milliseconds.
	Since int64 `json:"since,omitempty"`
	// TargetFrom is the time, in Unix milliseconds, from which the sink is known to have had Target.
	TargetFrom int64 `json:"targetFrom,omitempty"`
	// Rewinds has the IDs of the sink's last rewind.
	Rewinds []string `json:"rewinds,omitempty"`
	// Next has the first batch whose delivery has been neither verified nor skipped.
	Next []uint64 `json:"next,omitempty"`
	// VerifiedTo is zero until a check has succeeded.
	VerifiedTo time.Time `json:"verifiedTo,omitzero"`
	// Coverage counts since the last complete recheck began.
	Coverage coverage `json:"coverage,omitzero"`
	Failure  *failure `json:"failure,omitempty"`

	// Late is true until the first look at a sink that may have had deliveries before its audit began.
	Late bool `json:"late,omitempty"`
	// Trial is nil unless deliveries with other settings have been compared with the present ones.
	Trial *trial `json:"trial,omitempty"`
	// SkippedFrom is zero unless new deliveries have been skipped since the latest recheck began. It is
	// not later than their first cut, in Unix milliseconds.
	SkippedFrom int64 `json:"skippedFrom,omitempty"`
	// Uncovered is nil unless some records can never be verified. It is never cleared.
	Uncovered *uncovered `json:"uncovered,omitempty"`

	// RecheckBegan is when the latest recheck began, and RecheckedAt when the latest complete one did.
	RecheckBegan time.Time `json:"recheckBegan,omitzero"`
	RecheckedAt  time.Time `json:"recheckedAt,omitzero"`
	// Recheck is nil between two rechecks.
	Recheck *recheck `json:"recheck,omitempty"`

	// Doubt has the batches in which a check has seen differences. It is nil if there are none.
	Doubt spans `json:"doubt,omitempty"`
	// DoubtKey is the digest of a key that differs. A confirmation that samples keys includes it.
	DoubtKey uint64 `json:"doubtKey,omitempty"`
	// DoubtColumns has the columns that the records around the doubt set. A confirmation compares them
	// even if its own records do not set them.
	DoubtColumns audit.Columns `json:"doubtColumns,omitempty"`
	// Finding is nil until a second check has confirmed them.
	Finding *finding `json:"finding,omitempty"`
}

// coverage counts records.
type coverage struct {
	Compared int64 `json:"compared,omitempty"`
	Skipped  int64 `json:"skipped,omitempty"`
	// Except names what the comparisons could not verify.
	Except []string `json:"except,omitempty"`
}

// maxExcepted bounds coverage.Except.
const maxExcepted = 5

func (c *coverage) add(more coverage) {
	c.Compared += more.Compared
	c.Skipped += more.Skipped
	for _, what := range more.Except {
		what = shorten(what)
		if len(c.Except) < maxExcepted && !slices.Contains(c.Except, what) {
			c.Except = append(slices.Clip(c.Except), what)
		}
	}
}

// failure says why the checks of new deliveries fail.
type failure struct {
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`
	// Lasting is true if only other settings could end it.
	Lasting bool `json:"lasting,omitempty"`
}

// recheck is a pass over the older deliveries.
type recheck struct {
	Left spans `json:"left"`
	// Coverage includes the new deliveries since the pass began.
	Coverage coverage `json:"coverage,omitzero"`
}

// finding describes confirmed differences. It has no keys or values, because it is stored and shown.
type finding struct {
	FoundAt     time.Time    `json:"foundAt"`
	Differences []difference `json:"differences"`
	Repair      []string     `json:"repair,omitempty"`
	// Topics is that of [audit.Result].
	Topics []string `json:"topics,omitempty"`
	// Expired is true once the log has released some of the batches, whose repair then cannot be verified.
	Expired bool `json:"expired,omitempty"`
}

type difference struct {
	Kind   audit.Kind     `json:"kind"`
	Count  int64          `json:"count"`
	Ranges []record.Range `json:"ranges,omitempty"`
	// More is true if there are further ranges.
	More bool `json:"more,omitempty"`
}

// maxRanges bounds the ranges of a difference.
const maxRanges = 4

func differencesOf(found []*audit.Difference) (all []difference) {
	for _, d := range found {
		ranges := slices.Clone(d.Ranges[:min(len(d.Ranges), maxRanges)])
		all = append(all, difference{Kind: d.Kind, Count: d.Count, Ranges: ranges, More: d.More || len(d.Ranges) > maxRanges})
	}
	return all
}

// shorten bounds a text that is stored.
func shorten(text string) string {
	const maxRunes = 400
	if runes := []rune(text); len(runes) > maxRunes {
		return string(runes[:maxRunes]) + "…"
	}
	return text
}

// spans has one span for each lane.
type spans []audit.Span

func (s spans) isEmpty() bool {
	return !slices.ContainsFunc(s, func(span audit.Span) bool { return !span.IsEmpty() })
}

// hull returns the smallest spans that include both. s may be nil.
func (s spans) hull(other spans) spans {
	all := slices.Clone(other)
	for k, span := range s {
		switch {
		case span.IsEmpty():
		case all[k].IsEmpty():
			all[k] = span
		default:
			all[k] = audit.Span{First: min(span.First, all[k].First), End: max(span.End, all[k].End)}
		}
	}
	return all
}

// within returns the parts that also lie in limits. An empty part stands at the limit's end.
func (s spans) within(limits spans) spans {
	all := make(spans, len(s))
	for k, span := range s {
		all[k] = audit.Span{First: max(span.First, limits[k].First), End: min(span.End, limits[k].End)}
		if all[k].IsEmpty() {
			all[k] = audit.Span{First: limits[k].End, End: limits[k].End}
		}
	}
	return all
}
