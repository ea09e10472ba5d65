package store

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks"
)

// OwnFolder holds the sink's own objects.
const OwnFolder = "_forebay/"

// These name the sink's own objects. Spark and Athena skip names that begin with an underscore.
// Some readers check only folder names and some only file names, so both begin with an underscore.
const (
	ownPrefix = OwnFolder + "_"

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

func (s *Sink) cursorEntry(next uint64) entry {
	return entry{kind: cursorKind, lane: s.id.Lane, number: next}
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
	// cursorExpired is true if only a positions object shows the cursor.
	cursorExpired bool
	// manifests holds the highest revision for each batch.
	manifests map[uint64]int
}

// ownNames lists the sink's own objects. In a store with versions, an open sink steps over all
// that it has deleted, and so leaves out the cursors and manifests of other lanes.
func (s *Sink) ownNames(ctx context.Context) iter.Seq2[string, error] {
	versioned, ok := s.state.(Versioned)
	if !ok || !s.open || !versioned.KeepsVersions() {
		return s.state.List(ctx, ownPrefix)
	}
	type span struct{ prefix, after string }
	current := func(kind string) span {
		last := entry{kind: kind, lane: s.id.Lane, number: s.progress().tidied - 1}
		return span{fmt.Sprintf("%s%s-%d-", ownPrefix, kind, s.id.Lane), last.name()}
	}
	// The owner and all other kinds sort after the manifests.
	spans := []span{current(cursorKind), current(manifestKind), {ownPrefix, ownPrefix + ownerKind}}
	return func(yield func(string, error) bool) {
		for _, span := range spans {
			for name, err := range versioned.ListAfter(ctx, span.prefix, span.after) {
				if !yield(name, err) || err != nil {
					return
				}
			}
		}
	}
}

func (s *Sink) look(ctx context.Context) (*view, error) {
	v, ours := &view{lanes: map[uint32]bool{}, manifests: map[uint64]int{}}, s.termEntry()
	for name, err := range s.ownNames(ctx) {
		if err != nil {
			return nil, fmt.Errorf("listing the sink's state objects: %w", err)
		}
		e, ok := parseEntry(name)
		if !ok {
			continue
		}
		switch e.kind {
		case ownerKind:
			v.owner = max(v.owner, e.number)
			continue
		case cursorKind, positionsKind:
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
		case e.kind == cursorKind && e.number >= v.cursor, e.kind == positionsKind && e.number > v.cursor:
			v.cursor, v.cursorExpired = e.number, e.kind == positionsKind
		case e.kind == manifestKind && err == nil:
			v.manifests[e.number] = max(v.manifests[e.number], revision)
		}
	}
	return v, nil
}

// newest returns the newest batch that has a manifest at or above the cursor, or 0.
func (v *view) newest() uint64 { return v.newestBelow(math.MaxUint64) }

func (v *view) newestBelow(end uint64) (newest uint64) {
	for seq := range v.manifests {
		if seq >= v.cursor && seq < end {
			newest = max(newest, seq)
		}
	}
	return newest
}

// firstUnsure returns the first batch from our cursor on that may lack its files, or else to.
// At-most-once goes on after a failed publication. And with a later revision, an attempt may have
// deleted the old files, and been cancelled before it completed the new ones.
func (v *view) firstUnsure(at *progress, to uint64) uint64 {
	for seq, revision := range v.manifests {
		if seq >= at.cursor && (revision > 0 || !slices.Contains(at.completed, seq)) {
			to = min(to, seq)
		}
	}
	return to
}

// lacks tells whether a batch has no manifest, although the cursor has not passed it.
func (v *view) lacks(seq uint64) bool {
	_, decided := v.manifests[seq]
	return seq > 0 && seq >= v.cursor && !decided
}

// maxLooks bounds the listings for one decision. A listing is not a snapshot. While the cursor
// moves, a listing may miss both the old cursor and the new one.
const maxLooks = 4

// verify checks that our term holds the lane, and that the store is still the one that we opened.
// The store must have our cursor, every batch that we know to be whole, and batch need, unless
// that is 0.
func (s *Sink) verify(ctx context.Context, need uint64) (*view, error) {
	for range maxLooks {
		at := s.progress()
		v, err := s.look(ctx)
		switch {
		case errors.Is(err, ErrNoBucket):
			return nil, sinks.Reopen(err)
		case err != nil:
			return nil, err
		case v.term > s.id.Term:
			return nil, s.fenced(v)
		case v.owner > 0 && v.hasOurTerm && v.cursor >= at.cursor && !v.lacks(need) && !slices.ContainsFunc(at.completed, v.lacks):
			return v, nil
		}
	}
	return nil, sinks.Reopen(fmt.Errorf("%s was emptied, replaced or restored from a backup while the sink was open; the sink will reopen it", s.cfg.Destination))
}

func (s *Sink) fenced(v *view) error {
	return sinks.Permanent(&sinks.FencedError{Held: v.term, Term: s.id.Term})
}
