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

// The sink's own keys. DESIGN.md shows their values.
const (
	OwnPrefix = "forebay."
	// These are properties of the table.
	OwnerKey   = OwnPrefix + "owner"
	lanePrefix = OwnPrefix + "lane."
	// fencePrefix begins the properties in which a ledger keeps each lane's term apart from its mark.
	fencePrefix = OwnPrefix + "fence."
	// These are in the summary of a snapshot.
	MarksKey     = OwnPrefix + "marks"
	positionsKey = OwnPrefix + "positions"
)

// MarksFormat is the version of all those values. upsertFormat has the same ones, and keeps version
// 0.4 from appending to a table of upserts. ledgerFormat is that of the ledger of a [TableSet].
const MarksFormat, UpsertFormat, LedgerFormat = 1, 2, 3

// maxSummaryPositions bounds the positions in a summary, in bytes. Every reader of the table loads
// all summaries.
const maxSummaryPositions = 2048

// Owner says whose table it is.
type Owner struct {
	Format     int    `json:"format"`
	Gateway    string `json:"gateway"`
	LogID      string `json:"logId"`
	Sink       string `json:"sink"`
	Generation uint64 `json:"generation,omitempty"`
	// Since is the sequence number of the owner's first snapshot. Older marks are another's.
	Since int64 `json:"since"`
	// Name is set only by a [TableSet]. A member has the name that the records give it. A ledger has the
	// name under which it was created, which its members have as their Sink.
	Name string `json:"name,omitempty"`
}

func (o Owner) Claim() sinks.Claim {
	return sinks.Claim{Gateway: o.Gateway, LogID: o.LogID, Sink: o.Sink, Generation: o.Generation}
}

// Mark says what the table has of one lane.
type Mark struct {
	Term uint64 `json:"term"`
	// Next is the first batch that the table lacks. It is 0 if nobody can tell.
	Next uint64 `json:"next"`
	// Cursor is where the log's cursor was at the commit.
	Cursor uint64 `json:"cursor"`
	// LastRefusal belongs to batch Next-1, if Cursor is below Next.
	LastRefusal uint64 `json:"lastRefusal,omitempty"`
	// Rewinds is set only in a member of a [TableSet]. It is the sink's number of rewinds at the commit.
	Rewinds uint64 `json:"rewinds,omitempty"`
	// Sequence is the sequence number of the lane's newest snapshot.
	Sequence  int64  `json:"sequence"`
	Positions string `json:"positions,omitempty"`
}

// Marks holds the mark of each lane that was ever opened.
type Marks map[uint32]Mark

// View is a table at one moment, with the marks that count. Nobody changes one.
type View struct {
	*catalog.Metadata
	// Owner is zero if the table has none. It then has no marks either.
	Owner Owner
	Marks Marks
	// Undone has the lanes whose property does not describe the main branch, as after a rollback.
	Undone map[uint32]bool
}

func (v *View) HasOwner() bool { return v.Owner != Owner{} }

// Read finds the marks that describe the rows of the main branch.
func Read(m *catalog.Metadata) (*View, error) {
	v := &View{Metadata: m, Marks: Marks{}, Undone: map[uint32]bool{}}
	// A rollback does not change a ledger, which has no rows.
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
	if m.IsNessie() && oldest != nil { // a rollback there takes the properties along
		return v, nil
	}
	for lane, stored := range v.Marks {
		if stored.Sequence >= expiredBelow(oldest) {
			v.forget(lane)
		}
	}
	return v, nil
}

// forget notes that nobody can tell which batches of a lane the table has.
func (v *View) forget(lane uint32) {
	m := v.Marks[lane]
	v.Marks[lane], v.Undone[lane] = Mark{Term: m.Term, Sequence: m.Sequence}, true
}

// forgetPicked takes the ids of cherry-picked snapshots. Their rows have come back without marks.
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

