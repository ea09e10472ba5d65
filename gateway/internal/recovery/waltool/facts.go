package waltool

import (
	"cmp"
	"context"
	"slices"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
)

// facts are what the whole entries of a damaged log say, including those after the damage. No
// state can be rebuilt across damage, so the planner uses these.
type facts struct {
	terms         termRuns
	cut, cutIndex uint64 // the highest batch number that was used or given up
	cursors       map[string]uint64
	backs         map[string]uint64 // the entry that last set each sink back
	snapshots     []stopped.SnapshotFile
	stable        *stopped.StableFile
	// next is each partition's next offset after the last whole block. left lists the offsets that
	// partitions had before an entry moved them back.
	next map[partitionName]int64
	left []leftOffset
	// posted holds the topics whose records came over HTTP.
	posted map[string]bool
	// backfills holds the newest such entry of each sink.
	backfills map[string]backfillEntry
}

type backfillEntry struct {
	state.Backfill
	index uint64
}

type leftOffset struct {
	partitionName
	next  int64
	index uint64 // the entry that moved the partition back
}

type partitionName struct {
	topic     string
	partition int32
}

// gather verifies the whole log and collects its facts.
func (l *Lane) gather(ctx context.Context, stable stopped.StableFile) (*repair.Report, *facts, error) {
	snapshots, err := stopped.SnapshotFiles(l.Dir)
	if err != nil {
		return nil, nil, err
	}
	for i := range snapshots {
		stable.NoteSnapshot(&snapshots[i])
	}
	goes := func(repair.Progress) error { return ctx.Err() }
	s := newFacts(snapshots, stable)
	report, err := l.Reader.VerifyEntries(s.note, goes)
	if err != nil || len(report.Damage) == 0 {
		return report, s, err
	}
	// In a damaged log only the entries in report.Runs can be trusted, so collect again.
	s = newFacts(snapshots, stable)
	_, err = l.Reader.VerifyEntries(func(e *repair.Entry) {
		if within(report.Runs, e.Index, e.Index) {
			s.note(e)
		}
	}, goes)
	return report, s, err
}

func newFacts(snapshots []stopped.SnapshotFile, stable stopped.StableFile) *facts {
	return &facts{
		cursors: map[string]uint64{}, backs: map[string]uint64{}, next: map[partitionName]int64{}, snapshots: snapshots, stable: &stable,
		posted: map[string]bool{}, backfills: map[string]backfillEntry{},
	}
}

// note records the facts of one entry.
func (s *facts) note(e *repair.Entry) {
	s.terms.add(e.Index, e.Term)
	s.stable.Note(raftLog(e))
	if e.Type != raft.LogCommand {
		return
	}
	entry, err := state.Decode(e.Data)
	if err != nil {
		return
	}
	switch entry := entry.(type) {
	case state.Cut:
		s.used(entry.Seq, e.Index)
	case state.ForcedCut:
		s.used(entry.Seq, e.Index)
	case state.Void:
		s.used(entry.Seq, e.Index)
	case state.Skip:
		s.used(entry.Seq, e.Index)
	case state.Done:
		if !s.backfills[entry.Sink].Detached { // a chunk is not the log's batch
			s.cursors[entry.Sink] = max(s.cursors[entry.Sink], entry.Seq+1)
		}
	case state.Backfill:
		s.backfills[entry.Sink] = backfillEntry{entry, e.Index}
	case state.SinkRemove:
		delete(s.cursors, entry.Name)
		delete(s.backfills, entry.Name)
	case state.SinkBack:
		if entry.Cursor >= s.cursors[entry.Name] { // otherwise the state machine refused it
			s.cursors[entry.Name], s.backs[entry.Name] = entry.To, e.Index
		}
	default:
		s.move(e.Index, entry)
	}
}

// move records an entry that moves partitions.
func (s *facts) move(index uint64, entry any) {
	switch entry := entry.(type) {
	case state.Advance:
		name := partitionName{entry.Topic, entry.Partition}
		s.next[name] = max(s.next[name], entry.Base, entry.Next)
		if entry.Next < entry.Base {
			s.back(index, name, entry.Next)
		}
	case state.Rewind:
		s.back(index, partitionName{entry.Topic, entry.Partition}, entry.Next)
	case state.TopicChange:
		for name := range s.next {
			if name.topic == entry.Topic {
				s.back(index, name, 0)
			}
		}
	case record.Summary:
		for _, sp := range entry.Spans {
			name := partitionName{sp.Topic, sp.Partition}
			s.next[name] = max(s.next[name], sp.Last+1)
			s.posted[sp.Topic] = entry.Posted != nil
		}
	}
}

// back records that an entry moves a partition back.
func (s *facts) back(index uint64, name partitionName, next int64) {
	s.left = append(s.left, leftOffset{name, s.next[name], index})
	s.next[name] = next
}

// used records that an entry uses the batch numbers up to seq.
func (s *facts) used(seq, index uint64) {
	if seq >= s.cut {
		s.cut, s.cutIndex = seq, index
	}
}

// termRuns has one element for each change of term.
type termRuns []termRun

type termRun struct{ first, term uint64 }

func (t *termRuns) add(index, term uint64) {
	if n := len(*t); n == 0 || (*t)[n-1].term != term {
		*t = append(*t, termRun{index, term})
	}
}

// at returns the term of the last whole entry at or before index, or 0.
func (t termRuns) at(index uint64) uint64 {
	i, found := slices.BinarySearchFunc(t, index, func(r termRun, n uint64) int {
		return cmp.Compare(r.first, n)
	})
	if found {
		return t[i].term
	}
	if i == 0 {
		return 0
	}
	return t[i-1].term
}
