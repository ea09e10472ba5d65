package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestTheCopyIsNeverOlder: a copy older than node.json could bring back an incarnation that was
// given up.
func TestTheCopyIsNeverOlder(t *testing.T) {
	path := claimed(t)
	read := func(name string) string {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(path, name))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		return string(text)
	}
	before := read(identityName)
	if before == "" || read(identityCopy) != before {
		t.Fatalf("node.json says %q, its copy %q", before, read(identityCopy))
	}
	d, err := openNow(t, path, "n1", "g")
	if err != nil {
		t.Fatal(err)
	}
	// If the copy cannot be written, neither file changes.
	blocked := filepath.Join(path, identityCopy+".tmp")
	if err := os.Mkdir(blocked, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := d.DropLane(0); err == nil || read(identityName) != before {
		t.Errorf("%v; node.json says %q, and said %q", err, read(identityName), before)
	}
	d.Close()
	// A copy from an earlier release is updated, or removed if that fails.
	edit(t, path, func(m map[string]any) { m["incarnation"] = strings.Repeat("ab", 16) })
	for _, want := range []string{"", strings.Repeat("ab", 16)} {
		if d, err = openNow(t, path, "n1", "g"); err != nil {
			t.Fatal(err)
		}
		d.Close()
		if got := read(identityCopy); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("the copy says %q, want %q", got, want)
		}
		_ = os.Remove(blocked)
	}
}
