package waltool

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/lanefile"
	"forebay/internal/storage/logfile"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
)

// Verification is the result of Verify. `wal verify -o json` prints it.
type Verification struct {
	Dir      string  `json:"dir"`
	First    uint64  `json:"first"`
	Last     uint64  `json:"last"`
	Entries  uint64  `json:"entries"`
	Bytes    int64   `json:"bytes"`
	Segments int     `json:"segments"`
	Seconds  float64 `json:"seconds"`
	// Snapshots counts the whole snapshots, and Batches the batches that agree with the state.
	Snapshots int      `json:"snapshots"`
	Batches   int      `json:"batches"`
	Torn      string   `json:"torn,omitempty"`
	Damage    []string `json:"damage"`
	// Unread says what could not be checked, and why.
	Unread []string `json:"unread,omitempty"`
	// Next lists what the operator can do about the damage.
	Next []string `json:"next,omitempty"`

	report *repair.Report
	vote   *vote
}

// Meter shows the progress of Verify.
type Meter interface {
	// Show is called after each segment, with the bytes that were read and those of all segments.
	Show(done, total int64)
	// End is called once, when the reading has ended.
	End()
}

// Verify checks a lane's log, snapshots, term and vote, and compares its batches with the state.
func Verify(ctx context.Context, at Target, m Meter) (*Verification, error) {
	dir, begun := at.Dir, time.Now()
	// List the snapshots first. The log of a running node then reaches at least as far as they do.
	snapshots, err := stopped.SnapshotFiles(dir)
	if err != nil {
		return nil, err
	}
	lane, err := OpenLane(dir)
	if err != nil {
		return nil, err
	}
	v := &Verification{Dir: dir, Damage: []string{}}
	blocks := blockNotes{}
	stable, ownerErr := at.stable()
	v.report, err = lane.Reader.VerifyEntries(func(e *repair.Entry) {
		stable.Note(raftLog(e))
		blocks.note(e)
	}, func(p repair.Progress) error {
		m.Show(p.Bytes, p.Total)
		return ctx.Err()
	})
	m.End()
	if err != nil {
		return nil, err
	}
	r := v.report
	v.First, v.Last, v.Entries, v.Bytes, v.Segments = r.First, r.Last, r.Entries, r.Bytes, r.Segments
	for _, damage := range r.Damage {
		v.Damage = append(v.Damage, damage.Describe())
	}
	if r.Torn != nil {
		v.Torn = r.Torn.Error()
	}
	v.snapshots(snapshots, &stable)
	v.vote = judgeVote(&stable, ownerErr)
	v.batches(lane, blocks)
	inLog := len(v.Damage) > 0
	v.stable(ownerErr, at.Flags)
	if v.running() {
		v.Torn = "" // the node is writing this frame; its start cut any torn tail
	}
	v.next(at.Flags, inLog)
	if own, _ := datadir.OwnerOf(at.dataDir()); own.Recovering {
		v.Damage = append(v.Damage, datadir.ErrRecovering.Error())
		v.Next = append(v.Next, "forebay operator recover "+at.ConfigFlag+"    completes the interrupted recovery; pass the same --sink-has flags as before, if any")
	}
	v.Seconds = time.Since(begun).Seconds()
	return v, nil
}

func (v *Verification) snapshots(files []stopped.SnapshotFile, stable *stopped.StableFile) {
	for _, s := range files {
		stable.NoteSnapshot(&s)
		if s.Err != nil {
			v.Damage = append(v.Damage, s.Err.Error())
			continue
		}
		v.Snapshots++
	}
	if len(files) > 0 && files[0].Err == nil && files[0].TakenHere && files[0].Index > v.Last {
		v.Damage = append(v.Damage, fmt.Sprintf("the log ends at entry %d, but snapshot %s was taken on this node when the log contained entry %d",
			v.Last, files[0].Name, files[0].Index))
	}
}

func (v *Verification) stable(ownerErr error, flags string) {
	var damaged *datadir.IdentityError
	switch {
	case errors.Is(ownerErr, fs.ErrNotExist) || errors.As(ownerErr, &damaged):
		v.Unread = append(v.Unread, fmt.Sprintf("the owner of this directory: %v; no node can start on it until `forebay wal repair %s` has recreated node.json", ownerErr, flags))
	case ownerErr != nil:
		v.Unread = append(v.Unread, "the owner of this directory: "+ownerErr.Error())
	}
	switch {
	case v.vote.bad != "":
		v.Damage = append(v.Damage, v.vote.bad)
	case v.running():
		v.Unread = append(v.Unread, "the Raft term and vote: a node is running on this directory")
	case v.vote.unread != nil:
		v.Unread = append(v.Unread, "the Raft term and vote: "+v.vote.unread.Error())
	}
}

func (v *Verification) running() bool { return errors.Is(v.vote.unread, lanefile.ErrInUse) }

