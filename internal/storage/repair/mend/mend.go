package mend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/storage/logfile"
	"forebay/internal/storage/repair"
)

// Config says which log to mend, and who can help.
type Config struct {
	// Dir is the directory of the log, which must be closed. Lane is its lane.
	Dir  string
	Lane uint32
	Hub  Hub
	// Peers are the other nodes of the lane, in the order in which they are asked.
	Peers []string
	// SnapshotIndex, SnapshotTerm and SnapshotTaken are those of wal.Config.
	SnapshotIndex, SnapshotTerm uint64
	SnapshotTaken               bool
	// Damage is the error that was found: a *logfile.CorruptError, a *RotError or a
	// *DifferentError. It says where to look. With nil or any other error the whole log is read.
	Damage error
	// Patience is how long to keep trying while a node that may help is away. Default 0.
	Patience time.Duration
	// LockWait is how long to wait for the lock of the log. Default logfile.DefaultLockWait.
	LockWait time.Duration
	// Logger gets a line at the beginning and at the end. Default slog.Default().
	Logger *slog.Logger
}

// Report is the result of Mend.
type Report struct {
	// Entries counts the entries from other nodes. Segments names the segments that were replaced.
	Entries  uint64
	Segments []uint64
	// From counts those entries by node.
	From map[string]uint64
	// Cut is the first entry of an uncommitted end that was removed, or 0.
	Cut uint64
	// Begins is the log's new first entry, or 0. It is set if the beginning was damaged and the
	// leader has released it.
	Begins uint64
	// Quarantine is the directory that keeps the replaced files, relative to Dir. It is "" if
	// nothing was wrong.
	Quarantine string
	Took       time.Duration
}

// Error says why a log could not be repaired. Nothing was changed.
type Error struct {
	Lane uint32
	// Rebuild says that another node leads the lane and can send this node a new copy. It is false
	// if this node's own disk or directory is the problem, because a new copy would fail, too.
	Rebuild bool
	// Lacking lists the entries that no node has, if that is the reason.
	Lacking []repair.Run
	// Peers says why each node that was asked did not help.
	Peers []PeerError
	// Err is any other reason.
	Err error
}

// PeerError says why one node did not help.
type PeerError struct {
	Node string
	// Away says that the node did not answer or has not caught up, so trying again may help.
	Away bool
	Err  error
}

// Error names the lane, the entries, and what each node said.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.Context())
	if e.Err != nil {
		fmt.Fprintf(&b, ": %v", e.Err)
	}
	for i, r := range e.Lacking {
		if i == 3 {
			fmt.Fprintf(&b, " and %d more ranges", len(e.Lacking)-i)
			break
		}
		fmt.Fprintf(&b, "%s %s", []string{": no node has", ","}[min(i, 1)], runText(r))
	}
	for _, p := range e.Peers {
		fmt.Fprintf(&b, "; %s: %v", p.Node, p.Err)
	}
	return b.String()
}

// Context implements advice.Wrapper.
func (e *Error) Context() string { return fmt.Sprintf("cannot repair the log of lane %d", e.Lane) }

// Unwrap returns the reason.
func (e *Error) Unwrap() error { return e.Err }

// Again reports whether trying again may help: there is no leader to tell the log's end, or a node
// that may have the entries is away.
func (e *Error) Again() bool {
	return errors.Is(e.Err, repair.ErrNoEnd) || slices.ContainsFunc(e.Peers, func(p PeerError) bool { return p.Away })
}

// own reports whether the problem is local to this node, so that a new copy would not help. Damage
// never counts, even if it cannot be repaired, because a new directory is free of it.
func (e *Error) own() bool {
	var differs *repair.DifferentError
	var damage *logfile.CorruptError
	return e.Err != nil && !errors.As(e.Err, &differs) && !errors.As(e.Err, &damage) &&
		!errors.Is(e.Err, repair.ErrNoEnd) && !errors.Is(e.Err, repair.ErrNotWhole) &&
		!errors.Is(e.Err, fs.ErrNotExist)
}

func runText(r repair.Run) string {
	if r.First == r.Last {
		return fmt.Sprintf("entry %d", r.First)
	}
	return fmt.Sprintf("entries %d to %d", r.First, r.Last)
}

// tryEvery is how long Mend waits before it asks again. kept is how many repairs keep their old
// files.
const (
	tryEvery = time.Second
	kept     = 4
)

