package positions

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// Values is the part of a lane that holds its administrative values.
type Values interface {
	Value(key string) (string, bool)
}

const (
	// AdoptionKey names the value with the first batch after the latest adoption.
	AdoptionKey = "adoption"
	// endsKey names the value that holds the lane's ends.
	endsKey = "adoption.ends"
)

// Adoption returns the first batch after the log's latest adoption, or 0 if there was none.
func Adoption(log Values) uint64 {
	text, _ := log.Value(AdoptionKey)
	first, _ := strconv.ParseUint(text, 10, 64)
	return first
}

// AdoptedValues returns the entries that store a sink's adopted offsets.
func AdoptedValues(sink string, offsets Offsets) []state.Set {
	if len(offsets) == 0 {
		return nil
	}
	text, _ := json.Marshal(offsets) // cannot fail for this type
	return sinkstate.Adopted.Entries(sink, string(text))
}

// Adopted says which records a sink's destination got from an earlier log. They are left out of
// its batches.
type Adopted struct {
	// Offsets are those at which the destination stood. They are empty without an adoption.
	Offsets Offsets
	log     Values
}

// AdoptedBy reads a sink's adopted offsets.
func AdoptedBy(log Values, sink string) (Adopted, error) {
	a := Adopted{log: log}
	text, found := sinkstate.Adopted.Of(log, sink)
	if !found {
		return a, nil
	}
	if err := json.Unmarshal([]byte(text), &a.Offsets); err != nil {
		return Adopted{}, fmt.Errorf("reading the offsets at which sink %s was adopted: %w", sink, err)
	}
	return a, nil
}

// Raise lifts offsets to the adopted ones, except in partitions whose offsets have gone back.
func (a Adopted) Raise(offsets Offsets) {
	if len(a.Offsets) == 0 {
		return
	}
	e := new(ends).follow(a.log)
	for p, floor := range a.Offsets {
		if at, known := offsets[p]; known && at.Next < floor.Next && e.of(p) == never {
			offsets[p] = floor
		}
	}
}

// Omits returns the test for the records that are left out of a batch, or nil if there can be
// none. The test serves one goroutine. It must not be asked about dead letters.
func (a Adopted) Omits(seq uint64) func(*record.Record) bool {
	if len(a.Offsets) == 0 {
		return nil
	}
	var (
		p     Partition
		floor int64
		e     ends
	)
	return func(rec *record.Record) bool {
		if rec.Partition != p.Number || rec.Topic != p.Topic {
			p = Partition{strings.Clone(rec.Topic), rec.Partition}
			floor = a.Offsets[p].Next
		}
		// The ends are read each time, because they can change while the batch is open.
		return rec.Offset < floor && seq < e.follow(a.log).of(p)
	}
}

// never is the end of a partition whose offsets have not gone back.
const never = math.MaxUint64

// ends holds, for each partition whose offsets have gone back since the adoption, the first batch
// from which nothing is left out.
type ends struct {
	// All is that batch for the partitions that are not listed, or 0.
	All        uint64                      `json:"all,omitempty"`
	Partitions map[string]map[int32]uint64 `json:"partitions"`

	text string // the value that was read
}

// follow reads the log's value, if it has changed.
func (e *ends) follow(log Values) *ends {
	if text, _ := log.Value(endsKey); text != e.text {
		*e = ends{text: text}
		if json.Unmarshal([]byte(text), e) != nil {
			e.All = 1 // a repeat is better than a loss
		}
	}
	return e
}

func (e *ends) of(p Partition) uint64 { return cmp.Or(e.Partitions[p.Topic][p.Number], e.All, never) }

// Leader is the part of a term that EndOmitting needs. Its writes return when they are durable.
type Leader interface {
	Values
	LastSeq() uint64
	CutOpenBatch(ctx context.Context) error
	Set(ctx context.Context, key, value string) error
}

// EndOmitting must return before the offsets of partitions go back. From then on their offsets no
// longer tell what a destination has. No block of them may be in flight, and calls for one lane
// must not overlap.
func EndOmitting(ctx context.Context, log Leader, partitions ...Partition) error {
	e := new(ends).follow(log)
	partitions = slices.DeleteFunc(slices.Clone(partitions), func(p Partition) bool { return e.of(p) != never })
	if !mayOmit(log) || len(partitions) == 0 {
		return nil
	}
	if err := log.CutOpenBatch(ctx); err != nil {
		return err
	}
	next := log.LastSeq() + 1
	if e.Partitions == nil {
		e.Partitions = map[string]map[int32]uint64{}
	}
	for _, p := range partitions {
		if e.Partitions[p.Topic] == nil {
			e.Partitions[p.Topic] = map[int32]uint64{}
		}
		e.Partitions[p.Topic][p.Number] = next
	}
	const roomForAll = 32
	text, _ := json.Marshal(e) // cannot fail for this type
	if len(text) > state.MaxValue-roomForAll {
		e = new(ends).follow(log)
		e.All = next
		text, _ = json.Marshal(e)
	}
	return log.Set(ctx, endsKey, string(text))
}
