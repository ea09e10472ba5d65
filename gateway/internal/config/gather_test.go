package config

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"forebay/sinks"
	"forebay/sinks/kinds"
)

func TestGatherAndItsDefaults(t *testing.T) {
	for _, c := range []struct {
		ofKind     time.Duration
		keys, want string
	}{
		{0, "", "small files"},
		{0, "gather.time = 0", "0s 0 5m0s []"},
		{0, "gather = {}", "5m0s 256 5m0s []"},
		{time.Minute, "", "1m0s 256 5m0s []"},
		{time.Minute, "gather.time = 0", "0s 0 5m0s []"},
		{time.Minute, "gather.bytes = '1GiB'", "1m0s 1024 20m0s []"},
		{0, "gather.bytes = '1GiB'\ntimeout = '1m'", "5m0s 1024 1m0s []"},
		{0, "gather.bytes = 0", "gather.bytes"},
		{time.Minute, "concurrency = 2", "one run at a time"},
	} {
		kind := kindList(kinds.All()).named("stdout")
		kind.Name, kind.WantsLargeFiles, kind.GatherTime = "lake", true, c.ofKind
		f, err := Parse("f.toml", []byte("node.dataDir = 'data'\nreceiver.kafka = { brokers = ['127.0.0.1:1'], topics = ['t'] }\n[sinks.s]\nlake = {}\n"+c.keys), BuiltIn(kinds.All()...).With(kind))
		got := fmt.Sprint(err)
		if err == nil {
			s := f.Sinks["s"]
			got = fmt.Sprint(time.Duration(s.Gathering().Time), int64(s.Gathering().Bytes>>20), time.Duration(s.Timeout), f.Warnings())
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q with a default of %v: got %s, want %s", c.keys, c.ofKind, got, c.want)
		}
	}
}

// A sink written for 0.3 may take a jump for a restored destination, and a run cannot be undone.
func TestAnExactlyOnceKindMustTakeRunsToGather(t *testing.T) {
	for _, kind := range kinds.All() {
		if !kind.TakesRuns {
			t.Errorf("the kind %s does not take runs", kind.Name)
		}
	}
	for guarantee, refused := range map[sinks.Guarantee]bool{sinks.ExactlyOnce: true, sinks.AtLeastOnce: false} {
		kind := kindList(kinds.All()).named("stdout")
		kind.Name, kind.Guarantee, kind.TakesRuns = "old", guarantee, false
		_, err := Parse("f.toml", []byte("node.dataDir = 'data'\nreceiver.kafka = { brokers = ['127.0.0.1:1'], topics = ['t'] }\n[sinks.s]\nold = {}\ngather = {}"), BuiltIn(kinds.All()...).With(kind))
		if (err != nil) != refused || (refused && !strings.Contains(err.Error(), "TakesRuns")) {
			t.Errorf("%v: got %v", guarantee, err)
		}
	}
}
