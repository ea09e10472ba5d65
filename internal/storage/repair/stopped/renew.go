package stopped

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/lanefile"
)

// quarantineDir keeps the files that repairs replace, each under the time of its repair. It lies
// in the lane's directory.
const quarantineDir = "quarantine"

// ErrNotAlone refuses to renew term and vote unless this node is known to be the only voter. It
// could otherwise vote twice in one term, and two leaders could be elected.
var ErrNotAlone = errors.New("this node is not known to be the only voter")

// Renewal returns the term for a new file of term and vote, and changes nothing. The term is
// higher than any that this node can have had; ../DESIGN.md says why. The log and the snapshots
// must be whole, and f must have noted them.
func (f *StableFile) Renewal() (term uint64, err error) {
	voters := f.Voters()
	switch {
	case len(voters) == 0:
		return 0, fmt.Errorf("%w: neither the log nor the snapshots list the voters", ErrNotAlone)
	case len(voters) > 1:
		return 0, fmt.Errorf("%w: the voters of this log are %s", ErrNotAlone, strings.Join(voters, ", "))
	case voters[0] != f.Node:
		return 0, fmt.Errorf("%w: the voter of this log is %s, but the directory belongs to node %q", ErrNotAlone, voters[0], f.Node)
	}
	found, _ := lanefile.CheckStable(f.path(), lanefile.LockWait) // an old file's term counts, too
	return max(f.newest.Term, found.Term) + recoveryJump, nil
}

// Renew writes a new file with the term from Renewal and no vote. It keeps the old file and
// returns its path, relative to the lane's directory, or "" if there was none. After an error or a
// crash the old file, the new one or neither is in place, and Renew can be called again.
func (f *StableFile) Renew(term uint64, at time.Time) (kept string, err error) {
	if kept, err = setAside(f.Dir, at); err != nil {
		return "", fmt.Errorf("saving the old %s: %w", f.path(), err)
	}
	return kept, lanefile.MakeStable(f.Dir, f.owner(), term)
}

// setAside durably gives the file of term and vote a second name in quarantine. The first name can
// then go to a new file.
func setAside(dir string, at time.Time) (kept string, err error) {
	path := filepath.Join(dir, lanefile.StableName)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	place := filepath.Join(quarantineDir, at.UTC().Format("20060102T150405.000Z"))
	if err := dirs.Make(filepath.Join(dir, place), 0o750); err != nil {
		return "", err
	}
	kept = filepath.Join(place, lanefile.StableName)
	// The file system may have no links, or the path may not be a regular file.
	if err := os.Link(path, filepath.Join(dir, kept)); err != nil {
		if err := os.Rename(path, filepath.Join(dir, kept)); err != nil {
			return "", err
		}
	}
	return kept, dirs.Sync(filepath.Join(dir, place))
}
