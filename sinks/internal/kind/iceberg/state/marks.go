// Package state defines what the Iceberg sink stores in a table's metadata: the owner, the marks of
// the lanes, and the intents, entries and losses of a ledger. [Read] interprets the metadata as a
// [View], and a [Change] describes what one commit stores. The package performs no I/O.
//
// The property names and the JSON encodings are a stored format. ../DESIGN.md shows their values,
// and explains which mark applies after a rollback.
package state

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
)

// These are the keys under which the sink stores its state.
const (
	OwnPrefix = "forebay."
	// OwnerKey and the keys that begin with lanePrefix are properties of the table.
	OwnerKey   = OwnPrefix + "owner"
	lanePrefix = OwnPrefix + "lane."
	// fencePrefix begins the properties in which a ledger stores each lane's term separately from
	// its mark.
	fencePrefix = OwnPrefix + "fence."
	// MarksKey and positionsKey are entries in the summary of a snapshot.
	MarksKey     = OwnPrefix + "marks"
	positionsKey = OwnPrefix + "positions"
)

// These are the versions of the stored values.
const (
	// MarksFormat is the version of a table that receives appends.
	MarksFormat = 1
	// UpsertFormat has the same values as MarksFormat. It prevents version 0.4 from appending to a
	// table of upserts.
	UpsertFormat = 2
	// LedgerFormat identifies the ledger of a table set.
	LedgerFormat = 3
)

// maxSummaryPositions bounds the bytes of the positions in a summary, because every reader of the
// table loads all summaries.
const maxSummaryPositions = 2048

// Owner identifies the sink that a table belongs to.
type Owner struct {
	Format     int    `json:"format"`
	Gateway    string `json:"gateway"`
	LogID      string `json:"logId"`
	Sink       string `json:"sink"`
	Generation uint64 `json:"generation,omitempty"`
	// Since is the sequence number of the owner's first snapshot. Older marks belong to an earlier
	// owner.
	Since int64 `json:"since"`
	// Name is set only in a table set. In a member, it is the [MemberName]. In a ledger, it is the
	// name under which the ledger was created, which the members store as their Sink.
	Name string `json:"name,omitempty"`
}

// Claim returns the owner in the form that all sinks share.
func (o Owner) Claim() sinks.Claim {
	return sinks.Claim{Gateway: o.Gateway, LogID: o.LogID, Sink: o.Sink, Generation: o.Generation}
}

// Mark records which of a lane's batches the table contains.
type Mark struct {
	Term uint64 `json:"term"`
	// Next is the first batch that the table does not contain, or 0 if that is unknown.
	Next uint64 `json:"next"`
	// Cursor is the position of the log's cursor at the time of the commit.
	Cursor uint64 `json:"cursor"`
	// LastRefusal belongs to batch Next-1, if Cursor is below Next.
	LastRefusal uint64 `json:"lastRefusal,omitempty"`
	// Rewinds is the number of times that the sink had been rewound at the time of the commit. It
	// is set only in a member of a table set.
	Rewinds uint64 `json:"rewinds,omitempty"`
	// Sequence is the sequence number of the lane's newest snapshot.
	Sequence  int64  `json:"sequence"`
	Positions string `json:"positions,omitempty"`
}

// Marks contains the mark of each lane that has ever been opened.
type Marks map[uint32]Mark

// View is a table's metadata at one moment, together with the marks that apply. It is immutable.
type View struct {
	*catalog.Metadata
	// Owner is zero if the table has no owner. In that case, the table has no marks either.
	Owner Owner
	Marks Marks
	// Undone contains the lanes whose property does not describe the main branch, for example after
	// a rollback.
	Undone map[uint32]bool
}

// HasOwner reports whether a sink has claimed the table.
func (v *View) HasOwner() bool { return v.Owner != Owner{} }

