package azure

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"forebay/internal/readback/readbacktest"
	"forebay/sinks"
	"forebay/sinks/internal/cloud/cloudtest"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

// unopened returns a sink that contacts nobody.
func unopened(t *testing.T, change func(*Settings)) *store.Sink {
	t.Helper()
	s := settingsAt(cloudtest.Serve(t, http.NotFound))
	change(s)
	sink, err := s.New(sinks.Env{})
	must(t, err)
	return sink.(*store.Sink)
}

func TestNoFolderEndsInADot(t *testing.T) {
	preview, err := unopened(t, func(s *Settings) { s.Path = "v1./{key}" }).Preview(t.Context())
	must(t, err)
	longest := strings.Repeat("a", 254)
	for key, want := range map[string]string{
		"a.b": "a.b", "Inc.": "Inc%2E", "Inc%2E": "Inc%252E", "a..": "a.%2E", ".": "%2E", "..": "%2E%2E", longest + ".": longest + "%2E",
	} {
		line, _, refused, err := preview.Append(t.Context(), nil, &sinks.Record{Key: []byte(key)})
		must(t, err)
		if got, _, _ := strings.Cut(string(line), "/\t"); got != "v1%2E/"+want {
			t.Errorf("%q gives %q and %v, want %q", key, got, refused, want)
		}
	}
}

func TestAPrefixWithATrailingDotWarns(t *testing.T) {
	for prefix, want := range map[string]int{"a.b": 0, "a.": 2, "a./b": 2} {
		got := unopened(t, func(s *Settings) { s.Prefix, s.StatePrefix = prefix, "state/"+prefix }).Warnings()
		if len(got) != want {
			t.Errorf("%q gives %q", prefix, got)
		}
	}
}

// trailingDots goes on where a sink without the escape has written, as that of version 0.4.
func trailingDots(t *testing.T, addr string) {
	s := settingsAt(addr)
	s.Path = "by={key}"
	recs := sinktest.Records(0, 2)
	for i := range recs {
		recs[i].Key = []byte("Inc.")
	}
	c := containerOf(t, s)
	earlier, err := s.NewSink(sinks.Env{}, store.Config{Store: struct{ store.Store }{c}, Destination: c.destination()})
	must(t, err)
	must(t, earlier.Open(t.Context(), sinktest.Identity(1, 1)))
	first := sinktest.NewBatch(1, 1, recs[:1])
	must(t, earlier.Deliver(t.Context(), first, func(context.Context, []sinks.Refusal) error { return nil }))
	must(t, earlier.Close())

	sink := cloudtest.Open(t, s)
	cloudtest.Deliver(t, sink, first) // its done entry is missing
	cloudtest.Deliver(t, sink, sinktest.NewBatch(1, 2, recs[1:]))
	var folders []string
	for _, name := range storetest.Names(t, c, "by=") {
		folders = append(folders, path.Dir(name))
	}
	if !slices.Equal(folders, []string{"by=Inc%2E", "by=Inc."}) {
		t.Errorf("the files are in %q", folders)
	}
	if got := readbacktest.Unmatched(t, sink, recs); len(got) > 0 {
		t.Errorf("an audit misses the offsets %v", got)
	}
	if marks, err := sink.Marks(t.Context()); len(marks) != 1 || marks[0].Next != 3 {
		t.Errorf("an adoption finds %+v and %v", marks, err)
	}
}
