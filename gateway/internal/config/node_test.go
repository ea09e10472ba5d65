package config

import (
	"fmt"
	"strings"
	"testing"

	"forebay/sinks/kinds"
)

func TestManySinksWarnUnlessSinkSeriesIsSet(t *testing.T) {
	for _, c := range []struct {
		sinks int
		key   string
		warns bool
	}{
		{manySinks, "", false},
		{manySinks + 1, "", true},
		{manySinks + 1, "node.sinkSeries = 'full'", false},
		{manySinks + 1, "node.sinkSeries = 'compact'", false},
	} {
		var text strings.Builder
		text.WriteString("node.dataDir = 'data'\nreceiver.kafka = { brokers = ['127.0.0.1:1'], topics = ['t'] }\n" + c.key + "\n")
		for i := range c.sinks {
			fmt.Fprintf(&text, "[sinks.s%d.file]\ndir = '/out/%d'\n", i, i)
		}
		f, err := Parse("f.toml", []byte(text.String()), BuiltIn(kinds.All()...))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(f.Warnings()); strings.Contains(got, `sinkSeries = "compact"`) != c.warns {
			t.Errorf("%d sinks with %q have the warnings %s", c.sinks, c.key, got)
		}
	}
}

func TestTooManySinksWarn(t *testing.T) {
	for count, warns := range map[int]bool{maxSafeSinks: false, maxSafeSinks + 1: true} {
		f := &File{Config: Config{Sinks: map[string]Sink{}}}
		for i := range count {
			f.Sinks[fmt.Sprint(i)] = Sink{}
		}
		warned := false
		f.warnOfTooManySinks(func(string, string, ...any) { warned = true })
		if warned != warns {
			t.Errorf("%d sinks: warned is %t", count, warned)
		}
	}
}
