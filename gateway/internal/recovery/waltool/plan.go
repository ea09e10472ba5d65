package waltool

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/lanefile"
	"forebay/internal/storage/logfile"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
)

// unknownBatches is how many extra batch numbers are given up if the log's end is unknown, for
// example because the mark is lost.
const unknownBatches = 1000

// repairPlan says how a damaged log goes on. One run of entries stays. A few entries are appended,
// so that no sink gets a batch twice or mistakes a new batch for an old one. See
// internal/storage/repair/DESIGN.md.
type repairPlan struct {
	dir       string
	lane      *Lane
	report    *repair.Report
	snapshots []stopped.SnapshotFile
	facts     *facts
	// known is the state as far as it can be rebuilt. end is the last entry that is known to have
	// existed.
	known *state.State
	end   uint64
	// endUnknown says that there may have been entries after end.
	endUnknown bool
	// told is what the operator says that the sinks have.
	told SinkHas

	// The entries from first to last stay. before is the state after entry last, and after is the
	// state after the appended entries.
	first, last   uint64
	prevTerm      uint64
	before, after *state.State
	appended      []*raft.Log
	remove        []string
	// void is the last batch number that is given up, or 0.
	void uint64
	// voters lists the voters of the shorter log, if they differ from the current ones.
	voters []string
}

// planRepair decides how a damaged log can go on. If it cannot, the error says what else to do.
// For damage, it wraps ErrNotRepairable.
func planRepair(lane *Lane, report *repair.Report, facts *facts, told SinkHas) (*repairPlan, error) {
	p := &repairPlan{dir: lane.Dir, lane: lane, report: report, snapshots: facts.snapshots, facts: facts, told: told}
	p.findEnd()
	if others := p.others(); others != "" {
		if len(report.Damage) == 0 && len(told) > 0 {
			return nil, told.refuseInCluster(others, filepath.Base(lane.Dir))
		}
		return nil, fmt.Errorf("%w: %s, and all copies of a log must be identical. "+
			"To restore the entries from another node, run `forebay wal export --config FILE --lane %s entries.fbx` on that node "+
			"and `forebay wal import entries.fbx` on this one. Alternatively, move the data directory away and start the node, "+
			"which then copies the log from the other nodes. "+
			"Only if the other nodes are permanently lost, run `forebay wal repair --lose-acknowledged --others-lost` and then `forebay operator recover -c FILE`",
			ErrNotRepairable, others, filepath.Base(lane.Dir))
	}
	var err error
	p.known, err = stateOf(lane, report.Runs)
	if errors.Is(err, stopped.ErrNoBase) || p.known == nil {
		return nil, fmt.Errorf("%w: %w. Restore the snapshots from a copy. Alternatively, %s. "+
			"As a last resort, start over with an empty data directory", ErrNotRepairable, err, lanefile.RestoreAdvice)
	}
	if _, formed := p.known.Identity(); !formed {
		return nil, fmt.Errorf("%w: the intact part of the log ends before the entry that records the log's identity. To recover: %s. "+
			"As a last resort, start over with an empty data directory", ErrNotRepairable, lanefile.RestoreAdvice)
	}
	if err := told.knownTo(p.known); err != nil {
		return nil, err
	}
	for name, seq := range told {
		if seq > p.known.LastSeq() && !p.uncertain() {
			return nil, UsageError{fmt.Errorf("--sink-has %s: batch %d was never cut; the last batch is %d",
				name, seq, p.known.LastSeq())}
		}
	}
	if err := p.choose(); err != nil {
		return nil, err
	}
	if left := facts.stable.VotersAt(p.last); !slices.Equal(left, facts.stable.Voters()) {
		p.voters = left
	}
	return p, nil
}

// others returns a message if other nodes are voters of the log, or might be. Otherwise it returns
// "".
func (p *repairPlan) others() string {
	if voters := p.facts.stable.Voters(); len(voters) > 1 {
		return strings.Join(voters, ", ") + " are voters of this log"
	}
	lost := uint64(0)
	if gaps := p.gaps(); len(gaps) > 0 {
		lost = gaps[len(gaps)-1].Last
	}
	if p.endUnknown {
		lost = math.MaxUint64
	}
	if p.facts.stable.MayHideVoters(lost) {
		return "this node belongs to a cluster, and the unreadable entries may list other nodes as voters of this log"
	}
	return ""
}

