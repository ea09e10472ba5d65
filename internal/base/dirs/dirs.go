// Package dirs creates directories and files durably, so that they survive a power failure. It also
// distinguishes a damaged file from one that is only temporarily unreadable.
package dirs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// Make creates a directory and its parents, and makes their names durable. It also syncs parents
// that existed already, because their creator may have been killed before its sync. It skips
// parents that it may not open or that do not support sync: those belong to others.
func Make(path string, perm fs.FileMode) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(path, perm); err != nil {
		return err
	}
	for child, dir := path, filepath.Dir(path); child != dir; child, dir = dir, filepath.Dir(dir) {
		err := Sync(dir)
		if runtime.GOOS == "darwin" && errors.Is(err, syscall.EROFS) {
			continue // the root of macOS is read-only, so nothing was created there
		}
		if err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EINVAL) {
			return fmt.Errorf("syncing the directory entry of %s: %w", child, err)
		}
	}
	return nil
}

// Sync makes the created, renamed and removed names in a directory durable.
func Sync(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Contains tells whether a path lies in a directory.
func Contains(dir, path string) bool {
	dir, err1 := filepath.Abs(dir)
	path, err2 := filepath.Abs(path)
	rest, err3 := filepath.Rel(dir, path)
	return errors.Join(err1, err2, err3) == nil && filepath.IsLocal(rest)
}

// maxLinks bounds a chain of dangling links, so that a loop ends.
const maxLinks = 40

// RealPath resolves the links in the existing part of an absolute path. It also follows a link to
// a missing file, so making the file does not change the result.
func RealPath(path string) string { return resolve(path, maxLinks) }

func resolve(path string, links int) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	dir, base := filepath.Split(path)
	if dir = filepath.Clean(dir); dir == path {
		return path
	}
	target, err := os.Readlink(path)
	if err != nil || links == 0 {
		return filepath.Join(resolve(dir, links), base)
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(dir, target)
	}
	return resolve(target, links-1)
}
