package waltool

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
)

// Recover is one run of `forebay operator recover`: it makes a cluster of one stopped node.
type Recover struct {
	Console
	// Config is the node's configuration.
	Config *config.File
	// Has is what the operator says that the sinks have, by lane.
	Has map[uint32]SinkHas
	// OpenLog opens the log, to append the entries of the recovery.
	OpenLog LogOpener
	// Render returns the text of a Recovery, which is printed and written to a file.
	Render func(*Recovery) ([]byte, error)
}

// Run makes this node the only voter of every lane, once the operator has approved the cost.
// After an error or a crash the node does not start until Run has succeeded.
func (r *Recover) Run(ctx context.Context) (err error) {
	own := &r.Config.Node
	defer func() { err = errors.Join(err, datadir.GiveBack(own.DataDir)) }()
	held, err := datadir.OpenStopped(ctx, own.DataDir, own.ID, own.Gateway)
	if err != nil {
		return datadir.WithRepair(err, r.Config.Flag())
	}
	defer held.Close()
	now := time.Now()
	loss, err := recoveryLoss(held, own, now, r.Has)
	if err != nil {
		return err
	}
	text, err := r.Render(loss)
	if err != nil {
		return err
	}
	file := filepath.Join(own.DataDir, "recover-"+repair.Stamp(now)+".txt")
	if err := r.approve(file, text, own.Gateway); err != nil {
		return err
	}
	if err := held.SetRecovering(true); err != nil {
		return fmt.Errorf("%w; no lane was changed", err)
	}
	for _, lane := range held.Lanes() {
		done, err := r.recoverLane(held, own, lane, r.Has[lane], now)
		if err != nil {
			return fmt.Errorf("recovering lane %d: %w (fix the cause, and then run the same command again to recover all lanes)",
				lane, inLane(err, lane))
		}
		fmt.Fprintf(r.Err, "lane %d resumes after entry %d, with batch %d-%d\n",
			lane, done.Last, lane, done.SkippedTo+1)
	}
	if err := held.SetRecovering(false); err != nil {
		return fmt.Errorf("%w (fix the cause, and then run the same command again)", err)
	}
	return nil
}

// Recovery is what one disk knows of a cluster's log. Everything beyond it is lost if the cluster
// goes on from that disk. `operator recover` prints it and writes it to a file.
type Recovery struct {
	Node    string         `json:"node"`
	Gateway string         `json:"gateway"`
	At      time.Time      `json:"at"`
	Lanes   []RecoveryLane `json:"lanes"`
}

// RecoveryLane is one lane as this disk knows it.
type RecoveryLane struct {
	Lane uint32 `json:"lane"`
	// Last is the last entry, and Term is the last leader's term.
	Last uint64 `json:"last"`
	Term uint64 `json:"term"`
	// KnownUntil is the time of the newest entry that has one.
	KnownUntil  time.Time  `json:"knownUntil"`
	LastBatch   string     `json:"lastBatch"`
	OpenRecords int64      `json:"openRecords"`
	Sinks       []SinkLine `json:"sinks"`

	// Behind says that a sink may have batches up to LastBatch without this disk knowing it.
	Behind bool `json:"-"`
}

// recoveryLoss reads what the disk knows. It accepts the operator's word for what the sinks have.
func recoveryLoss(held *datadir.Dir, own *config.Node, at time.Time, has map[uint32]SinkHas) (*Recovery, error) {
	r := &Recovery{Node: own.ID, Gateway: own.Gateway, At: at.UTC(), Lanes: []RecoveryLane{}}
	if lacks := held.Lacks(); len(lacks) > 0 {
		return nil, lacksLane(lacks[0])
	}
	for k := range has {
		if !slices.Contains(held.Lanes(), k) {
			return nil, UsageError{fmt.Errorf("--sink-has: lane %d does not exist", k)}
		}
	}
	for _, k := range held.Lanes() {
		lane, err := OpenLane(held.LanePath(k))
		if err != nil {
			return nil, inLane(err, k)
		}
		st, err := lane.State()
		if err != nil {
			return nil, fmt.Errorf("lane %d: the log on this disk cannot be read completely: %w. "+
				"Use another node's disk, or assess the damage with `forebay wal verify --lane %d` and repair it first", k, inLane(withoutAdvice(err), k), k)
		}
		if _, formed := st.Identity(); !formed {
			return nil, lacksLane(k)
		}
		if err := has[k].knownTo(st); err != nil {
			return nil, err
		}
		l := RecoveryLane{
			Lane: k, Last: st.AppliedIndex(), Term: st.Term(), KnownUntil: time.UnixMilli(st.Clock()).UTC(),
			LastBatch: record.BatchID{Lane: k, Seq: st.LastSeq()}.String(), OpenRecords: st.Open().Records, Sinks: []SinkLine{},
		}
		for _, s := range st.Sinks() {
			next := s.Cursor
			if last := has[k][s.Name]; last >= next && !s.Detached {
				next = st.After(last)
			}
			l.Behind = l.Behind || (next <= st.LastSeq() && !s.Detached)
			l.Sinks = append(l.Sinks, SinkLine{s.Name, record.BatchID{Lane: k, Seq: next}.String(), s.Detached})
		}
		r.Lanes = append(r.Lanes, l)
	}
	return r, nil
}

// lacksLane refuses a disk that lacks a lane. A new lane would reuse batch numbers that the sinks
// know from the old one.
func lacksLane(k uint32) error {
	return fmt.Errorf("this disk has no data for lane %d, because that log was moved aside or was never replicated to this node. Nothing was changed; use another node's disk", k)
}

// recoverLane makes this node the only voter of a lane.
func (r *Recover) recoverLane(held *datadir.Dir, own *config.Node, lane uint32, has SinkHas, at time.Time) (done stopped.Recovered, err error) {
	dir := held.LanePath(lane)
	log, err := r.OpenLog(dir, lockWait)
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	return stopped.Recover(stopped.RecoverConfig{
		Dir: dir, Store: log, NodeID: own.ID, Gateway: own.Gateway, Lane: lane, Incarnation: held.Incarnation(), At: at, Has: has,
	})
}