// had returns the batch after the last one that a sink is known to have.
func (p *repairPlan) had(sink string) uint64 {
	next := p.facts.cursors[sink]
	if k, ok := p.known.Sink(sink); ok {
		next = p.reached(k)
	}
	if told, ok := p.told[sink]; ok {
		next = max(next, told+1)
	}
	return next
}

// reached returns the next batch that a sink needs according to all whole entries, including those
// after the known state.
func (p *repairPlan) reached(k record.SinkState) uint64 {
	next := p.facts.cursors[k.Name]
	if k.Detached {
		return max(next, k.Needs())
	}
	if p.facts.backs[k.Name] > p.known.AppliedIndex() {
		return next
	}
	return max(next, k.Cursor)
}

// uncertain reports whether entries after the known state are unreadable. Sinks may then have more
// than the log says.
func (p *repairPlan) uncertain() bool {
	gaps := p.gaps()
	return p.endUnknown || (len(gaps) > 0 && gaps[len(gaps)-1].Last > p.known.AppliedIndex())
}

// findEnd sets end and endUnknown.
func (p *repairPlan) findEnd() {
	p.end = max(p.report.Last, p.lane.Reader.Synced())
	for _, s := range p.snapshots {
		if s.Err == nil && s.TakenHere {
			p.end = max(p.end, s.Index)
		}
	}
	for _, d := range p.report.Damage {
		// The mark may be old. So unreadable bytes after the last whole entry may have held more
		// entries than it says.
		if d.Segment == logfile.MarkName || d.Segment == logfile.ManifestName ||
			(d.Err != nil && d.Index > p.report.Last) {
			p.endUnknown = true
		}
	}
}

// gaps lists the entries that are not whole.
func (p *repairPlan) gaps() []repair.Run {
	var gaps []repair.Run
	next := p.lane.first()
	for _, r := range p.report.Runs {
		if r.First > next {
			gaps = append(gaps, repair.Run{First: next, Last: r.First - 1})
		}
		next = r.Last + 1
	}
	if next <= p.end {
		gaps = append(gaps, repair.Run{First: next, Last: p.end})
	}
	return gaps
}

// choose finds the run that stays. It begins after the last gap below all needed entries, and ends
// before the next gap. If no snapshot fits that run, choose tries the run before it.
func (p *repairPlan) choose() error {
	common := p.known.LastSeq()
	for _, k := range p.known.Sinks() {
		common = min(common, k.Needs()-1, p.reached(k)-1)
	}
	if len(p.known.Sinks()) == 0 {
		common = p.known.Released()
	}
	needed := p.known.Needed(max(common, p.known.Released()))
	gaps := p.gaps()
	last := p.end
	front := 0
	for front < len(gaps) && gaps[front].Last < needed {
		front++
	}
	if front < len(gaps) {
		last = gaps[front].First - 1
	}
	var why error
	for {
		first := p.lane.first()
		if front > 0 {
			first = gaps[front-1].Last + 1
		}
		err := p.try(first, last)
		if err == nil {
			return nil
		}
		if why == nil {
			why = err
		}
		if front == 0 {
			return fmt.Errorf("%w: %w. Restore the entries from a copy with `forebay wal import FILE`. Alternatively, %s. "+
				"As a last resort, start over with an empty data directory", ErrNotRepairable, why, lanefile.RestoreAdvice)
		}
		front--
		last = gaps[front].First - 1
	}
}

// try plans a repair that keeps the entries from first to last.
func (p *repairPlan) try(first, last uint64) error {
	base := p.baseOf(first, last)
	if base == nil && first > 1 {
		return fmt.Errorf("there is no intact snapshot between entry %d and entry %d, so the lane's state in that range is unknown", first-1, last)
	}
	before, err := p.stateAt(first, last)
	if err != nil {
		return err
	}
	if _, formed := before.Identity(); !formed {
		return fmt.Errorf("the entries up to %d do not record the log's identity", last)
	}
	after, err := p.stateAt(first, last) // a second copy, which amend changes
	if err != nil {
		return err
	}
	p.first, p.last, p.before, p.after = first, last, before, after
	p.prevTerm, p.appended, p.remove, p.void = 0, nil, nil, 0
	if base != nil && base.Index == first-1 {
		p.prevTerm = base.Term
	}
	for _, s := range p.snapshots {
		if s.Err != nil || s.Index > last {
			p.remove = append(p.remove, s.Name)
		}
	}
	term := p.facts.terms.at(last)
	if term == 0 && base != nil {
		term = base.Term
	}
	if err := p.amend(term); err != nil {
		return err
	}
	if needed := p.after.Needed(p.after.Released()); needed < first {
		return fmt.Errorf("entry %d is still needed, but a later entry is damaged", needed)
	}
	return nil
}

