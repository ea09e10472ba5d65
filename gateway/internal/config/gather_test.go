package config

import (
	"fmt"
	"strings"
	"testing"
	"time"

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
		f, err := Parse("f.toml", []byte("node.dataDir = 'data'\nreceiver.kafka = { brokers = ['127.0.0.1:1'], topics = ['t'] }\n[sinks.s]\nlake = {}\n"+c.keys), kind)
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
