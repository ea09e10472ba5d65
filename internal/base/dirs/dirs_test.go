package dirs

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"forebay/internal/base/system"
)

// TestAPowerCutLosesNothing in gateway/internal/test/e2e checks that the names survive a power cut.

func TestMake(t *testing.T) {
	t.Chdir(t.TempDir())
	deep := filepath.Join("a", "b", "c")
	for range 2 { // the second time, everything exists
		if err := Make(deep, 0o750); err != nil {
			t.Fatal(err)
		}
	}
	if info, err := os.Stat(deep); err != nil || !info.IsDir() || info.Mode().Perm() != 0o750 {
		t.Errorf("%v, %v", info, err)
	}
	if err := os.WriteFile("file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"file", filepath.Join("file", "below")} {
		if err := Make(path, 0o750); !errors.Is(err, syscall.ENOTDIR) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// Errors for lost data are told apart from errors that say nothing about the data.
func TestUnreadable(t *testing.T) {
	for errno, want := range map[error]bool{
		syscall.EIO: true, syscall.EBADMSG: true, system.ErrBadStructure: true, system.ErrBadTarget: true,
		syscall.ENODATA: true, syscall.EILSEQ: true,
		syscall.EMFILE: false, syscall.ENFILE: false, syscall.ENOMEM: false, syscall.EACCES: false,
		syscall.EINTR: false, syscall.ESTALE: false,
		syscall.ENOENT: false, nil: false,
	} {
		if got := Unreadable(&os.PathError{Op: "read", Path: "segment", Err: errno}); got != want {
			t.Errorf("%v: %t, want %t", errno, got, want)
		}
	}
}
