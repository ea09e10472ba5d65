package validate

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
	"forebay/sinks"
	"forebay/wal"
)

// PlacesTimeout bounds the check of all destinations together.
const PlacesTimeout = 10 * time.Second

// Places finds what would keep a node from starting, and what the configuration alone cannot
// show. It compares the configuration with the data directory, and each sink with the log.
//
// Places changes nothing, and may run while the node runs. It skips whatever it cannot read.
func Places(ctx context.Context, f *config.File) error { return places(ctx, f, false) }

// places takes [destinations.Review.AsksServers].
func places(ctx context.Context, f *config.File, asksServers bool) error {
	ctx, cancel := context.WithTimeout(ctx, PlacesTimeout)
	defer cancel()
	review := destinations.Review{File: &f.Config, AsksServers: asksServers}
	var refused error
	var stubborn sinks.Stubborn // a disk that hangs must not block the command
	if err := stubborn.Do(ctx, func() error {
		wasStopped := datadir.Holder(f.Node.DataDir) == ""
		review.Stopped = func() bool { return wasStopped && datadir.Holder(f.Node.DataDir) == "" }
		if review.Unused, refused = checkDataDir(&f.Config); refused == nil {
			review.Lanes = statesIn(f.Node.DataDir)
		}
		return nil
	}); err != nil {
		return nil
	}
	return f.Check(nil, func(report config.Report) {
		if refused != nil { // its log says nothing about the sinks of this configuration
			report("node.dataDir", "%v", datadir.WithRepair(refused, f.Flag()))
			return
		}
		for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
			sink, err := sinkbuild.Quiet(f, name)
			if err != nil {
				continue // Load has reported it
			}
			if err := review.Topics(ctx, name); err != nil {
				report("sinks."+name+".topics", "%v", err)
			}
			if err := review.Destination(ctx, name, sink); err != nil {
				report(destinationKey(name, f.Sinks[name]), "%v", err)
			}
		}
	})
}

// checkDataDir compares the configuration with the data directory. See [datadir.Check].
func checkDataDir(c *config.Config) (unused bool, refused error) {
	want := datadir.Configured{Node: c.Node.ID, Gateway: c.Node.Gateway}
	if c.Cluster != nil {
		want.Cluster, want.Lanes = true, uint32(c.Cluster.Lanes)
	}
	return datadir.Check(c.Node.DataDir, want)
}

// statesIn returns the states of the formed lanes in a data directory. It skips those that it
// cannot read.
func statesIn(dataDir string) []*state.State {
	var all []*state.State
	dirs, _ := filepath.Glob(filepath.Join(datadir.LanesPath(dataDir), "*"))
	for _, dir := range dirs {
		if st, err := stateIn(dir); err == nil {
			if _, formed := st.Identity(); formed {
				all = append(all, st)
			}
		}
	}
	return all
}

// positionsOf returns the next offsets that some lanes have.
func positionsOf(lanes []*state.State) (all []state.PartitionPosition) {
	for _, st := range lanes {
		all = append(all, st.Positions()...)
	}
	return all
}

// stateIn returns a lane's state at the end of its log.
func stateIn(dir string) (*state.State, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	log, err := wal.Inspect(dir)
	if err != nil {
		return nil, err
	}
	entries := func(from uint64) iter.Seq2[*raft.Log, error] {
		return func(yield func(*raft.Log, error) bool) {
			for e, err := range log.Entries(from) {
				if !yield(&raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data}, err) || err != nil {
					return
				}
			}
		}
	}
	st, err := stopped.Rebuild(dir, log.First(), math.MaxUint64, entries)
	if _, ok := errors.AsType[*wal.Torn](err); ok { // a torn tail was never acknowledged
		err = nil
	}
	return st, err
}
