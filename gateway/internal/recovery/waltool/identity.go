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
var errUnreadLane = errors.New("the lane's log cannot be read completely")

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
		fmt.Fprintf(r.Err, "node.json was not recreated: %v\n", err)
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
		fmt.Fprintf(r.Err, "the old node.json was saved as %s\n", filepath.Join(dir, done.Kept))
	}
	switch {
	case done.Copied:
		fmt.Fprintln(r.Err, "recreated node.json from its backup copy")
	case done.Recovering:
		fmt.Fprintf(r.Err, "recreated node.json from the log. This node is the only voter in some lanes but not in others, which suggests an interrupted recovery: "+
			"run `forebay operator recover -c FILE` again\n")
	case len(done.Others) == 0:
		fmt.Fprintln(r.Err, "recreated node.json from the log; this node is the only voter")
	default:
		fmt.Fprintf(r.Err, "recreated node.json from the log. "+
			"The other voters (%s) will readmit this node as a new data directory, and it will keep the data that it has\n", strings.Join(done.Others, ", "))
		fmt.Fprintln(r.Err, "next: start the node, and wait until `forebay operator peers --wait` succeeds before you repair another node in the same way. "+
			"If the other nodes are permanently lost, run `forebay operator recover -c FILE` instead")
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
