package sinkstate

import (
	"context"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/replicate/state"
)

type values map[string]string

func (v values) Value(key string) (string, bool) {
	text, found := v[key]
	return text, found
}

func (v values) Set(_ context.Context, key, text string) error {
	v[key] = text
	if text == "" {
		delete(v, key)
	}
	return nil
}

// released has every value of the sink "a", under the keys that releases have stored.
func released() values {
	return values{
		"unseen/a": "1", "held/a": "2", "topics/a": "3", "was/a": "4", "rewind/a": "5", "start/a": "6", "backfill/a": "7",
		"misread/a": "8", "adopted/a/0": strings.Repeat("9", state.MaxValue), "adopted/a/1": "10", "fenced": "a", "tombstones/a": "11",
		"notices/a": "12", "discarded/a": "13",
	}
}

func TestEveryValueKeepsItsKeyAndHasARule(t *testing.T) {
	written := values{}
	for v := range Value(len(table)) {
		if d := table[v]; d.onRename == 0 || (d.onRename == prevents) != (d.until != "") {
			t.Errorf("the declaration of %q is incomplete", d.key)
		}
		text, _ := v.Of(released(), "a")
		for _, entry := range v.Entries("a", text) {
			written[entry.Key] = entry.Value
		}
	}
	if diff := cmp.Diff(released(), written); diff != "" {
		t.Error(diff)
	}
}

func TestForgetRemovesOnlyTheValuesOfItsSink(t *testing.T) {
	log := released()
	if err := Forget(t.Context(), log, "b"); err != nil || !maps.Equal(log, released()) {
		t.Errorf("after another sink was forgotten, %d values are left: %v", len(log), err)
	}
	if err := Forget(t.Context(), log, "a"); err != nil || len(log) > 0 {
		t.Errorf("%d values are left: %v", len(log), err)
	}
}

func TestARenameFollowsTheTable(t *testing.T) {
	log := released()
	if RenameWaitsFor(log, "a") == "" || RenameWaitsFor(log, "b") != "" {
		t.Error("only the sink with a planned start must wait")
	}
	if err := Inherit(t.Context(), log, "a", "b"); err != nil {
		t.Fatal(err)
	}
	if err := Forget(t.Context(), log, "a"); err != nil {
		t.Fatal(err)
	}
	want := values{"unseen/b": "1", "topics/b": "3", "rewind/b": "5", "adopted/b/0": released()["adopted/a/0"], "adopted/b/1": "10", "fenced": "b", "tombstones/b": "11", "notices/b": "12", "discarded/b": "13"}
	if diff := cmp.Diff(want, log); diff != "" {
		t.Error(diff)
	}
}
