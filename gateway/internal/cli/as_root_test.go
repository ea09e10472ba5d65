package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// serviceUser owns the data directory in these tests.
const serviceUser = 65534

// ofService gives a data directory to serviceUser. The test fails if it ends with a file there
// that has another owner, or if a directory of the file system has lost its owner.
func ofService(t *testing.T, data string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	each := func(do func(name string, now *syscall.Stat_t) error) {
		err := filepath.Walk(data, func(name string, info fs.FileInfo, err error) error {
			if err != nil {
				return err
			}
			return do(name, info.Sys().(*syscall.Stat_t))
		})
		if err != nil {
			t.Error(err)
		}
	}
	each(func(name string, _ *syscall.Stat_t) error { return os.Lchown(name, serviceUser, serviceUser) })
	spared := filepath.Join(data, "lost+found")
	if err := os.Mkdir(spared, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		each(func(name string, now *syscall.Stat_t) error {
			if given := now.Uid == serviceUser && now.Gid == serviceUser; given == (name == spared) {
				t.Errorf("%s belongs to %d:%d", name, now.Uid, now.Gid)
			}
			return nil
		})
	})
}

// The node's user can open all that `sudo forebay wal repair` has made.
func TestARepairAsRootKeepsTheOwner(t *testing.T) {
	t.Parallel()
	d, _ := withLog(t)
	data := d.path("data")
	for _, name := range []string{"node.json", "lock", "lanes/0/stable.db"} {
		if err := os.Remove(filepath.Join(data, name)); err != nil {
			t.Fatal(err)
		}
	}
	ofService(t, data)
	wants(t, exitOK, "forebay wal repair -c "+d.path("forebay.toml"))
}

// A node that runs as root may have its data in another user's directory.
func TestARepairGivesNothingAwayThatRootsNodeMade(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	d, _ := withLog(t)
	if err := os.Chown(d.path("data"), serviceUser, serviceUser); err != nil {
		t.Fatal(err)
	}
	wants(t, exitOK, "forebay wal repair -c "+d.path("forebay.toml"))
	info, err := os.Stat(d.path("data/lanes/0"))
	if err != nil {
		t.Fatal(err)
	}
	if owner := info.Sys().(*syscall.Stat_t).Uid; owner != 0 {
		t.Errorf("the log belongs to %d", owner)
	}
}
