package stopped

import (
	"errors"
	"iter"
	"math"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
	"forebay/replicate/peer"
)

// Ownership names the owner and the voters of a lane, as its directory records them.
type Ownership struct {
	// Node is the node whose term and vote lie here, or "" if they cannot be read.
	Node string
	// Gateway and Lanes come from the log. They are zero if the lane was never led.
	Gateway string
	Lanes   uint32
	// Members are those of the newest configuration in log and snapshots.
	Members []peer.Server
}

// Alone reports whether node is the lane's only voter, and returns that voter's identity.
func (o *Ownership) Alone(node string) (who peer.Identity, alone bool) {
	voters := 0
	for _, m := range o.Members {
		if m.Voter {
			voters++
			who = m.Identity
		}
	}
	return who, voters == 1 && who.Node == node
}

// OwnershipOf reads a lane's directory without running the lane, and changes nothing. first and
// entries are as for Rebuild. entries must end without an error at the end of the log.
func OwnershipOf(dir string, first uint64, entries Entries) (o Ownership, err error) {
	files, err := SnapshotFiles(dir)
	if err != nil {
		return o, err
	}
	for _, f := range files {
		if f.Err == nil {
			o.Members = peer.ServersOf(f.configuration)
			break // the newest, which Rebuild starts from
		}
	}
	st, err := Rebuild(dir, first, math.MaxUint64, func(from uint64) iter.Seq2[*raft.Log, error] {
		return func(yield func(*raft.Log, error) bool) {
			for e, err := range entries(from) {
				if err == nil && e.Type == raft.LogConfiguration && len(e.Data) > 0 {
					o.Members = peer.ServersOf(raft.DecodeConfiguration(e.Data))
				}
				if !yield(e, err) {
					return
				}
			}
		}
	})
	if err != nil {
		return o, err
	}
	if id, formed := st.Identity(); formed {
		o.Gateway, o.Lanes = id.Gateway, id.Lanes
	}
	found, err := lanefile.CheckStable(filepath.Join(dir, lanefile.StableName), 10*time.Millisecond)
	if errors.Is(err, lanefile.ErrInUse) {
		return o, err
	}
	o.Node = found.Node() // empty if the file is damaged; Check reports that
	return o, nil
}