// expiredBelow takes the oldest known ancestor of main, or nil. Snapshots below the returned
// sequence number may be ancestors that have expired.
func expiredBelow(oldest *catalog.Snapshot) int64 {
	// A compaction had a parent, even if the catalog no longer names it.
	if oldest == nil || (oldest.ParentID == nil && oldest.Summary["operation"] != "replace") {
		return math.MinInt64
	}
	return oldest.SequenceNumber
}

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
		m.Term, m.Sequence = max(m.Term, fence.Term), max(m.Sequence, fence.Sequence)
		v.Marks[lane] = m
	}
	return err
}

// readMarks leaves out the marks of earlier owners.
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

// followSummary corrects the properties by main's nearest marked ancestor. A property that names
// the same snapshot of its lane is ahead only by batches without rows. Terms never go back.
func (v *View) followSummary(s *catalog.Snapshot) error {
	var summarized Marks
	if err := decode(s.Summary, MarksKey, &summarized); err != nil {
		return err
	}
	lanes := maps.Clone(v.Marks)
	maps.Copy(lanes, summarized)
	for lane := range lanes {
		stored := v.Marks[lane]
		was, known := summarized[lane]
		switch {
		case !known:
			was.Sequence = stored.Sequence
		case stored.Sequence == was.Sequence && stored.Next >= was.Next:
			continue
		case was.Next > stored.Next: // rolled forward: the log's next run may have other bounds
			was.Cursor = was.Next
		}
		was.Term, was.Positions = max(was.Term, stored.Term), v.positionsOf(lane, was)
		v.Marks[lane], v.Undone[lane] = was, true
	}
	return nil
}

// positionsOf returns the positions that a snapshot has stored with exactly this mark, or "".
func (v *View) positionsOf(lane uint32, m Mark) string {
	for _, s := range v.Snapshots {
		var then Marks
		if s.SequenceNumber == m.Sequence && decode(s.Summary, MarksKey, &then) == nil && then[lane].Next == m.Next {
			return s.Summary[positionsKey]
		}
	}
	return ""
}

// Change is what one commit makes of the owner and of a lane's mark.
type Change struct {
	Owner Owner
	Lane  uint32
	Mark  Mark
	// IsTermOnly stores just the mark's term, in the lane's fence property.
	IsTermOnly bool
	// Updates has the other updates of the commit.
	Updates []catalog.Update
}

// PropertiesFor returns the properties that a change sets. With a snapshot it also corrects those of
// other lanes, which would count again once the snapshots have expired.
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

// AddMarks puts the marks of all lanes into the summary of a change's snapshot.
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

func LaneKey(lane uint32) string { return fmt.Sprint(lanePrefix, lane) }

// storedValue lists the types of the sink's properties.
type storedValue interface {
	Owner | Mark | Marks | Intent | Entry | Loss | uint64
}

func Encode[T storedValue](value T) string {
	text, _ := json.Marshal(value) // cannot fail for these types
	return string(text)
}

func decode[T storedValue](values map[string]string, key string, into *T) error {
	if err := json.Unmarshal([]byte(values[key]), into); err != nil {
		return sinks.Permanent(fmt.Errorf("cannot parse %s in the table's metadata (%w); restore the value, or %s", key, err, sinks.Elsewhere("table")))
	}
	return nil
}

// KeyProperty is the property with the field ids of the key, once the table has one row for each key.
const KeyProperty = OwnPrefix + "key"

func (m Mark) ForLane(lane uint32) sinks.Mark {
	return sinks.Mark{Lane: lane, Term: m.Term, Next: m.Next, Positions: m.Positions}
}

// ReportFound tells the log which refusals the stored batch leaves out, if the mark knows that.
func (m Mark) ReportFound(ctx context.Context, b *record.Batch) error {
	if b.Found != nil && m.Next == b.ID.Seq+1 && m.Cursor < m.Next {
		return b.Found(ctx, m.LastRefusal)
	}
	return nil
}
