package stopped

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
)

// StableFile examines the stable.db of a lane that is not running. Pass the lane's entries to Note
// and its snapshots to NoteSnapshot. Check then judges the file as a start would. Only Renew
// writes anything.
type StableFile struct {
	// Dir is the lane's directory.
	Dir string
	// Node, Gateway and Lane name the expected owner. The owner is not checked if Node is empty.
	Node, Gateway string
	Lane          uint32
	// Member is set if the node belongs to a cluster. Its log may then be empty, because it waits
	// for a leader.
	Member bool
	// OthersLost is set if the operator has declared all other voters lost.
	OthersLost bool

	newest lanefile.LogEnd
	conf   []voterSet
}

// voterSet lists the voters from the entry at on.
type voterSet struct {
	at     uint64
	voters []string
}

// Note records an entry of the log.
func (f *StableFile) Note(e *raft.Log) {
	f.newest.Observe(e.Index, e.Term)
	if e.Type == raft.LogConfiguration && len(e.Data) > 0 {
		f.addConfiguration(e.Index, raft.DecodeConfiguration(e.Data))
	}
}

// NoteSnapshot records a snapshot of the lane.
func (f *StableFile) NoteSnapshot(s *SnapshotFile) {
	if s.Err == nil {
		f.newest.Observe(s.Index, s.Term)
		f.addConfiguration(s.configuredAt, s.configuration)
	}
}

func (f *StableFile) addConfiguration(at uint64, conf raft.Configuration) {
	f.conf = append(f.conf, voterSet{at, votersOf(conf)})
}

// Voters lists the voters of the newest configuration in the log and the snapshots. It leaves out
// those that OthersLost declares lost.
func (f *StableFile) Voters() []string {
	voters := f.VotersAt(math.MaxUint64)
	if f.OthersLost && slices.Contains(voters, f.Node) {
		return []string{f.Node}
	}
	return voters
}

// VotersAt lists the voters as they would be if the log ended at entry last.
func (f *StableFile) VotersAt(last uint64) []string { return f.voterSetAt(last).voters }

// MayHideVoters reports whether the unreadable entry at index lost could be a newer configuration
// with other voters. That is possible only in a cluster.
func (f *StableFile) MayHideVoters(lost uint64) bool {
	return f.Member && !f.OthersLost && lost > f.voterSetAt(math.MaxUint64).at
}

func (f *StableFile) voterSetAt(last uint64) (newest voterSet) {
	for _, c := range f.conf {
		if c.at >= newest.at && c.at <= last {
			newest = c
		}
	}
	return newest
}

func votersOf(conf raft.Configuration) []string {
	var voters []string
	for _, s := range conf.Servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, string(s.ID))
		}
	}
	return voters
}

func (f *StableFile) path() string { return filepath.Join(f.Dir, lanefile.StableName) }

// Check judges the file as a start does. Its errors are:
//
//   - *lanefile.StableError if the file is damaged, missing or older than the log.
//   - lanefile.ErrForeign if the file has another owner.
//   - lanefile.ErrLogLost if the file shows that the empty log once had entries.
//   - lanefile.ErrInUse if a node runs on the directory. Only that node can read the file.
func (f *StableFile) Check() error {
	found, err := lanefile.CheckStable(f.path(), 10*time.Millisecond)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return f.newest.CheckMissingFile(f.path())
	case err != nil:
		return err
	}
	if f.Node != "" {
		if err := found.CheckOwner(f.owner()); err != nil {
			return fmt.Errorf("%s: %w", f.path(), err)
		}
	}
	if f.newest.Index == 0 && !f.Member {
		return lanefile.CheckEmptyLog(f.Dir, found.Term)
	}
	return f.newest.CheckStoredTerm(f.path(), found.Term)
}

func (f *StableFile) owner() lanefile.Owner {
	return lanefile.Owner{Node: f.Node, Gateway: f.Gateway, Lane: f.Lane}
}
