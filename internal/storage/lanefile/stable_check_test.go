package lanefile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// A flipped bit anywhere in the keys and values is either detected, or does not change what is
// read.
func TestFlippedTermAndVote(t *testing.T) {
	dir := t.TempDir()
	s, err := OpenStable(dir, Owner{Node: "n1", Gateway: "g", Lane: 0})
	if err != nil {
		t.Fatal(err)
	}
	keys := map[string]string{"CurrentTerm": "\x00\x00\x00\x00\x00\x00\x00\x08", "LastVoteTerm": "\x00\x00\x00\x00\x00\x00\x00\x08", "LastVoteCand": "n1"}
	for key, val := range keys {
		if err := s.Set([]byte(key), []byte(val)); err != nil {
			t.Fatal(err)
		}
	}
	closeStable(t, s)
	path := filepath.Join(dir, StableName)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for key := range keys {
		from := 0
		for {
			at := bytes.Index(whole[from:], []byte(key))
			if at < 0 {
				break
			}
			from += at + 1
			for i := from - 1; i < from+len(key)+12; i++ {
				b := bytes.Clone(whole)
				b[i] ^= 1 << (i % 8)
				if err := os.WriteFile(path, b, 0o600); err != nil {
					t.Fatal(err)
				}
				if _, err := CheckStable(path, time.Second); err != nil {
					found++
					continue
				}
				s, err := OpenStable(dir, Owner{Node: "n1", Gateway: "g", Lane: 0})
				if err != nil {
					t.Fatal(err)
				}
				for key, want := range keys {
					if got, err := s.Get([]byte(key)); err != nil || string(got) != want {
						t.Errorf("bit %d of byte %d: %s is %x, %v", i%8, i, key, got, err)
					}
				}
				closeStable(t, s)
			}
		}
	}
	if found < 3*8 {
		t.Errorf("only %d flipped bits were found", found)
	}
}

// A lack of file descriptors is not damage. A node that mistook it for damage would give up its
// data, or renew its term and vote.
func TestTermAndVoteThatAreNotOpened(t *testing.T) {
	dir := t.TempDir()
	s, err := OpenStable(dir, Owner{Node: "n1", Gateway: "g", Lane: 0})
	if err != nil {
		t.Fatal(err)
	}
	closeStable(t, s)
	var was syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &was); err != nil {
		t.Fatal(err)
	}
	none := was
	none.Cur = 0
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &none); err != nil {
		t.Fatal(err)
	}
	_, err = CheckStable(filepath.Join(dir, StableName), time.Second)
	if again := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &was); again != nil {
		t.Fatal(again)
	}
	var bad *StableError
	if !errors.Is(err, syscall.EMFILE) || errors.As(err, &bad) {
		t.Errorf("got %v", err)
	}
}
