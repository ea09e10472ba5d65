package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/config"
	"forebay/internal/destinations"
	"forebay/replicate"
	"forebay/replicate/state"
	"forebay/sinks"
	"forebay/wal"
)

// placesTimeout bounds the check of all destinations together.
const placesTimeout = 10 * time.Second

// CheckPlaces finds what would keep a node from starting, and what the configuration alone cannot
// show. It compares the configuration with the data directory, and each sink with the log.
//
// CheckPlaces changes nothing, and may run while the node runs. It skips whatever it cannot read.
func CheckPlaces(ctx context.Context, f *config.File) error {
	ctx, cancel := context.WithTimeout(ctx, placesTimeout)
	defer cancel()
	review := destinations.Review{File: &f.Config}
	var refused error
	var stubborn sinks.Stubborn // a disk that hangs must not block the command
	if err := stubborn.Do(ctx, func() error {
		stopped := dataDirHolder(f.Node.DataDir) == ""
		review.Stopped = func() bool { return stopped && dataDirHolder(f.Node.DataDir) == "" }
		if review.Unused, refused = checkDataDir(&f.Config); refused == nil {
			review.Lanes = statesIn(f.Node.DataDir)
		}
		return nil
	}); err != nil {
		return nil
	}
	return f.Check(nil, func(report config.Report) {
		if refused != nil { // its log says nothing about the sinks of this configuration
			report("node.dataDir", "%v", WithRepair(refused, f))
			return
		}
		for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
			sink, err := quietSink(f, name)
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

// checkDataDir returns the error with which a start would refuse the data directory. unused is
// true if the directory certainly has never had a log.
func checkDataDir(c *config.Config) (unused bool, refused error) {
	d := dataDir{path: c.Node.DataDir}
	// A first start writes node.json before any lane, so the lanes are listed first here.
	lanes, err := lanesIn(d.path)
	if err != nil {
		return false, nil
	}
	id, err := wholeIdentity(d.path, identityName)
	switch {
	case errors.Is(err, fs.ErrNotExist) && len(lanes) > 0:
		return false, d.errNoIdentity()
	case errors.Is(err, fs.ErrNotExist):
		return true, nil
	case errors.Is(err, ErrForeignData):
		return false, err
	case err != nil:
		return false, nil
	}
	if err := cmp.Or(id.belongs(d.path, c.Node.ID, c.Node.Gateway), checkMembership(c, &id)); err != nil {
		return false, err
	}
	for _, k := range id.Lanes {
		// A node of a cluster gets a lost lane from the others.
		if held, err := os.ReadDir(d.lanePath(k)); c.Cluster == nil && len(held) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist)) {
			return false, d.errGone(k)
		}
	}
	return len(lanes) == 0 && len(id.Lanes) == 0, nil
}

// checkMembership compares the table [cluster] with node.json. Its messages are shorter than those
// of a start.
func checkMembership(c *config.Config, id *identity) error {
	switch {
	case id.Recovering:
		return errRecoverAgain
	case c.Cluster == nil && id.member():
		return fmt.Errorf("%w: it belongs to a node of a cluster, and the configuration has no [cluster]: give it that of the other nodes", ErrForeignData)
	case c.Cluster != nil:
		return id.checkLanes(uint32(c.Cluster.Lanes))
	}
	return nil
}

// statesIn returns the states of the formed lanes in a data directory. It skips those that it
// cannot read.
func statesIn(dataDir string) []*state.State {
	var all []*state.State
	dirs, _ := filepath.Glob(filepath.Join(dataDir, "lanes", "*"))
	for _, dir := range dirs {
		if st, err := stateIn(dir); err == nil {
			if _, formed := st.Identity(); formed {
				all = append(all, st)
			}
		}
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
	st, err := replicate.Rebuild(dir, log.First(), math.MaxUint64, entries)
	var torn *wal.Torn
	if errors.As(err, &torn) { // a torn tail was never acknowledged
		err = nil
	}
	return st, err
}
