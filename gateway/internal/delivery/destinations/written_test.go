package destinations

import (
	"slices"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/hiding"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlite"
)

func TestARebuildInAnotherLaneClearsOnlyOlderWrites(t *testing.T) {
	t.Parallel()
	old := hiding.Rules{KeyCheck: "0001", Hashed: []string{"id"}}
	found := cleared{Rewind: "second", Rules: []uint32{old.Sum()}}
	for name, c := range map[string]struct {
		entry      written
		lastRewind string
		want       bool
	}{
		"before any rewind":  {written{old, ""}, "second", true},
		"before that rewind": {written{old, "first"}, "second", true},
		"after that rewind":  {written{old, "second"}, "second", false},
		"before a later one": {written{old, "second"}, "third", false},
		"before an undo":     {written{old, "second"}, "", false},
		"other rules":        {written{hiding.Rules{}, ""}, "second", false},
	} {
		if got := found.covers(c.entry, c.lastRewind); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestTheOldestWrittenRulesAreKept(t *testing.T) {
	t.Parallel()
	var w writings
	for _, key := range []string{"a", "b", "c", "d", "e", "f", "e"} {
		w.add(hiding.Rules{KeyCheck: key}, "")
	}
	want := []hiding.Rules{{KeyCheck: "a"}, {KeyCheck: "d"}, {KeyCheck: "f"}, {KeyCheck: "e"}}
	if got := w.rules(); !slices.EqualFunc(got, want, hiding.Rules.Equal) {
		t.Errorf("got %v", got)
	}
}

func TestTheRowsOfVersion06GetOnlyTheRulesOfAnUnchangedMapping(t *testing.T) {
	t.Parallel()
	upserts := sqlite.Kind().Defaults().(*sqlite.Settings)
	upserts.Mode = "upsert"
	withKey := func(key sinks.Secret) *config.Sink {
		return &config.Sink{Mapping: &sinks.Mapping{Hash: []string{"id"}, HashKey: key}, Tables: []config.Table{{Kind: "sqlite", Settings: upserts}}}
	}
	for key, want := range map[sinks.Secret]int{"one": 1, "two": 0} {
		h := holders{Mappings: []Mapped{{Checksum: checksumOf(withKey("one"))}}}
		h.adoptRules(withKey(key), record.SinkState{Delivered: 5}, "")
		if len(h.Written) != want {
			t.Errorf("got %v", h.Written)
		}
	}
}
