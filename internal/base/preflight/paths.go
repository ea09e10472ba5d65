package preflight

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"forebay/internal/base/systemd"
)

// Directory checks that this process may write in a directory, or may make it.
func Directory(dir string, report Report) {
	about := report.About("directory %s", dir)
	nearest, err := nearestDirectory(dir)
	if err == nil {
		err = CheckWritable(nearest)
	}
	switch {
	case err != nil && nearest != dir:
		about.Failf("cannot be created: %v", err)
	case err != nil:
		about.Fail(err)
	case nearest != dir:
		about.OKf("does not exist yet, but %s can create it in %s", whoami(), nearest)
	default:
		about.OKf("writable by %s", whoami())
	}
}

// nearestDirectory returns dir, or else the nearest of its parents that is there.
func nearestDirectory(dir string) (string, error) {
	for {
		_, err := os.Lstat(dir)
		if err == nil || filepath.Dir(dir) == dir {
			break
		}
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.ENOTDIR) {
			return dir, err
		}
		dir = filepath.Dir(dir)
	}
	switch info, err := os.Stat(dir); {
	case errors.Is(err, fs.ErrNotExist):
		return dir, fmt.Errorf("%s is a broken symbolic link: create its target, or choose another path", dir)
	case err == nil && !info.IsDir():
		return dir, fmt.Errorf("%s is a file, not a directory: choose another path", dir)
	default:
		return dir, err
	}
}

// CheckWritable says why this process may not write a file, or in a directory, with the cure.
func CheckWritable(path string) error {
	mode := uint32(unix.R_OK | unix.W_OK)
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		mode = unix.W_OK | unix.X_OK
	}
	err := unix.Access(path, mode)
	if err == nil {
		return nil
	}
	if why := systemd.OwnSandbox().CheckWritable(path); why != nil {
		return why
	}
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%s is on a read-only file system: choose another path", path)
	}
	return fmt.Errorf("%s cannot write to %s (%w): change its owner or permissions, or run this command as the node's user", whoami(), path, err)
}

func whoami() string {
	if me, err := user.Current(); err == nil {
		return "user " + me.Username
	}
	return fmt.Sprint("user ", os.Getuid())
}
