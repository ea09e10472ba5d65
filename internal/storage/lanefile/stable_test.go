package lanefile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var testOwner = Owner{Node: "n1", Gateway: "forebay", Lane: 2}

func closeStable(t *testing.T, s *Stable) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

func TestStableStore(t *testing.T) {
	dir := t.TempDir()
	s, err := OpenStable(dir, testOwner)
	if err != nil {
		t.Fatal(err)
	}
	if v, err := s.Get([]byte("missing")); v != nil || err != nil {
		t.Errorf("missing key: %q, %v", v, err)
	}
	if v, err := s.GetUint64([]byte("missing")); v != 0 || err != nil {
		t.Errorf("missing number: %d, %v", v, err)
	}
	if err := errors.Join(s.Set([]byte("k"), []byte("v")), s.SetUint64([]byte("n"), 1<<63), s.Set([]byte("n2"), []byte("v"))); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s, err = OpenStable(dir, testOwner)
	if err != nil {
		t.Fatal(err)
	}
	defer closeStable(t, s)
	if v, err := s.Get([]byte("k")); string(v) != "v" || err != nil {
		t.Errorf("k is %q, %v", v, err)
	}
	if v, err := s.GetUint64([]byte("n")); v != 1<<63 || err != nil {
		t.Errorf("n is %d, %v", v, err)
	}
	if _, err := s.GetUint64([]byte("n2")); err == nil {
		t.Error("a number of one byte was read")
	}
}

func TestForeignDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := OpenStable(dir, testOwner)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := OpenStable(dir, testOwner); !errors.Is(err, ErrInUse) {
		t.Errorf("a second open gives %v", err)
	}
	closeStable(t, s)
	for name, other := range map[string]Owner{
		"node": {"n2", "forebay", 2}, "gateway": {"n1", "other", 2}, "lane": {"n1", "forebay", 3},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := OpenStable(dir, other); !errors.Is(err, ErrForeign) {
				t.Errorf("error is %v", err)
			}
		})
	}
}

func TestCrashWhileStableStoreIsMade(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, StableName+TempSuffix), make([]byte, 100), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := OpenStable(dir, testOwner)
	if err != nil {
		t.Fatal(err)
	}
	closeStable(t, s)
}

func TestATermNeverFalls(t *testing.T) {
	s, err := OpenStable(t.TempDir(), testOwner)
	if err != nil {
		t.Fatal(err)
	}
	defer closeStable(t, s)
	for _, term := range []uint64{1, 7, 7} {
		if err := s.SetTerm(term); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.SetTerm(6); !errors.Is(err, ErrTermFalls) || !strings.Contains(err.Error(), "term 6") || !strings.Contains(err.Error(), "term 7") {
		t.Errorf("an earlier term is taken, or refused with: %v", err)
	}
	if got, err := s.Term(); got != 7 || err != nil {
		t.Errorf("the term is %d, %v", got, err)
	}
}
