package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// GiveBack gives root's files in a data directory to the user that runs the node. Call it after a
// command has changed the directory, because that user could not open what root has made. It does
// nothing unless this process is root and the node is not.
//
// If the command is killed first, the files stay root's until a command runs to its end.
func GiveBack(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir) // no link leads out of it
	if err != nil {
		return nil // the command has reported that
	}
	defer func() { _ = root.Close() }()
	user := nodeUser(root)
	if user == nil {
		return nil
	}
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case filepath.Dir(name) == "." && !isOwnName(name), entry.Name() == "lost+found":
			if entry.IsDir() {
				return fs.SkipDir
			}
		case entry.IsDir() || entry.Type().IsRegular():
			return giveTo(root, name, user)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("changing the owner of root's files in %s to the node's user: %w: run `chown -R %d:%d %s` before you start the node", dir, err, user.Uid, user.Gid, dir)
	}
	return nil
}

// nodeUser returns the user that runs the node, or nil if that is root. Only a running node
// creates the reserve files, so their owner is that user. If they are missing, nodeUser takes the
// owner of the lanes' folder, or else of the data directory.
func nodeUser(root *os.Root) *syscall.Stat_t {
	for _, name := range []string{SpareInodesName, ReserveName, lanesName, "."} {
		info, err := root.Lstat(name)
		reserve := name == SpareInodesName || name == ReserveName
		switch {
		case err != nil && reserve:
		case err != nil:
			return nil // this is not a data directory
		case info.Sys().(*syscall.Stat_t).Uid != 0:
			return info.Sys().(*syscall.Stat_t)
		case reserve:
			return nil
		}
	}
	return nil
}

// isOwnName tells whether a command may have made a name at the top of a data directory.
func isOwnName(name string) bool {
	return slices.ContainsFunc([]string{lanesName, "lock", identityName + "*", identityCopy + "*", "recover-*"}, func(pattern string) bool {
		matches, _ := filepath.Match(pattern, name) // the patterns are well formed
		return matches
	})
}

// giveTo durably changes the owner of a file that belongs to root. It spares a file with a second
// name, because that name may lie outside the data directory.
func giveTo(root *os.Root, name string, user *syscall.Stat_t) error {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // a running node has removed it
	}
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if now := info.Sys().(*syscall.Stat_t); now.Uid != 0 || (!info.IsDir() && now.Nlink > 1) {
		return nil
	}
	if err := f.Chown(int(user.Uid), int(user.Gid)); err != nil {
		return err
	}
	return f.Sync()
}
