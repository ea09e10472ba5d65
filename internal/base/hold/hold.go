// Package hold defines the strings that report why ingestion is paused or throttled, and is the
// only package that parses them.
//
// The status reports such a string in the heldBy field. The string is the name of a limit,
// optionally followed by a colon and a detail. These strings must never change, because they are
// part of released versions, and a node that runs release 0.2 reports the reason in no other form.
package hold

import "strings"

// The limits of the log. Receivers have further limits, such as "maxRate".
const (
	MaxBytes   = ofLog + "maxBytes"
	MinFree    = ofLog + "minFree"
	MaxBatches = ofLog + "maxBatches"
	// Others is MinFree on so many other nodes that no majority has room. The detail names them.
	Others = MinFree + " of others"
)

// Drain is the text for the hold of `forebay drain`. It says nothing about room.
const Drain = "drain"

// NoInodes is the text for a disk that has free bytes but cannot create a file.
const NoInodes = MinFree + separator + "the disk has no inodes left"

const (
	ofLog     = "wal."
	separator = ": "
)

// Reason is a text in its parts. It is zero if nothing holds the intake.
type Reason struct{ Limit, Detail string }

// Parse splits a text. It accepts limits that it does not know.
func Parse(text string) Reason {
	limit, detail, _ := strings.Cut(text, separator)
	return Reason{limit, detail}
}

// String is the inverse of Parse.
func (r Reason) String() string {
	if r.Detail == "" {
		return r.Limit
	}
	return r.Limit + separator + r.Detail
}

// ByLog tells whether the log lacks room. Otherwise a drain or a receiver's limit may hold it.
func (r Reason) ByLog() bool { return strings.HasPrefix(r.Limit, ofLog) }

// Short returns the first word of a text, for a narrow column.
func Short(text string) string {
	word, _, _ := strings.Cut(text, " ")
	return word
}
