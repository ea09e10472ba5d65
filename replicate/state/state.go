package state

import (
	"encoding/hex"
	"fmt"

	"forebay/internal/base/checkpoint"
	"forebay/internal/record"
)

// LogID identifies a log for ever. It is chosen when the lane is formed. A single node draws it at
// random. A cluster derives it from the random incarnations of its first nodes.
type LogID [16]byte

// String returns 32 hexadecimal digits.
func (id LogID) String() string { return hex.EncodeToString(id[:]) }

// State is a lane's replicated state. The zero value is not usable: see [New]
// and [Unmarshal].
type State struct {
	formed  bool
	form    Form
	term    uint64
	clock   int64
	applied uint64

	topics map[string]*topic
	open   openBatch
	// large lists the unfinished large blocks, by their first index. Each partition is in at most
	// one of them.
	large []*largeBlock

	// batches lists the kept batches, by number: those that were cut and not released. lastSeq is
	// the last number that was used or given up.
	batches   []batch
	lastSeq   uint64
	lastCutAt int64
	// ranges counts the ranges of all batches. The batches before position stripped have none.
	ranges, stripped int

	sinks  []*sink // by name
	parked parkedRecords

	// left holds refused records of batches that their sink's cursor is not at.
	left leftOut
	// waiting lists the parcels of letters that no batch has taken yet, oldest first.
	waiting []waitingParcel

	// receipts holds the idempotency keys of posted records.
	receipts receipts

	gaps          []record.Gap
	gapsForgotten uint64
	rewound       []record.Rewound
	changes       []TopicReplaced
	dropped       []DroppedRecord
	values        map[string]string
	scratch       []*partition // of the block being applied
}

// New returns the state of a lane before its first entry.
func New() *State {
	return &State{topics: map[string]*topic{}, values: map[string]string{}}
}

// Outcome is the result of applying an entry. It is the same on every node.
type Outcome struct {
	// Err is nil if the entry was accepted. If the entry was refused, nothing changed, and Err
	// wraps record.ErrRefused or record.ErrNothingToCut. Any other error is a *FatalError.
	Err error
	// Seq is the number of the batch that a Cut ended.
	Seq uint64
}

// FatalError is the outcome of an entry that this version cannot read, or that comes out of order.
// The state is unchanged. The node must stop, because it would diverge from its peers.
type FatalError struct {
	Index uint64
	Err   error
}

func (e *FatalError) Error() string {
	text := fmt.Sprintf("cannot apply log entry %d: %v", e.Index, e.Err)
	if isNewer(e.Err) {
		text += "; the entry was written by a newer version of Forebay, so upgrade this node (no data is lost)"
	}
	return text
}

func (e *FatalError) Unwrap() error { return e.Err }

// maxTime is the end of the year 9999 in Unix milliseconds. A later time comes from a broken
// clock, and would push all later cuts beyond it.
const maxTime = 253402300799999

func refused(format string, args ...any) error {
	return fmt.Errorf("%w: %s", record.ErrRefused, fmt.Sprintf(format, args...))
}

// Apply applies the entry at index, and keeps no reference to entry. Indexes must ascend. They
// have holes where Raft has entries of its own.
func (s *State) Apply(index uint64, entry []byte) Outcome {
	if index <= s.applied {
		return Outcome{Err: &FatalError{index, fmt.Errorf("entry %d has already been applied", s.applied)}}
	}
	if len(entry) > 0 && isBlock(entry) {
		sum, err := record.ParseSummary(entry)
		if err != nil {
			return Outcome{Err: &FatalError{index, err}}
		}
		s.applied = index
		return Outcome{Err: s.applyBlock(index, &sum)}
	}
	e, err := Decode(entry)
	if err != nil {
		return Outcome{Err: &FatalError{index, err}}
	}
	s.applied = index
	if !s.formed && entry[0] != tagForm {
		return Outcome{Err: errNotFormed()}
	}
	if err := kindByTag(entry[0]).apply(s, e); err != nil {
		return Outcome{Err: err}
	}
	if cut, ok := e.(Cut); ok {
		return Outcome{Seq: cut.Seq}
	}
	return Outcome{}
}

func errNotFormed() error { return refused("the lane has not been formed") }

// checkTime refuses a time that only a broken clock can show.
func checkTime(at int64) error {
	if at < 0 || at > maxTime {
		return refused("invalid timestamp %d ms: the clock is wrong", at)
	}
	return nil
}

// advanceClock records the time of an accepted entry.
func (s *State) advanceClock(at int64) { s.clock = max(s.clock, at) }

func (s *State) checkTerm(term uint64) error {
	if term != s.term {
		return refused("the entry belongs to term %d, but the current term is %d", term, s.term)
	}
	return nil
}

func (s *State) applyForm(e Form) error {
	if s.formed {
		return refused("the lane has already been formed with log ID %s", s.form.LogID)
	}
	if e.Gateway == "" || e.Node == "" || e.Lane >= e.Lanes || e.LogID == (LogID{}) {
		return refused("forming a lane requires a gateway, a node, a log ID, and a lane number below the number of lanes (lane %d of %d)", e.Lane, e.Lanes)
	}
	if err := checkTime(e.At); err != nil {
		return err
	}
	s.formed, s.form = true, e
	s.advanceClock(e.At)
	return nil
}

func (s *State) applyBegin(e Begin) error {
	if e.Term <= s.term {
		return refused("term %d is not later than term %d", e.Term, s.term)
	}
	if err := checkTime(e.At); err != nil {
		return err
	}
	s.term = e.Term
	for len(s.large) > 0 {
		s.abandon(s.large[0])
	}
	s.parked.abandonCopies()
	s.advanceClock(e.At)
	return nil
}

func (s *State) applySet(e Set) error {
	if e.Key == "" || len(e.Key) > maxKey || len(e.Value) > MaxValue {
		return refused("a key must be 1 to %d bytes long and a value at most %d bytes, but this key has %d bytes and its value %d",
			maxKey, MaxValue, len(e.Key), len(e.Value))
	}
	if e.Value == "" {
		delete(s.values, e.Key)
		return nil
	}
	if _, known := s.values[e.Key]; !known && len(s.values) >= maxValues {
		return refused("too many values: the lane already stores %d", len(s.values))
	}
	if e.Key == checkpoint.Key {
		s.applyCheckpoint(e)
		return nil
	}
	s.values[e.Key] = e.Value
	return nil
}
