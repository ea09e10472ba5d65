package sinks

import "context"

// This file has the optional parts of a Sink that serve a rewind and a backfill.

// Forgetter is an optional part of a Sink that keeps marks and can be rewound. With
// [Identity.Forget], Open lowers the lane's mark to Identity.Next, in the same step that fences
// lower terms. The later batches are then written again. Open removes no records.
type Forgetter interface{ ForgetsBatches() }

// RepeatFinder is an optional part of a Sink whose destination is a table. After a rewind, it
// tells which rows would be there twice. It changes nothing, and the sink is not open.
type RepeatFinder interface {
	// Removal says how an operator removes those rows. If it cannot read the table, it goes by the
	// settings.
	Removal(ctx context.Context, again Redelivery) Removal
	// FindRepeats looks for those rows. The error is ErrAbsent if the destination has no owner.
	FindRepeats(ctx context.Context, again Redelivery) (Repeats, error)
}

// Redelivery describes the records that a rewound sink gets again, in all lanes.
type Redelivery struct {
	Spans []Span `json:"spans"`
	// Topics lists all topics of the log that the sink gets.
	Topics []string `json:"topics"`
	// Unsure says why offsets do not tell those records from earlier ones, or is "".
	Unsure string `json:"unsure,omitempty"`
	// Complete is true if the spans have all those records, in spite of Unsure.
	Complete bool `json:"complete,omitempty"`
	// Whole is true if everything that the sink was ever given comes again.
	Whole bool `json:"whole,omitempty"`
	// Renumbered is true if the records come in other batches than before, as in a backfill.
	Renumbered bool `json:"renumbered,omitempty"`
}

// Span is a run of offsets, both ends included. Topic has the receiver's prefix.
type Span struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
}

// Removal is advice for an operator.
type Removal struct {
	// Statements delete the rows. There are none if that is needless, or could delete too much.
	Statements []string `json:"statements,omitempty"`
	// Note holds whole sentences to read first, or is "".
	Note string `json:"note,omitempty"`
	// Unchecked is true if FindRepeats never finds the rows gone, so a resume must accept repeats.
	Unchecked bool `json:"unchecked,omitempty"`
}

// Repeats is the result of [RepeatFinder.FindRepeats].
type Repeats string

// What FindRepeats can find.
const (
	// RepeatsNone means that the table has no row of those records.
	RepeatsNone Repeats = "none"
	// RepeatsNoTable means that the destination is the sink's, and that its table was dropped.
	RepeatsNoTable Repeats = "noTable"
	// RepeatsReplace means that the table has rows, and that new rows replace them by their key.
	RepeatsReplace Repeats = "replace"
	// RepeatsPossible means that there may be rows, of records that the sink cannot tell.
	RepeatsPossible Repeats = "possible"
	// RepeatsFound means that the table has rows of those records.
	RepeatsFound Repeats = "found"
)
