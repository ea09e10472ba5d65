package store

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"forebay/sinks"
)

// These name the sink's own objects. Spark and Athena skip names that begin with an underscore.
// Some readers check only folder names and some only file names, so both begin with an underscore.
const (
	ownPrefix = "_forebay/_"

	ownerKind    = "owner"
	termKind     = "term"
	probeKind    = "probe"
	cursorKind   = "cursor"
	manifestKind = "manifest"
	// Version 0.3 ignores these two kinds.
	positionsKind = "positions"
	sealKind      = "seal"
)

// entry is the name of one of the sink's own objects: <kind>-<lane>-<20 digits>[-<rest>].
type entry struct {
	kind string
	lane uint32
	// number is the owner's revision, a term, or a batch.
	number uint64
	// rest is the log's tag for a term, the revision for a manifest or positions, the term for a
	// seal, and random for a probe.
	rest string
}

func (e entry) name() string {
	name := fmt.Sprintf("%s%s-%d-%020d", ownPrefix, e.kind, e.lane, e.number)
	if e.rest != "" {
		name += "-" + e.rest
	}
	return name
}

func parseEntry(name string) (e entry, ok bool) {
	fields := append(strings.SplitN(strings.TrimPrefix(name, ownPrefix), "-", 4), "", "", "")
	lane, err1 := strconv.ParseUint(fields[1], 10, 32)
	number, err2 := strconv.ParseUint(fields[2], 10, 64)
	e = entry{kind: fields[0], lane: uint32(lane), number: number, rest: fields[3]}
	return e, err1 == nil && err2 == nil && e.name() == name
}

// termEntry returns the entry for our term. Its tag distinguishes our store from the store of
// another log at the same term.
func (s *Sink) termEntry() entry {
	tag := crc32.ChecksumIEEE([]byte(s.id.Gateway + "\n" + s.id.LogID))
	return entry{termKind, s.id.Lane, s.id.Term, fmt.Sprintf("%08x", tag)}
}

func (s *Sink) manifestName(seq uint64, revision int) string {
	return entry{manifestKind, s.id.Lane, seq, strconv.Itoa(revision)}.name()
}

// view is one listing of the sink's own objects.
type view struct {
	// owner is the highest revision of the owner, or 0. anyCursor is a cursor of any lane, or "".
	owner     uint64
	anyCursor string
	// lanes holds the lanes that have an object.
	lanes map[uint32]bool

	// entries and the other fields describe our lane. Term and cursor are the highest, or 0.
	entries      []entry
	term, cursor uint64
	hasOurTerm   bool
	// manifests holds the highest revision for each batch.
	manifests map[uint64]int
}

func (s *Sink) look(ctx context.Context) (*view, error) {
	v, ours := &view{lanes: map[uint32]bool{}, manifests: map[uint64]int{}}, s.termEntry()
	for name, err := range s.state.List(ctx, ownPrefix) {
		if err != nil {
			return nil, fmt.Errorf("listing the sink's own objects: %w", err)
		}
		e, ok := parseEntry(name)
		if !ok {
			continue
		}
		switch e.kind {
		case ownerKind:
			v.owner = max(v.owner, e.number)
			continue
		case cursorKind:
			v.anyCursor = name
		}
		v.lanes[e.lane] = true
		if e.lane != s.id.Lane {
			continue
		}
		v.entries = append(v.entries, e)
		switch revision, err := strconv.Atoi(e.rest); {
		case e.kind == termKind && e.rest == ours.rest:
			v.term, v.hasOurTerm = max(v.term, e.number), v.hasOurTerm || e == ours
		case e.kind == cursorKind:
			v.cursor = max(v.cursor, e.number)
		case e.kind == manifestKind && err == nil:
			v.manifests[e.number] = max(v.manifests[e.number], revision)
		}
	}
	return v, nil
}

// newest returns the newest batch that has a manifest at or above the cursor, or 0.
func (v *view) newest() (newest uint64) {
	for seq := range v.manifests {
		if seq >= v.cursor {
			newest = max(newest, seq)
		}
	}
	return newest
}

// firstReplaced returns the first batch in a range that has a later revision, or the range's end.
// Such a batch may lack its files. An attempt may have deleted the old files, and been cancelled
// before it completed the new ones.
func (v *view) firstReplaced(from, to uint64) uint64 {
	for seq, revision := range v.manifests {
		if revision > 0 && seq >= from {
			to = min(to, seq)
		}
	}
	return to
}

// undecided returns the first batch at or above the cursor that has no manifest.
func (v *view) undecided() uint64 {
	for seq := v.cursor; ; seq++ {
		if _, ok := v.manifests[seq]; !ok {
			return seq
		}
	}
}

// maxLooks bounds the listings for one decision. A listing is not a snapshot. While the cursor
// moves, a listing may miss both the old cursor and the new one.
const maxLooks = 4

// verify checks that our term holds the lane, and that the store is still the one that we opened.
// The store must have our cursor, every batch that we know to be whole, and every batch below
// need.
func (s *Sink) verify(ctx context.Context, need uint64) (*view, error) {
	for range maxLooks {
		cursor, whole := s.progress()
		v, err := s.look(ctx)
		switch {
		case errors.Is(err, ErrNoBucket):
			return nil, sinks.Reopen(err)
		case err != nil:
			return nil, err
		case v.term > s.id.Term:
			return nil, s.fenced(v)
		case v.owner > 0 && v.hasOurTerm && v.cursor >= cursor && v.undecided() >= max(whole, need):
			return v, nil
		}
	}
	return nil, sinks.Reopen(fmt.Errorf("%s was emptied, replaced or put back from a copy while it was open: it is looked at anew", s.cfg.Destination))
}

func (s *Sink) fenced(v *view) error {
	return sinks.Permanent(fmt.Errorf("%w: term %d, and this is term %d", sinks.ErrFenced, v.term, s.id.Term))
}
