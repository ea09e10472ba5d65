package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
)

func splitConfig() Config {
	return Config{Encoding: lines.Base64, Mapper: formattest.Spread(3), Layout: format.Layout{Path: "part={column.part}"}}
}

// readTree reads the batches in a directory and its partitions.
func readTree(t testing.TB, dir string) []sinktest.Seen {
	t.Helper()
	files := map[string][]byte{}
	for _, pattern := range []string{"/batch-*", "/part=*/*"} {
		paths, _ := filepath.Glob(dir + pattern)
		for _, path := range paths {
			content, err := os.ReadFile(path)
			must(t, err)
			files[strings.TrimPrefix(path, dir+"/")] = content
		}
	}
	return formattest.Batches(t, files)
}

func TestSplitConformance(t *testing.T) {
	sinktest.Run(t, func(t testing.TB) *sinktest.Harness {
		h := harness(t, splitConfig(), []Config{{Format: format.Parquet, Compression: Zstd}})
		dir := h.Make(t, 0).(*Sink).cfg.Dir
		h.Read = func(t testing.TB) []sinktest.Seen { return readTree(t, dir) }
		h.Leftovers = func(testing.TB) []string {
			left, _ := filepath.Glob(dir + "/.tmp-*")
			return left
		}
		h.Points = []sinktest.Point{{Name: stepWrite}, {Name: stepList}, {Name: stepPublish, Durable: true}}
		return h
	})
}

// Somebody removes a temporary file of a batch that is listed. The batch is replaced as a whole.
func TestASplitBatchThatLostAFileIsWrittenAgain(t *testing.T) {
	cfg, f := splitConfig(), &faults{}
	cfg.Dir = t.TempDir()
	s := newSink(t, cfg)
	s.dir.fs = &faultFS{fsys: osFS{}, faults: f, process: f.start()}
	must(t, s.Open(t.Context(), sinktest.Identity(1, 1)))
	f.arm(&sinktest.Fault{Point: stepPublish, Kind: sinktest.Crash, Reached: make(chan struct{})})
	if s.Deliver(t.Context(), sinktest.NewBatch(1, 1, sinktest.Records(0, 9)), sinktest.Accept) == nil {
		t.Fatal("the crash was not met")
	}
	closeSink(t, s)
	must(t, os.Remove(s.dir.path(s.tmpName("00000000000000000001_3"))))
	deliver(t, opened(t, Config{Dir: cfg.Dir}, sinktest.Identity(2, 1)), 2, 1, sinktest.Records(0, 9))
	if seen := readTree(t, cfg.Dir); len(seen) != 1 || len(seen[0].Records) != 9 {
		t.Errorf("a consumer sees %v", seen)
	}
	if identity, _ := os.ReadFile(filepath.Join(cfg.Dir, identityName)); !strings.Contains(string(identity), `"format":2`) {
		t.Errorf("version 0.2 would open the directory: %s", identity)
	}
}
