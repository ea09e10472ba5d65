package kinds

import (
	"testing"

	"forebay/sinks"
	"forebay/sinks/file"
	"forebay/sinks/sqlite"
	"forebay/sinks/stdout"
)

// Another module could call these methods in release 0.2.
func TestMethodsOfTheLastRelease(t *testing.T) {
	for sink, want := range map[interface{ Guarantee() sinks.Guarantee }]sinks.Guarantee{
		new(file.Sink):   sinks.ExactlyOnce,
		new(sqlite.Sink): sinks.ExactlyOnce,
		new(stdout.Sink): sinks.AtLeastOnce,
	} {
		if got := sink.Guarantee(); got != want {
			t.Errorf("%T gives %v, want %v", sink, got, want)
		}
	}
	for config, want := range map[interface{ Destination() string }]string{
		&file.Config{Dir: "/no/out"}:                 "file:/no/out",
		&sqlite.Config{Path: "/no/a.db", Table: "T"}: "sqlite:/no/a.db#t",
	} {
		if got := config.Destination(); got != want {
			t.Errorf("%T gives %q, want %q", config, got, want)
		}
	}
}
