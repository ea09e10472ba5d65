package deletions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/api"
	"forebay/replicate/state"
)

const (
	// format is the version of a stored piece.
	format = 1
	// maxPieces bounds the values that one sink uses in one lane.
	maxPieces = 16
)

// ErrFull means that a deletion does not fit into a sink's values.
var ErrFull = errors.New("a sink's accepted deletions are limited to 1 MiB in each lane, which is about 100,000 records. " +
	"If something removes old rows regularly, set expiresAfter for the sink. Otherwise, revoke deletions that are no longer needed")

// piece is the content of one value. Each piece can be read without the others.
type piece struct {
	Format    int            `json:"format"`
	Deletions []api.Deletion `json:"deletions,omitempty"`
}

func encode(deletions []api.Deletion) string {
	text, _ := json.Marshal(piece{format, deletions}) // cannot fail for a time that was parsed or is the present
	return string(text)
}

// Stored has the deletions of one sink in one lane. Its changes stay in memory until they are saved.
type Stored struct {
	sink   string
	pieces [][]api.Deletion
	// texts are the pieces as the log has them.
	texts []string
}

// Read fails if a later release has written the deletions.
func Read(log sinkstate.Log, sink string) (*Stored, error) {
	return parse(sink, sinkstate.Deletions.Pieces(log, sink))
}

// Empty returns the deletions of a sink in a new log.
func Empty(sink string) *Stored { return &Stored{sink: sink} }

func parse(sink string, texts []string) (*Stored, error) {
	s := &Stored{sink: sink, texts: texts}
	for _, text := range texts {
		var p piece
		if err := json.Unmarshal([]byte(text), &p); err != nil {
			return nil, errUnreadable(sink, err)
		}
		if p.Format != format {
			return nil, errUnreadable(sink, fmt.Errorf("they have format %d, which requires a newer version of Forebay", p.Format))
		}
		s.pieces = append(s.pieces, p.Deletions)
	}
	return s, nil
}

func errUnreadable(sink string, cause error) error {
	return fmt.Errorf("cannot read the accepted deletions of sink %s: %w", sink, cause)
}

// All lists the deletions, oldest first.
func (s *Stored) All() []api.Deletion { return Merge(slices.Concat(s.pieces...)) }

// Add skips the parts of a deletion that are already stored. After [ErrFull], s must not be saved.
func (s *Stored) Add(d api.Deletion) error {
	all := s.All()
	i := slices.IndexFunc(all, func(other api.Deletion) bool { return other.ID == d.ID })
	if i < 0 && len(d.Partitions) == 0 {
		return s.place(d)
	}
	for _, part := range d.Partitions {
		if i >= 0 && hasPart(all[i], part) {
			continue
		}
		one := headerOf(d)
		one.Partitions = []api.DeletedRecords{part}
		if err := s.place(one); err != nil {
			return err
		}
	}
	return nil
}

// place adds a deletion to the first piece that has room. Nothing ever moves to another piece, so a
// crash between two writes cannot lose a record of an earlier deletion.
func (s *Stored) place(d api.Deletion) error {
	for i := range maxPieces {
		if i == len(s.pieces) {
			s.pieces = append(s.pieces, nil)
		}
		if joined := Merge(append(slices.Clip(s.pieces[i]), d)); len(encode(joined)) <= state.MaxValue {
			s.pieces[i] = joined
			return nil
		}
	}
	return ErrFull
}

// Remove returns the part of a deletion that it has removed, and reports whether there was one.
func (s *Stored) Remove(id string) (removed api.Deletion, isFound bool) {
	hasID := func(d api.Deletion) bool { return d.ID == id }
	all := s.All()
	i := slices.IndexFunc(all, hasID)
	if i < 0 {
		return removed, false
	}
	for n := range s.pieces {
		s.pieces[n] = slices.DeleteFunc(s.pieces[n], hasID)
	}
	return all[i], true
}

// GoneTest reports whether a record can never be delivered again. accepted is the time of its deletion.
type GoneTest func(accepted time.Time, p positions.Partition, offset int64) bool

// AddPruning is [Stored.Add], but makes room if necessary, by forgetting the records that are gone.
func (s *Stored) AddPruning(d api.Deletion, findGone func() GoneTest) error {
	if err := s.Add(d); !errors.Is(err, ErrFull) {
		return err
	}
	isGone := findGone()
	for n, deletions := range s.pieces {
		for i, old := range deletions {
			deletions[i].Partitions = slices.DeleteFunc(old.Partitions, func(part api.DeletedRecords) bool {
				records, err := Unpack(part)
				isNeeded := func(r Record) bool { return !isGone(old.At, PartitionOf(part), r.Offset) }
				return err == nil && old.ID != d.ID && !slices.ContainsFunc(records, isNeeded)
			})
		}
		s.pieces[n] = slices.DeleteFunc(deletions, func(old api.Deletion) bool { return len(old.Partitions) == 0 })
	}
	return s.Add(d)
}

// AddedValues is the number of further values that the log needs to save the changes.
func (s *Stored) AddedValues() int { return len(s.pieces) - len(s.texts) }

// Entries returns the log entries that save the changes, in the order in which they must be appended.
// An empty piece stays while later pieces exist, because a reader stops at the first missing one.
func (s *Stored) Entries() (entries []state.Set) {
	used := len(s.pieces)
	for used > 0 && len(s.pieces[used-1]) == 0 {
		used--
	}
	for i, deletions := range s.pieces[:used] {
		if text := encode(deletions); i >= len(s.texts) || text != s.texts[i] {
			entries = append(entries, state.Set{Key: sinkstate.Deletions.PieceKey(s.sink, i), Value: text})
		}
	}
	for i := len(s.texts) - 1; i >= used; i-- {
		entries = append(entries, state.Set{Key: sinkstate.Deletions.PieceKey(s.sink, i)})
	}
	return entries
}

// Save returns when the changes are durable. Changes to one sink must not overlap, from [Read] to Save.
func (s *Stored) Save(ctx context.Context, term sinkstate.Term) error {
	for _, e := range s.Entries() {
		if err := term.Set(ctx, e.Key, e.Value); err != nil {
			return fmt.Errorf("recording the deletions of sink %s in the log: %w", s.sink, err)
		}
	}
	return nil
}