// Mend repairs a damaged log with entries of other nodes. It returns an *Error, or the cause of
// ctx. After an error or a crash the log is unchanged, or the next Mend completes the swap. So
// Mend must also be called when wal.Open returns ErrUnfinished.
//
// While no other node leads the lane, Mend ignores Patience and tries until ctx ends. Nobody could
// send a new copy then, and this copy may be the only one that has an entry.
func Mend(ctx context.Context, cfg Config) (Report, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	cfg.LockWait = cmp.Or(cfg.LockWait, logfile.DefaultLockWait)
	cfg.Peers = trusted(cfg.Peers, cfg.Damage)
	began, said := time.Now(), ""
	held, err := repair.Hold(cfg.Dir, cfg.LockWait)
	if err != nil {
		return Report{}, &Error{Lane: cfg.Lane, Err: err}
	}
	defer func() { _ = held.Close() }() // it only releases the lock
	cfg.Logger.Info("repairing the log from other nodes", "lane", cfg.Lane, "dir", cfg.Dir, "peers", cfg.Peers)
	for {
		rep, failed := try(ctx, cfg, held)
		if ctx.Err() != nil {
			return Report{}, context.Cause(ctx)
		}
		if failed == nil {
			rep.Took = time.Since(began)
			cfg.Logger.Info("log repaired", "lane", cfg.Lane, "dir", cfg.Dir, "entries", rep.Entries,
				"segments", len(rep.Segments),
				"from", rep.From, "cut", rep.Cut, "quarantine", rep.Quarantine, "took", rep.Took)
			prune(cfg)
			return rep, nil
		}
		if failed.own() || len(cfg.Peers) == 0 {
			return Report{}, failed
		}
		_, failed.Rebuild = leader(ctx, cfg.Hub, cfg.Lane, cfg.Peers)
		if failed.Rebuild && (!failed.Again() || time.Since(began)+tryEvery > cfg.Patience) {
			return Report{}, failed
		}
		if text := failed.Error(); text != said {
			cfg.Logger.Warn("cannot repair the log yet; retrying", "lane", cfg.Lane, "led",
				failed.Rebuild, "error", text)
			said = text
		}
		_ = retry.Sleep(ctx, tryEvery) // the next turn checks ctx
	}
}

// try makes one attempt with all peers.
func try(ctx context.Context, cfg Config, held *repair.Held) (Report, *Error) {
	f := &fetcher{cfg: cfg, failed: map[string]PeerError{}}
	damage, distrust := places(cfg.Damage)
	done, err := held.Mend(ctx, repair.Mending{
		SnapshotIndex: cfg.SnapshotIndex, SnapshotTerm: cfg.SnapshotTerm, SnapshotTaken: cfg.SnapshotTaken,
		Damage: damage, Distrust: distrust,
		Sources: len(cfg.Peers), Fetch: f.fetch, Leader: f.leader, At: time.Now(),
	})
	if err != nil {
		return Report{}, &Error{Lane: cfg.Lane, Err: err, Peers: f.failures()}
	}
	if len(done.Lacking) > 0 {
		f.explain(ctx, done.Lacking)
		return Report{}, &Error{Lane: cfg.Lane, Lacking: done.Lacking, Peers: f.failures()}
	}
	rep := Report{
		Entries: done.Entries, Segments: done.Segments, From: map[string]uint64{},
		Cut: done.Cut, Begins: done.Begins, Quarantine: done.Quarantine,
	}
	for n, entries := range done.Given {
		if entries > 0 {
			rep.From[cfg.Peers[n]] = entries
		}
	}
	return rep, nil
}

// prune removes the old files of earlier repairs.
func prune(cfg Config) {
	removed, err := keepNewest(filepath.Join(cfg.Dir, repair.QuarantineDir), kept)
	if err != nil {
		cfg.Logger.Warn("failed to remove the quarantined files of older repairs", "lane", cfg.Lane, "error", err)
	}
	for _, path := range removed {
		cfg.Logger.Info("removed the quarantined files of an older repair", "lane", cfg.Lane, "path", path)
	}
}

// trusted leaves out the peers whose entry differs from the majority's.
func trusted(peers []string, damage error) []string {
	var differs *DifferentError
	if !errors.As(damage, &differs) {
		return peers
	}
	return slices.DeleteFunc(slices.Clone(peers), func(node string) bool { return slices.Contains(differs.Nodes, node) })
}

// places returns the damaged places and the distrusted entries that an error names.
func places(err error) (damage []*logfile.CorruptError, distrust []repair.Run) {
	if rot, ok := errors.AsType[*RotError](err); ok {
		damage = append(damage, rot.Damage...)
	} else if corrupt, ok := errors.AsType[*logfile.CorruptError](err); ok {
		damage = append(damage, corrupt)
	}
	if differs, ok := errors.AsType[*DifferentError](err); ok {
		distrust = append(distrust, repair.Run{First: differs.Index, Last: differs.Index})
		damage = append(damage, &logfile.CorruptError{Index: differs.Index})
	}
	return damage, distrust
}
