package sinks

import "context"

// This file defines the optional interfaces through which a Sink supports rewinds and backfills.

// Forgetter is an optional interface for a [Sink] that stores marks and can be rewound. If
// [Identity.Forget] is set, Open must lower the lane's mark to Identity.Next in the same step in
// which it fences lower terms, so that the batches from Next onward are written again. Open must
// not remove any records.
type Forgetter interface{ ForgetsBatches() }

// RepeatFinder is an optional interface for a [Sink] whose destination is a table. It determines
// which rows would be duplicated after a rewind. Its methods are called while the sink is closed,
// and must not modify the destination.
type RepeatFinder interface {
	// Removal describes how an operator can remove those rows. If the table cannot be read, the
	// result is based on the settings alone.
	Removal(ctx context.Context, again Redelivery) Removal
	// FindRepeats checks whether the table contains those rows. It returns [ErrAbsent] if the
	// destination has no owner.
	FindRepeats(ctx context.Context, again Redelivery) (Repeats, error)
}

// Redelivery describes the records, across all lanes, that will be redelivered to a rewound sink.
type Redelivery struct {
	Spans []Span `json:"spans"`
	// Topics lists every topic in the log that the sink receives.
	Topics []string `json:"topics"`
	// Unsure explains why offsets cannot distinguish the redelivered records from earlier ones. It
	// is empty if they can.
	Unsure string `json:"unsure,omitempty"`
	// Complete is true if Spans covers all redelivered records even though Unsure is set.
	Complete bool `json:"complete,omitempty"`
	// Whole is true if every record that the sink has ever received will be redelivered.
	Whole bool `json:"whole,omitempty"`
	// Renumbered is true if the records will be redelivered in different batches, as they are in a
	// backfill.
	Renumbered bool `json:"renumbered,omitempty"`
}

// Span is a range of offsets that includes both First and Last. Topic includes the receiver's
// prefix.
type Span struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
}

// Removal contains instructions with which an operator can remove the rows that would be
// duplicated.
type Removal struct {
	// Statements are the statements that delete the rows. The list is empty if no deletion is
	// necessary, or if a statement could delete too many rows.
	Statements []string `json:"statements,omitempty"`
	// Note consists of complete sentences that the operator should read first. It may be empty.
	Note string `json:"note,omitempty"`
	// Unchecked is true if FindRepeats can never confirm that the rows were removed, so the
	// operator must explicitly accept duplicates in order to resume the sink.
	Unchecked bool `json:"unchecked,omitempty"`
}

// Repeats is the result of [RepeatFinder.FindRepeats].
type Repeats string

// These are the possible results of FindRepeats.
const (
	// RepeatsNone means that the table contains no rows from the redelivered records.
	RepeatsNone Repeats = "none"
	// RepeatsNoTable means that the sink owns the destination, but its table was dropped.
	RepeatsNoTable Repeats = "noTable"
	// RepeatsReplace means that the table contains rows, and that new rows replace them by key.
	RepeatsReplace Repeats = "replace"
	// RepeatsPossible means that the table may contain such rows, but the sink cannot determine
	// which records its rows came from.
	RepeatsPossible Repeats = "possible"
	// RepeatsFound means that the table contains rows from the redelivered records.
	RepeatsFound Repeats = "found"
)
