package stopped

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// recoveryJump is how far the term and the batch numbers jump above those that this disk knows.
// The lost nodes may have used later terms and numbers, but not that many.
const recoveryJump = 1_000_000

// ErrNothingThere says that a directory never had the lane, so nothing can be recovered from it.
var ErrNothingThere = errors.New("this disk has no data for the lane")

// RecoverConfig names the lane of a stopped node that will go on alone. All fields but Has are
// required.
type RecoverConfig struct {
	// Dir is the lane's directory. Store is its open log.
	Dir   string
	Store raft.LogStore
	// NodeID, Gateway, Lane and Incarnation are the node's, as in replicate.Config.
	NodeID, Gateway string
	Lane            uint32
	Incarnation     [16]byte
	At              time.Time
	// Has maps the name of a sink to the last batch that it has. This disk may not know that, and
	// a destination refuses a log that is behind it.
	Has map[string]uint64
}

// Recovered says where a lane goes on.
type Recovered struct {
	// Last is the last entry that this disk knew. All entries up to it count as committed.
	Last uint64
	// Term is higher than any term that the lost nodes can have had.
	Term uint64
	// SkippedTo is the last of the batch numbers that are given up.
	SkippedTo uint64
}

// Recover makes this node the only voter of the lane. It also gives up a million batch numbers,
// because sinks may know them from other leaders. Entries that only other nodes had are lost.
//
// After an error or a crash the lane must not be opened until Recover has succeeded. Each call
// gives up another million.
func Recover(c RecoverConfig) (Recovered, error) {
	stable, err := c.stable()
	if err != nil {
		return Recovered{}, err
	}
	defer func() { _ = stable.Close() }()
	st, last, term, err := c.known()
	if err != nil {
		return Recovered{}, err
	}
	stored, err := stable.Term()
	if err != nil {
		return Recovered{}, err
	}
	done := Recovered{Last: last, Term: max(term, stored) + recoveryJump, SkippedTo: st.LastSeq() + recoveryJump}
	skip := state.Skip{Term: st.Term(), Seq: done.SkippedTo, At: max(st.Clock(), c.At.UnixMilli())}
	var entries []*raft.Log
	put := func(kind raft.LogType, data []byte) *raft.Log {
		l := &raft.Log{Index: last + 1 + uint64(len(entries)), Term: done.Term, Type: kind, Data: data}
		entries = append(entries, l)
		return l
	}
	add := func(e any) error {
		l := put(raft.LogCommand, state.Encode(e))
		return st.Apply(l.Index, l.Data).Err
	}
	// The lost nodes may have given out posted offsets, even of topics that this disk does not
	// know.
	if floor, ok := st.RaisePostedFloor(c.At, 0); ok {
		if err := add(floor); err != nil {
			return Recovered{}, fmt.Errorf("advancing the offsets of records received over HTTP: %w", err)
		}
	}
	if err := add(skip); err != nil {
		return Recovered{}, fmt.Errorf("skipping batch numbers: %w", err)
	}
	for _, sink := range slices.Sorted(maps.Keys(c.Has)) {
		for _, e := range st.DonesTo(sink, c.Has[sink], skip.At) {
			if err := add(e); err != nil {
				return Recovered{}, fmt.Errorf("recording the batches that sink %s has received: %w", sink, err)
			}
		}
	}
	// The configuration comes last, because a crash may keep only the first entries. A log that
	// has it has all of them.
	put(raft.LogConfiguration, raft.EncodeConfiguration(peer.ConfigurationOf([]peer.Identity{{Node: c.NodeID, Incarnation: c.Incarnation}})))
	// A term is stored before any entry of that term.
	if err := stable.SetTerm(done.Term); err != nil {
		return Recovered{}, err
	}
	if err := c.Store.StoreLogs(entries); err != nil {
		return Recovered{}, fmt.Errorf("writing the new Raft configuration: %w", err)
	}
	return done, nil
}

// stable opens the file of term and vote, and replaces it if it is damaged. That is safe, because
// Recover sets a term above any that the old file can have held.
func (c *RecoverConfig) stable() (*lanefile.Stable, error) {
	own := lanefile.Owner{Node: c.NodeID, Gateway: c.Gateway, Lane: c.Lane}
	s, err := lanefile.OpenStable(c.Dir, own)
	var bad *lanefile.StableError
	if !errors.As(err, &bad) {
		return s, err
	}
	if _, err := setAside(c.Dir, c.At); err != nil {
		return nil, fmt.Errorf("saving the old %s: %w", bad.Path, err)
	}
	if err := lanefile.MakeStable(c.Dir, own, 0); err != nil {
		return nil, err
	}
	return lanefile.OpenStable(c.Dir, own)
}

// known returns the state at the end of this disk's log, and the last entry's index and term.
func (c *RecoverConfig) known() (st *state.State, last, term uint64, err error) {
	first, err1 := c.Store.FirstIndex()
	last, err2 := c.Store.LastIndex()
	newest, err3 := lanefile.NewestSnapshot(c.Dir)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, 0, 0, err
	}
	term = newest.Term
	if last > newest.Index {
		var l raft.Log
		if err := c.Store.GetLog(last, &l); err != nil {
			return nil, 0, 0, fmt.Errorf("reading the log's last entry: %w", err)
		}
		term = l.Term
	}
	last = max(last, newest.Index)
	if last == 0 {
		return nil, 0, 0, ErrNothingThere
	}
	if st, err = Rebuild(c.Dir, first, last, c.entries(last)); err != nil {
		return nil, 0, 0, fmt.Errorf("reading the log: %w", err)
	}
	if _, formed := st.Identity(); !formed {
		return nil, 0, 0, ErrNothingThere
	}
	return st, last, term, nil
}

func (c *RecoverConfig) entries(last uint64) Entries {
	return func(from uint64) iter.Seq2[*raft.Log, error] {
		return func(yield func(*raft.Log, error) bool) {
			for index := from; index <= last; index++ {
				l := new(raft.Log)
				err := c.Store.GetLog(index, l)
				if !yield(l, err) || err != nil {
					return
				}
			}
		}
	}
}
