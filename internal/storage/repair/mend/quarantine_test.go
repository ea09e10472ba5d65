package mend

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/storage/repair"
)

func TestQuarantine(t *testing.T) {
	data := t.TempDir()
	lane := filepath.Join(data, "lanes", "2")
	at := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	var places []string
	for i := range 2 {
		write(t, filepath.Join(lane, "log", "1"), "of the log")
		write(t, filepath.Join(lane, "stable.db"), "votes")
		place, err := Quarantine(lane, at.Add(time.Duration(i)*time.Minute))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(lane); !os.IsNotExist(err) {
			t.Errorf("the lane is still there: %v", err)
		}
		if b, err := os.ReadFile(filepath.Join(place, "stable.db")); string(b) != "votes" {
			t.Errorf("%q, %v", b, err)
		}
		places = append(places, place)
	}
	if want := filepath.Join(data, "quarantine", "2-20260304T050607.000Z"); places[0] != want {
		t.Errorf("it is in %s, want %s", places[0], want)
	}
	if _, err := Quarantine(lane, at); err == nil {
		t.Error("there was nothing to move")
	}
}

// TestKeepNewest also checks that unknown files and directories are left alone.
func TestKeepNewest(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "quarantine")
	at := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	var places []string
	for i := range 7 {
		place := filepath.Join(dir, at.Add(time.Duration(i)*time.Minute).Format(repair.StampLayout))
		write(t, filepath.Join(place, "log", "1"), "")
		places = append(places, place)
	}
	// The second repair has a loss report, because an operator gave entries up in it.
	write(t, filepath.Join(dir, "..", "repair-"+filepath.Base(places[1])+".txt"), "")
	write(t, filepath.Join(dir, "notes", "x"), "")
	write(t, filepath.Join(dir, "20250101T000000.000Z"), "a file")
	removed, err := keepNewest(dir, 3)
	if diff := cmp.Diff([]string{places[0], places[2], places[3]}, removed); diff != "" || err != nil {
		t.Errorf("removed, %v: %s", err, diff)
	}
	if left, _ := os.ReadDir(dir); len(left) != 6 {
		t.Errorf("left: %v", left)
	}
	for _, dir := range []string{dir, filepath.Join(dir, "nowhere")} {
		if removed, err := keepNewest(dir, 3); err != nil || len(removed) > 0 {
			t.Errorf("%v, %v", removed, err)
		}
	}
}

// TestQuarantineOverwritesNothing: a second quarantine with the same timestamp is refused.
func TestQuarantineOverwritesNothing(t *testing.T) {
	data := t.TempDir()
	lane := filepath.Join(data, "lanes", "0")
	at := time.Now()
	for range 2 {
		write(t, filepath.Join(lane, "x"), "")
		if _, err := Quarantine(lane, at); err != nil {
			if _, there := os.Stat(lane); there != nil {
				t.Errorf("refused, and gone: %v, %v", err, there)
			}
			return
		}
	}
	t.Error("the first was overwritten")
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o640); err != nil {
		t.Fatal(err)
	}
}

// TestRepairsKeepTheNewestOnly: the files that repairs replace must not fill the disk.
func TestRepairsKeepTheNewestOnly(t *testing.T) {
	nodes := cluster(t, 2, 125)
	for i := range kept + 2 {
		flip(t, nodes[0].cfg.Dir, 3, i*frame+200)
		if _, err := Mend(t.Context(), mending(nodes, damageOf(t, nodes[0].cfg))); err != nil {
			t.Fatal(err)
		}
	}
	wantWhole(t, nodes[0].cfg, 125)
	if left, _ := filepath.Glob(filepath.Join(nodes[0].cfg.Dir, "quarantine", "*")); len(left) != kept {
		t.Errorf("left: %v", left)
	}
}
