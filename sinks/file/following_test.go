package file

import (
	"path/filepath"
	"slices"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/sinktest"
)

func TestALateFieldReplacesTheBegunFile(t *testing.T) {
	mapper, recs := formattest.Evolving(t)
	for _, path := range []string{"", "source={topic}"} {
		cfg := Config{Dir: t.TempDir(), Format: format.Parquet, Mapper: mapper, Layout: format.Layout{Path: path}}
		s := opened(t, cfg, sinktest.Identity(1, 1))
		deliver(t, s, 1, 1, recs)
		if left, _ := filepath.Glob(cfg.Dir + "/.tmp-*"); len(left) > 0 {
			t.Errorf("path %q has left %q", path, left)
		}
		reader, err := s.ReadBack(t.Context())
		must(t, err)
		var want, got []uint64
		for i := range recs {
			var expected readback.Expected
			must(t, reader.Expect(t.Context(), &recs[i], &expected))
			want = append(want, expected.Digests...)
		}
		all := readback.Scope{Has: func(record.BatchID) bool { return true }}
		must(t, reader.Scan(t.Context(), all, func(row readback.Row) error {
			got = append(got, row.Digest)
			return nil
		}))
		reader.Close()
		if len(got) != len(recs) || !slices.Equal(got, want) {
			t.Errorf("path %q: the %d rows are not those of the records", path, len(got))
		}
	}
}