// Read returns a view with the marks that describe the rows of the main branch.
func Read(m *catalog.Metadata) (*View, error) {
	v := &View{Metadata: m, Marks: Marks{}, Undone: map[uint32]bool{}}
	// A ledger has no rows, so a rollback does not affect its marks.
	if err := v.readProperties(); err != nil || !v.HasOwner() || v.Owner.Format == LedgerFormat {
		return v, err
	}
	var oldest *catalog.Snapshot
	picked := map[string]bool{}
	for s := m.Main(); s != nil; s = m.Parent(s) {
		if v.HasMarks(s) {
			if err := v.followSummary(s); err != nil {
				return v, err
			}
			return v, v.forgetPicked(picked)
		}
		if source := s.Summary["source-snapshot-id"]; source != "" {
			picked[source] = true
		}
		oldest = s
		if s.SequenceNumber < v.Owner.Since {
			break
		}
	}
	// Nessie rolls the properties back together with the snapshot, so they always apply.
	if m.IsNessie() && oldest != nil {
		return v, nil
	}
	for lane, stored := range v.Marks {
		if stored.Sequence >= expiredBelow(oldest) {
			v.forget(lane)
		}
	}
	return v, nil
}

// forget records that it is unknown which of a lane's batches the table contains.
func (v *View) forget(lane uint32) {
	m := v.Marks[lane]
	v.Marks[lane] = Mark{Term: m.Term, Sequence: m.Sequence}
	v.Undone[lane] = true
}

// forgetPicked forgets the marks of the lanes that wrote the cherry-picked snapshots with the given
// IDs, because a cherry-pick restores a snapshot's rows without its marks.
func (v *View) forgetPicked(ids map[string]bool) error {
	for i := 0; len(ids) > 0 && i < len(v.Snapshots); i++ {
		s := &v.Snapshots[i]
		if !ids[strconv.FormatInt(s.ID, 10)] || !v.HasMarks(s) {
			continue
		}
		var then Marks
		if err := decode(s.Summary, MarksKey, &then); err != nil {
			return err
		}
		for lane, m := range then {
			if m.Sequence == s.SequenceNumber {
				v.forget(lane)
			}
		}
	}
	return nil
}

// expiredBelow returns the sequence number below which snapshots may be expired ancestors of main.
// oldest is the oldest known ancestor of main, or nil.
func expiredBelow(oldest *catalog.Snapshot) int64 {
	// A compaction always had a parent, even if the catalog no longer reports it.
	if oldest == nil || (oldest.ParentID == nil && oldest.Summary["operation"] != "replace") {
		return math.MinInt64
	}
	return oldest.SequenceNumber
}

// HasMarks reports whether the summary of s, which may be nil, contains marks of the current owner.
func (v *View) HasMarks(s *catalog.Snapshot) bool {
	return s != nil && s.SequenceNumber >= v.Owner.Since && s.Summary[MarksKey] != ""
}

func (v *View) readProperties() error {
	if v.Properties[OwnerKey] == "" {
		return nil
	}
	if err := decode(v.Properties, OwnerKey, &v.Owner); err != nil {
		return err
	}
	if v.Owner.Format < MarksFormat || v.Owner.Format > LedgerFormat {
		return sinks.Permanent(fmt.Errorf("the table property %s has format %d, which this version of Forebay does not support; use the version that wrote it", OwnerKey, v.Owner.Format))
	}
	if err := v.readMarks(lanePrefix, v.Marks); err != nil || v.Owner.Format != LedgerFormat {
		return err
	}
	fences := Marks{}
	err := v.readMarks(fencePrefix, fences)
	for lane, fence := range fences {
		m := v.Marks[lane]
		m.Term = max(m.Term, fence.Term)
		m.Sequence = max(m.Sequence, fence.Sequence)
		v.Marks[lane] = m
	}
	return err
}

// readMarks reads the marks in the properties with the given prefix. It skips the marks of earlier
// owners.
func (v *View) readMarks(prefix string, into Marks) error {
	for key := range v.Properties {
		number, ours := strings.CutPrefix(key, prefix)
		lane, err := strconv.ParseUint(number, 10, 32)
		if !ours || err != nil {
			continue
		}
		var stored Mark
		if err := decode(v.Properties, key, &stored); err != nil {
			return err
		}
		if stored.Sequence >= v.Owner.Since {
			into[uint32(lane)] = stored
		}
	}
	return nil
}

