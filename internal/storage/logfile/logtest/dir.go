package logtest

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/base/advice"
	"forebay/internal/storage/logfile"
)

// SegmentFiles lists the paths of a log's segments, ascending.
func SegmentFiles(t testing.TB, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, logfile.SegmentsDir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// CopyDir copies a directory into a new temporary one.
func CopyDir(t testing.TB, from string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatalf("copying %s: %v", from, err)
	}
	return to
}

// ReadFile returns the bytes of a file.
func ReadFile(t testing.TB, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// PutFile writes a file.
func PutFile(t testing.TB, path string, b []byte) {
	t.Helper()
	if err := os.WriteFile(path, b, 0o640); err != nil {
		t.Fatal(err)
	}
}

// Contents returns the bytes of every file under dir except the lock.
func Contents(t testing.TB, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == logfile.LockName {
			return err
		}
		b, err := os.ReadFile(path)
		files[strings.TrimPrefix(path, dir)] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// WantContext requires that the summary of err is a prefix of its text. That fails if a damage
// error was wrapped with fmt.Errorf instead of advice.While.
func WantContext(t testing.TB, err error) {
	t.Helper()
	if summary := advice.Summary(err); !strings.HasPrefix(err.Error(), summary) {
		t.Errorf("the summary %q lacks context of %q", summary, err)
	}
}

// WantDamage requires that open returns a CorruptError and changes nothing in dir.
func WantDamage(t testing.TB, dir string, open func() (io.Closer, error)) *logfile.CorruptError {
	t.Helper()
	before := Contents(t, dir)
	l, err := open()
	if err == nil {
		MustClose(t, l)
		t.Fatalf("damaged log was opened")
	}
	var damage *logfile.CorruptError
	if !errors.As(err, &damage) {
		t.Fatalf("got %v, want a CorruptError", err)
	}
	for _, part := range []string{dir, "expected", "found", "`forebay wal verify`"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("error does not say %q: %v", part, err)
		}
	}
	WantContext(t, err)
	after := Contents(t, dir)
	if len(before) != len(after) {
		t.Errorf("refusing to open changed the directory: %d files, then %d", len(before), len(after))
	}
	for name, b := range before {
		if after[name] != b {
			t.Errorf("refusing to open changed %s", name)
		}
	}
	return damage
}
