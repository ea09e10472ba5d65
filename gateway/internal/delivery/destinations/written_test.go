package destinations

import (
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/hiding"
	"forebay/internal/base/preflight"
	"forebay/internal/notice"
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

func TestAChangeOfRulesInTheUpgradeFrom06IsReported(t *testing.T) {
	t.Parallel()
	upserts := sqlite.Kind().Defaults().(*sqlite.Settings)
	upserts.Mode = "upsert"
	hashing := func(key sinks.Secret, fields ...string) *config.Sink {
		return &config.Sink{Mapping: &sinks.Mapping{Hash: fields, HashKey: key}, Tables: []config.Table{{Kind: "sqlite", Settings: upserts}}}
	}
	someHash := strings.Repeat("ab", 32)
	for name, c := range map[string]struct {
		before, after *config.Sink
		storedKey     string
		warning       string
	}{
		"no change":        {hashing("one", "id"), hashing("one", "id"), someHash, ""},
		"another key":      {hashing("one", "id"), hashing("two", "id"), someHash, "no record of how"},
		"no longer hashed": {hashing("one", "id"), hashing(""), someHash, "no record of how"},
		"newly hashed":     {hashing(""), hashing("one", "id"), "17", "was not hidden and is now hashed"},
		"another column":   {hashing("one", "name"), hashing("two", "name"), "17", ""},
	} {
		h := holders{Mappings: []Mapped{{Checksum: checksumOf(c.before)}}}
		h.adoptRules(c.after, record.SinkState{Delivered: 5}, "")
		tables := []preflight.Outline{{Name: "t", Key: []string{"id"}, HasRows: true, SomeKey: c.storedKey}}
		comparison := hiding.Comparison{File: new(config.Config), Sink: "s", Settings: c.after, Written: h.rules()}
		comparison.Written = append(comparison.Written, comparison.Infer(tables)...)
		got := strings.Join(notice.Texts(comparison.With(tables).Splits), " ")
		if (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) {
			t.Errorf("%s: got %q, want %q", name, got, c.warning)
		}
	}
}
