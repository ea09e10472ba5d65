package waltool

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/lanefile"
	"forebay/internal/storage/repair/stopped"
)

// vote is the result of checking Raft's term and vote.
type vote struct {
	stable *stopped.StableFile
	bad    string // the damage; "" if none is known
	unread error  // why the file could not be checked
	// term is the term for a renewed file. It is 0 if renewal is not possible, and advice then
	// says what else helps.
	term   uint64
	advice string
}

// stable returns the file of the lane's term and vote. The error says why its owner is unknown.
func (t *Target) stable() (stopped.StableFile, error) {
	own, err := datadir.OwnerOf(t.dataDir())
	return stopped.StableFile{
		Dir: t.Dir, Node: own.Node, Gateway: own.Gateway, Lane: t.Lane,
		Member: own.Member, OthersLost: own.Alone,
	}, err
}

// judgeVote checks the file against the log and the snapshots. f must have noted both.
func judgeVote(f *stopped.StableFile, ownerErr error) *vote {
	v := &vote{stable: f}
	err := f.Check()
	var damaged *lanefile.StableError
	var lost *lanefile.LogLostError
	switch {
	case err == nil:
	case errors.As(err, &damaged):
		v.bad = fmt.Sprintf("%s (the Raft term and vote): %s", damaged.Path, damaged.What)
		v.renewal(ownerErr)
	case errors.Is(err, lanefile.ErrForeign):
		v.bad = err.Error()
		v.advice = "replace this file with the lane's own stable.db; if that is lost, move this file away and run `forebay wal repair` to create a new one"
	case errors.As(err, &lost):
		// The advice is printed once, apart from the damage.
		v.bad, v.advice = lost.Describe(), lanefile.RestoreAdvice
	default:
		v.unread = err
	}
	return v
}

func (v *vote) renewal(ownerErr error) {
	term, err := v.stable.Renewal()
	switch {
	case ownerErr != nil:
		v.advice = ownerErr.Error()
	case err == nil:
		v.term = term
	case len(v.stable.Voters()) > 1:
		v.advice = fmt.Sprintf(`%v. Start the node with wal.onCorruption = "repair" (the default in a cluster), so that it copies the lane from the other nodes; `+
			"`forebay operator peers --wait` returns when that is done. "+
			"If the other nodes are permanently lost, run `forebay operator recover -c FILE`, which does not need stable.db", err)
	default:
		v.advice = fmt.Sprintf("%v: %s", err, lanefile.RestoreAdvice)
	}
}

// refused returns an error if a repair cannot fix term and vote.
func (v *vote) refused() error {
	switch {
	case v.unread != nil:
		return fmt.Errorf("reading the Raft term and vote: %w", v.unread)
	case v.bad != "" && v.term == 0:
		return fmt.Errorf("%w: %s: %s", ErrNotRepairable, v.bad, v.advice)
	}
	return nil
}

// renew replaces the file of term and vote if it is damaged.
func (v *vote) renew(progress io.Writer, at time.Time) error {
	if v.bad == "" {
		return nil
	}
	kept, err := v.stable.Renew(v.term, at)
	if err == nil && kept != "" {
		fmt.Fprintf(progress, "the old stable.db was saved in %s\n", filepath.Join(v.stable.Dir, filepath.Dir(kept)))
	}
	return err
}
