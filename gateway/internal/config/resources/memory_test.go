package resources

import (
	"math"
	"os"
	"path/filepath"
	"testing"
)

// The lowest memory limit counts, with cgroup v1 or v2. It may belong to a parent group. In a
// container, the group's own path does not exist.
func TestTheLowestLimitOfAControlGroupCounts(t *testing.T) {
	root := t.TempDir()
	write := func(name, text string) {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a/memory.max", "3221225472\n")
	write("a/b/memory.max", "max\n")
	write("memory/c/memory.limit_in_bytes", "1073741824\n")
	write("memory/memory.limit_in_bytes", "9223372036854771712\n")
	for groups, want := range map[string]int64{
		"0::/a/b\n":                         3 << 30,
		"0::/\n":                            math.MaxInt64,
		"12:memory:/c/d\n11:cpu:/c\n0::/\n": 1 << 30,
		"5:memory:/docker/abc\n":            9223372036854771712,
		"":                                  math.MaxInt64,
	} {
		if got := controlGroups(root, groups, math.MaxInt64); got != want {
			t.Errorf("%q: %d, want %d", groups, got, want)
		}
	}
}