// next lists the commands that help. inLog says that there is damage apart from term and vote.
func (v *Verification) next(flags string, inLog bool) {
	if inLog {
		v.Next = append(v.Next,
			"forebay wal import "+flags+" FILE    restores the damaged entries from an export of a copy or backup of this log",
			"forebay wal repair "+flags+"    shows the other options")
	}
	switch {
	case v.vote.bad == "":
	case v.vote.term == 0:
		v.Next = append(v.Next, v.vote.advice)
	default:
		v.Next = append(v.Next, "forebay wal repair "+flags+"    recreates the Raft term and vote, because this node is the only voter of the log")
	}
}

// batches compares the kept batches with the state, and reports those that are damaged.
func (v *Verification) batches(lane *Lane, blocks blockNotes) {
	entries := lane.entries
	if len(v.report.Damage) > 0 {
		entries = wholeEntries(lane.Reader, v.report.Runs)
	}
	st, err := stopped.Rebuild(lane.Dir, lane.first(), v.Last, entries)
	var torn *logfile.Torn
	switch {
	case err == nil || errors.As(err, &torn):
	// A running node may have removed the snapshots since they were listed, so this is damage only
	// on a stopped node.
	case errors.Is(err, stopped.ErrNoBase) && len(v.report.Damage) == 0 && !v.running():
		v.Damage = append(v.Damage, fmt.Sprintf("%s/snapshots: %v. Restore the snapshots from a copy. Alternatively, %s", v.Dir, err, lanefile.RestoreAdvice))
		return
	default:
		v.Unread = append(v.Unread, "the lane's state, and therefore its batches: "+err.Error())
		return
	}
	for seq := st.FirstSeq(); seq <= st.LastSeq(); seq = st.After(seq) {
		info, _ := st.Batch(seq)
		layout, _ := st.Layout(seq)
		if firstOf(layout) < v.First && len(v.report.Damage) == 0 {
			continue // a running node has released it, or is about to
		}
		what := blocks.compare(layout, info, v.report.Runs)
		if what == "" {
			v.Batches++
			continue
		}
		if who := needing(st, seq); who != "" {
			what += "; the batch is still needed by " + who
		} else {
			what += "; every sink has already received the batch"
			if slices.ContainsFunc(st.Sinks(), func(k record.SinkState) bool { return k.Detached }) {
				what += " or will read its records from Kafka"
			}
		}
		v.Damage = append(v.Damage, fmt.Sprintf("batch %s: %s", record.ShortBatch(info.ID), what))
	}
}

// firstOf returns the first entry that a batch needs.
func firstOf(l state.Layout) uint64 {
	first, _ := l.Bounds()
	return first
}

// needing names the sinks that still need a batch.
func needing(st *state.State, seq uint64) string {
	text := ""
	for _, k := range st.Sinks() {
		if k.Needs() > seq {
			continue
		}
		if text != "" {
			text += ", "
		}
		text += k.Name
	}
	if text == "" && len(st.Sinks()) == 0 {
		return "a sink that has not been added yet"
	}
	return text
}

// blockNotes holds the size of each block, by the entry that completes the block.
type blockNotes map[uint64]blockNote

type blockNote struct{ records, bytes int64 }

func (n blockNotes) note(e *repair.Entry) {
	if e.Type != raft.LogCommand || len(e.Data) == 0 || (e.Data[0] != record.TagBlock && e.Data[0] != record.TagPart) {
		return
	}
	sum, err := record.ParseSummary(e.Data)
	if err != nil {
		n[e.Index] = blockNote{-1, -1}
		return
	}
	if sum.Parts == 0 || sum.Part == sum.Parts-1 {
		n[e.Index] = blockNote{sum.Records, sum.Bytes}
	}
}

// compare says how the log's copy of a batch differs from the state. It returns "" if they agree.
func (n blockNotes) compare(l state.Layout, info record.BatchInfo, runs []repair.Run) string {
	for _, i := range l.Early {
		if !within(runs, i, i) {
			return fmt.Sprintf("entry %d cannot be read", i)
		}
	}
	for _, p := range l.Parcels {
		if !within(runs, p.First, p.Index) {
			return fmt.Sprintf("its dead letters or redriven records are in entries %s, some of which cannot be read", RunText(p.First, p.Index))
		}
	}
	var sum blockNote
	for i := l.FirstIndex; i <= l.LastIndex; i++ {
		if _, skip := slices.BinarySearch(l.Skip, i); skip {
			continue
		}
		if !within(runs, i, i) {
			return fmt.Sprintf("entry %d cannot be read", i)
		}
		b := n[i]
		if b.records < 0 {
			return fmt.Sprintf("entry %d no longer contains a valid block", i)
		}
		sum = blockNote{sum.records + b.records, sum.bytes + b.bytes}
	}
	if sum != (blockNote{info.Records, info.Bytes}) {
		return fmt.Sprintf("entries %s contain %d records in %d bytes, but the lane's state expects %d records in %d bytes",
			RunText(l.FirstIndex, l.LastIndex), sum.records, sum.bytes, info.Records, info.Bytes)
	}
	return ""
}

// within reports whether one of the runs holds all entries from first to last.
func within(runs []repair.Run, first, last uint64) bool {
	i, found := slices.BinarySearchFunc(runs, first, func(r repair.Run, n uint64) int {
		switch {
		case r.Last < n:
			return -1
		case r.First > n:
			return 1
		}
		return 0
	})
	return found && last <= runs[i].Last
}
