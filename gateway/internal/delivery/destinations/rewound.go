package destinations

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate"
	"forebay/sinks"
)

// Phase says how far a rewind has come in one lane.
type Phase string

// The phases. DESIGN.md has their order and the crash points.
const (
	// Lowering means that the cursor or the mark may still be high.
	Lowering Phase = "lowering"
	// Waiting means that both are low, and that the sink waits for its resume.
	Waiting Phase = "waiting"
	// Released means that the resume has passed its checks, and the sink was not opened since.
	Released Phase = "released"
	// Undoing means that the cursor is on its way forward again.
	Undoing Phase = "undoing"
	// Undone means that the cursor is high again, and that the mark may still be low.
	Undone Phase = "undone"
	// Running means that the sink is opened like any other.
	Running Phase = "running"
)

// Rewind is the value rewind/<sink>, a sink's last rewind in one lane. It is zero if there was
// none.
type Rewind struct {
	// ID is the same in all lanes that one command has reached. An undo clears it.
	ID    string `json:"id,omitempty"`
	Phase Phase  `json:"phase"`
	// The batches from To on and below Until come again.
	To    uint64 `json:"to"`
	Until uint64 `json:"until"`
	// Had is the first batch that the destination lacked before the rewind, or 0 if it is unknown.
	Had uint64 `json:"had,omitempty"`
	// Anew lets the opening after the resume make a missing table or destination.
	Anew bool `json:"anew,omitempty"`
	// Count counts the sink's rewinds that were resumed.
	Count uint64 `json:"count,omitempty"`
	Options
	// Got has the batches that the sink had finished before the rewind.
	Got Batches `json:"got,omitzero"`
	// Rows sums up what a table's ledger said of the batches from RowsFrom on, before it forgot them.
	Rows     int64  `json:"rows,omitempty"`
	RowsFrom uint64 `json:"rowsFrom,omitempty"`
	// Uncounted says that batches below it may have rows of which neither Rows nor the ledger knows.
	Uncounted uint64 `json:"uncounted,omitempty"`
	// Refused counts the records of the range that the sink had refused before the rewind.
	Refused int64 `json:"refused,omitempty"`
	// FromKafka says that the records come from Kafka: the rewind is a backfill.
	FromKafka bool `json:"fromKafka,omitempty"`
	// Stood has the offsets to which the undo of a backfill returns. NoUndo says that they were too many.
	Stood  positions.Offsets `json:"stood,omitempty"`
	NoUndo bool              `json:"noUndo,omitempty"`
	// Narrowed limits the deliveries from the log to some topics. NarrowedBefore is what an undo restores.
	Narrowed       selection.Narrowing `json:"narrowed,omitzero"`
	NarrowedBefore selection.Narrowing `json:"narrowedBefore,omitzero"`
}

// Options are what an operator has chosen for a rewind.
type Options struct {
	// Topics selects the topics that are redelivered. It is sorted, and is empty for all topics.
	Topics []string `json:"topics,omitempty"`
	// WithRefused gives the sink its refused records once more.
	WithRefused bool `json:"withRefused,omitempty"`
	// AcceptRefusals lets the policy drop records that were delivered before.
	AcceptRefusals bool `json:"acceptRefusals,omitempty"`
	// Repair is the digest of a command with --apply, by which a repetition finds its own rewind.
	Repair string `json:"repair,omitempty"`
	// Command is the command line that finishes the rewind if it is interrupted. Releases before 0.6 omit it.
	Command string `json:"command,omitempty"`
	// Foreseen counts the records that the sink never got and that command's trial refuses, in all lanes.
	Foreseen int64 `json:"foreseen,omitempty"`
	// Expired selects the records that are not redelivered. It is fixed, because the command decides by it
	// which rows to delete.
	Expired aging.Rule `json:"expired,omitzero"`
}

// Batches is the batches from From on and below Until.
type Batches struct {
	From  uint64 `json:"from"`
	Until uint64 `json:"until"`
}

// Has tells whether a batch is one of them.
func (b Batches) Has(seq uint64) bool { return b.From <= seq && seq < b.Until }

// AcceptRefusals sets that option for the rest of a sink's rewind or backfill, if one is under way.
func AcceptRefusals(ctx context.Context, lead Lead, sink string) error {
	r := RewindOf(lead.Lane, sink)
	if known, _ := lead.Lane.Sink(sink); !r.ModeOf(known).CatchesUp() {
		return nil
	}
	r.AcceptRefusals = true
	return setRewind(ctx, lead.Term, sink, r)
}

// narrowedPrefix makes a value with a narrowing unreadable for version 0.6, which then holds the sink instead
// of redelivering all topics.
const narrowedPrefix = "2:"

// RewindOf reads a sink's last rewind. A value that cannot be read holds the sink.
func RewindOf(l positions.Values, sink string) (r Rewind) {
	if text, there := sinkstate.Rewind.Of(l, sink); there && json.Unmarshal([]byte(strings.TrimPrefix(text, narrowedPrefix)), &r) != nil {
		return Rewind{Phase: Lowering}
	}
	return r
}

// Holds tells whether the sink must get nothing.
func (r Rewind) Holds() bool { return r.Phase == Lowering || r.Phase == Waiting || r.Phase == Undoing }

// Repeats tells whether a sink with this cursor has yet to reach its old cursor.
func (r Rewind) Repeats(cursor uint64) bool { return r.To <= cursor && cursor < r.Until }

func setRewind(ctx context.Context, term *replicate.Term, name string, r Rewind) error {
	return term.Set(ctx, sinkstate.Rewind.Key(name), r.text())
}

func (r Rewind) text() string {
	text, _ := json.Marshal(r) // cannot fail for this type
	if len(r.Narrowed.Topics)+len(r.NarrowedBefore.Topics) > 0 {
		return narrowedPrefix + string(text)
	}
	return string(text)
}

// followRewind makes an opening move the destination's mark to the cursor, if a rewind needs that.
func (cl *claimer) followRewind(id *sinks.Identity) error {
	r := RewindOf(cl.lane, id.Sink)
	id.Rewinds = r.Count
	switch {
	case r.Holds() && !cl.rewinding:
		return fmt.Errorf("the sink has been rewound and will receive nothing until you run `forebay sinks resume %s`", id.Sink)
	case r.Phase == Lowering || r.Phase == Released:
		id.Forget, id.Accepted = true, r.Anew
		known, _ := cl.lane.Sink(id.Sink)
		id.Redelivers = r.redelivers(known)
	case r.Phase == Undone:
		id.Held = min(id.Held, r.To)
	}
	return nil
}

// redelivers is [sinks.Identity.Redelivers]. A rewind that has not been resumed may still be undone.
func (r Rewind) redelivers(known record.SinkState) uint64 {
	if r.Phase != Released {
		return 0
	}
	if !r.FromKafka {
		return r.To
	}
	if p, err := backfill.Of(known); err == nil && p.From.IsZero() {
		return 1
	}
	return 0
}

// endRewind runs after an opening and before any delivery. A later opening with Forget would
// forget a batch whose done entry is missing, and so repeat it.
func (cl *claimer) endRewind(ctx context.Context, name string) error {
	r := RewindOf(cl.lane, name)
	if r.Phase != Released && r.Phase != Undone {
		return nil
	}
	r.Phase = Running
	r.Had = 0
	r.Stood = nil
	r.NarrowedBefore = selection.Narrowing{}
	r.Anew = false
	return setRewind(ctx, cl.term, name, r)
}
