package waltool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/logfile"
	"forebay/internal/storage/repair/stopped"
)

// errUnreadLane says that a lane cannot be read to its end, so its voters are unknown.
var errUnreadLane = errors.New("the lane's log cannot be read to its end")

// restoreIdentity makes a new node.json if it is lost or damaged, and prints the next steps.
func (r *Repair) restoreIdentity(ctx context.Context) error {
	dir, expected := r.dataDir(), *cmp.Or(r.ExpectedOwner, &ExpectedOwner{})
	done, err := restore(ctx, dir, expected, func(k uint32) (stopped.Ownership, error) {
		b, err := ownershipOf(datadir.LanePath(dir, k))
		if err != nil {
			err = fmt.Errorf("%w: %w", errUnreadLane, inLane(err, k))
		}
		return b, err
	})
	if errors.Is(err, datadir.ErrForeignData) && r.ExpectedOwner == nil {
		// The lane can be repaired without node.json, for example in a copied directory.
		fmt.Fprintf(r.Err, "not made anew: %v\n", err)
		return nil
	}
	if errors.Is(err, datadir.ErrForeignData) {
		return fmt.Errorf("%w: %w", ErrNotRepairable, err)
	}
	if err != nil || done == nil {
		return err
	}
	fmt.Fprintf(r.Err, "damaged: %s: %s\n", filepath.Join(dir, "node.json"), done.Was)
	if done.Kept != "" {
		fmt.Fprintf(r.Err, "the old node.json lies in %s\n", filepath.Join(dir, done.Kept))
	}
	switch {
	case done.Copied:
		fmt.Fprintln(r.Err, "node.json is made anew, by its copy")
	case done.Recovering:
		fmt.Fprintf(r.Err, "node.json is made anew, by the log: this node votes alone in some lanes only, "+
			"as if `forebay operator recover -c FILE` had not ended: type it again\n")
	case len(done.Others) == 0:
		fmt.Fprintln(r.Err, "node.json is made anew, by the log: only this node votes on it")
	default:
		fmt.Fprintf(r.Err, "node.json is made anew, by the log: %s vote on it, too, "+
			"and take this node in again as another data directory, with what it has\n", strings.Join(done.Others, ", "))
		fmt.Fprintln(r.Err, "next: start the node, "+
			"and wait for `forebay operator peers --wait` before the same is done to another one. "+
			"If the others are lost for good: `forebay operator recover -c FILE`")
	}
	return nil
}

// ownershipOf reads the owner and the voters of a lane. It ignores a torn tail.
func ownershipOf(dir string) (stopped.Ownership, error) {
	lane, err := OpenLane(dir)
	if err != nil {
		return stopped.Ownership{}, err
	}
	return stopped.OwnershipOf(dir, lane.first(), func(from uint64) iter.Seq2[*raft.Log, error] {
		return func(yield func(*raft.Log, error) bool) {
			for e, err := range lane.entries(from) {
				var torn *logfile.Torn
				if errors.As(err, &torn) || !yield(e, err) {
					return
				}
			}
		}
	})
}
