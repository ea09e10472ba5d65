// Package testcache caches the files that tests download or build, so that later runs can reuse
// them. It uses the directory named by FOREBAY_TEST_CACHE, or "forebay-tests" in the user's cache
// directory if that variable is not set.
package testcache

import (
	"os"
	"path/filepath"
	"syscall"
)

// Dir returns the cached directory of a name. If there is none, fill fills an empty one, which
// then gets the name. Several test programs may call Dir at once.
func Dir(name string, fill func(dir string) error) (string, error) {
	base := os.Getenv("FOREBAY_TEST_CACHE")
	if base == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", err
		}
		base = filepath.Join(cache, "forebay-tests")
	}
	if err := os.MkdirAll(base, 0o755); err != nil {
		return "", err
	}
	dir := filepath.Join(base, name)
	lock, err := os.OpenFile(dir+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	fresh := dir + ".new"
	if err := os.RemoveAll(fresh); err != nil {
		return "", err
	}
	if err := os.Mkdir(fresh, 0o755); err != nil {
		return "", err
	}
	if err := fill(fresh); err != nil {
		return "", err
	}
	return dir, os.Rename(fresh, dir)
}