// baseOf returns the newest whole snapshot that fits a log from first to last.
func (p *repairPlan) baseOf(first, last uint64) *stopped.SnapshotFile {
	for i, s := range p.snapshots {
		if s.Err == nil && s.Index+1 >= first && s.Index <= last {
			return &p.snapshots[i]
		}
	}
	return nil
}

func (p *repairPlan) stateAt(first, last uint64) (*state.State, error) {
	if last == 0 {
		return state.New(), nil
	}
	return stopped.Rebuild(p.dir, first, last, wholeEntries(p.lane.Reader, p.report.Runs))
}

// amend plans the entries to append, and applies them to p.after.
func (p *repairPlan) amend(term uint64) error {
	at, mine := p.after.Clock(), p.after.Term()
	add := func(e any) error {
		l := &raft.Log{Index: p.last + uint64(len(p.appended)) + 1, Term: term, Type: raft.LogCommand, Data: state.Encode(e)}
		if out := p.after.Apply(l.Index, l.Data); out.Err != nil {
			return fmt.Errorf("the truncated log would reject the entries that repair it: %w", out.Err)
		}
		p.appended = append(p.appended, l)
		return nil
	}
	whole := p.after.LastSeq()
	if p.last < p.end || p.endUnknown {
		p.void = p.highest()
		if seen := p.postedEnd(); seen > 0 {
			p.void = max(p.void, whole+1) // only a Skip moves the posted offsets
			if floor, ok := p.after.RaisePostedFloor(time.Now(), seen); ok {
				if err := add(floor); err != nil {
					return err
				}
			}
		}
		if p.void > whole {
			if err := add(state.Skip{Term: mine, Seq: p.void, At: at}); err != nil {
				return err
			}
		}
	}
	for _, k := range p.after.Sinks() {
		if restored, lost := p.lostBackfill(k); lost {
			// The lost entries may have said that it waits for its rows to be deleted.
			if err := add(state.SinkPause{Name: k.Name, Paused: true, At: at}); err != nil {
				return err
			}
			if err := add(restored); err != nil {
				return err
			}
		}
		for _, done := range p.after.DonesTo(k.Name, max(k.Cursor, p.had(k.Name))-1, at) {
			if err := add(done); err != nil {
				return err
			}
		}
	}
	gone := uint64(0)
	for seq := p.after.FirstSeq(); seq <= p.after.LastSeq(); seq = p.after.After(seq) {
		if l, _ := p.after.Layout(seq); firstOf(l) < p.first {
			gone = seq
		}
	}
	for _, k := range p.after.Sinks() {
		// The sink's destination lacks batches, and the entry that set it back is cut off.
		to := max(p.had(k.Name), gone+1)
		if p.facts.backs[k.Name] > p.last && to < k.Cursor && !k.Detached {
			if err := add(state.SinkBack{Name: k.Name, Term: mine, Cursor: k.Cursor, To: to, At: at}); err != nil {
				return err
			}
		}
	}
	if gone > 0 {
		return add(state.Release{Term: mine, Seq: gone, At: at})
	}
	return nil
}

// highest returns the highest batch number that the lost entries can have used. It starts from the
// highest number that the log or a sink knows. Each unreadable entry after the last cut may have
// been another cut.
func (p *repairPlan) highest() uint64 {
	seq, index := p.known.LastSeq(), p.known.AppliedIndex()
	if p.facts.cut > seq {
		seq, index = p.facts.cut, p.facts.cutIndex
	}
	for _, g := range p.gaps() {
		if g.Last > index {
			seq += g.Last - max(g.First, index+1) + 1
		}
	}
	if p.endUnknown {
		seq += unknownBatches
	}
	for _, told := range p.told {
		seq = max(seq, told)
	}
	return seq
}

// dropped lists the entries that go.
func (p *repairPlan) dropped() []repair.Run {
	var runs []repair.Run
	if first := p.lane.first(); p.first > first {
		runs = append(runs, repair.Run{First: first, Last: p.first - 1})
	}
	if p.end > p.last {
		runs = append(runs, repair.Run{First: p.last + 1, Last: p.end})
	}
	return runs
}

// stateOf rebuilds the state of a damaged log, up to the first gap after the newest snapshot.
func stateOf(lane *Lane, runs []repair.Run) (*state.State, error) {
	return stopped.Rebuild(lane.Dir, lane.first(), math.MaxUint64, wholeEntries(lane.Reader, runs))
}