// followSummary corrects the marks from the properties with the summary of s, which is main's
// nearest ancestor that has marks. A property that refers to the same snapshot as the summary is
// kept, because it can be ahead only by batches without rows. A term never decreases.
func (v *View) followSummary(s *catalog.Snapshot) error {
	var summarized Marks
	if err := decode(s.Summary, MarksKey, &summarized); err != nil {
		return err
	}
	lanes := maps.Clone(v.Marks)
	maps.Copy(lanes, summarized)
	for lane := range lanes {
		stored := v.Marks[lane]
		current, known := summarized[lane]
		switch {
		case !known:
			current.Sequence = stored.Sequence
		case stored.Sequence == current.Sequence && stored.Next >= current.Next:
			continue
		case current.Next > stored.Next:
			// A rollback was undone, and the log's next run may have different bounds.
			current.Cursor = current.Next
		}
		current.Term = max(current.Term, stored.Term)
		current.Positions = v.positionsOf(lane, current)
		v.Marks[lane] = current
		v.Undone[lane] = true
	}
	return nil
}

// positionsOf returns the positions that a snapshot stored together with exactly this mark, or "".
func (v *View) positionsOf(lane uint32, m Mark) string {
	for _, s := range v.Snapshots {
		var then Marks
		if s.SequenceNumber == m.Sequence && decode(s.Summary, MarksKey, &then) == nil && then[lane].Next == m.Next {
			return s.Summary[positionsKey]
		}
	}
	return ""
}

// Change describes the owner and the lane's mark that one commit stores.
type Change struct {
	Owner Owner
	Lane  uint32
	Mark  Mark
	// IsTermOnly stores only the mark's term and sequence number, in the lane's fence property.
	IsTermOnly bool
	// Updates lists the commit's additional updates.
	Updates []catalog.Update
}

// PropertiesFor returns the properties that a change sets. A commit with a snapshot also corrects
// the outdated properties of other lanes, which would otherwise apply again once the snapshots have
// expired.
func (v *View) PropertiesFor(c Change, withSnapshot bool) map[string]string {
	all := map[string]string{}
	if c.Owner != v.Owner {
		all[OwnerKey] = Encode(c.Owner)
	}
	if withSnapshot {
		for lane := range v.Undone {
			all[LaneKey(lane)] = Encode(v.Marks[lane])
		}
	}
	if c.IsTermOnly {
		all[fmt.Sprint(fencePrefix, c.Lane)] = Encode(Mark{Term: c.Mark.Term, Sequence: c.Mark.Sequence})
	} else {
		all[LaneKey(c.Lane)] = Encode(c.Mark)
	}
	return all
}

// AddMarks adds the marks of all lanes to the summary of the snapshot that commits a change.
func (v *View) AddMarks(summary map[string]string, c Change) {
	all := maps.Clone(v.Marks)
	all[c.Lane] = c.Mark
	for lane, m := range all {
		m.Positions = ""
		all[lane] = m
	}
	summary[MarksKey] = Encode(all)
	if text := c.Mark.Positions; text != "" && len(text) <= maxSummaryPositions {
		summary[positionsKey] = text
	}
}

// LaneKey returns the name of the property that stores a lane's mark.
func LaneKey(lane uint32) string { return fmt.Sprint(lanePrefix, lane) }

// storedValue lists the types of the sink's properties.
type storedValue interface {
	Owner | Mark | Marks | Intent | Entry | Loss | uint64
}

// Encode returns the text in which a property or a summary stores a value.
func Encode[T storedValue](value T) string {
	// Marshal cannot fail for these types.
	text, _ := json.Marshal(value)
	return string(text)
}

func decode[T storedValue](values map[string]string, key string, into *T) error {
	if err := json.Unmarshal([]byte(values[key]), into); err != nil {
		return sinks.Permanent(fmt.Errorf("cannot parse %s in the table's metadata (%w); restore the value, or %s", key, err, sinks.Elsewhere("table")))
	}
	return nil
}

// KeyProperty stores the field IDs of the key, once the sink has verified that the table has one
// row for each key.
const KeyProperty = OwnPrefix + "key"

// ForLane returns the mark in the form that all sinks share.
func (m Mark) ForLane(lane uint32) sinks.Mark {
	return sinks.Mark{Lane: lane, Term: m.Term, Next: m.Next, Positions: m.Positions}
}

// ReportFound reports to the log which refused records the stored batch omits, if the mark records
// that.
func (m Mark) ReportFound(ctx context.Context, b *record.Batch) error {
	if b.Found != nil && m.Next == b.ID.Seq+1 && m.Cursor < m.Next {
		return b.Found(ctx, m.LastRefusal)
	}
	return nil
}
