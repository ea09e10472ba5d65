package format_test

import (
	"bytes"
	"context"
	"io"
	"runtime"
	"testing"
	"weak"

	"forebay/internal/record"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
)

func TestAFormatLetsGoOfALargeRecord(t *testing.T) {
	for name, cfg := range map[string]format.Config{
		"lines":     {Compression: format.Gzip},
		"Parquet":   {Format: format.Parquet},
		"a mapping": {Format: format.Parquet, Mapper: columns(t, "text", "value")},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFormat(t, cfg)
			value := writeLarge(t.Context(), t, f)
			for range 3 { // a sync.Pool keeps its items for two cycles
				runtime.GC()
			}
			if value.Value() != nil {
				t.Error("the idle format keeps the record in memory")
			}
			runtime.KeepAlive(f)
		})
	}
}

// writeLarge writes one large record, and returns a weak pointer to its value.
func writeLarge(ctx context.Context, t *testing.T, f *format.Format) weak.Pointer[byte] {
	t.Helper()
	recs := sinktest.Records(0, 1)
	recs[0].Value = bytes.Repeat([]byte("x"), record.LargeBytes+1)
	b := sinktest.NewBatch(1, 1, nil)
	b.Read = func(_ context.Context, fn func(*record.Record) error) error { return fn(&recs[0]) }
	refused, err := f.Write(ctx, &b, func(format.File) (io.WriteCloser, error) { return closing{new(bytes.Buffer), func() {}}, nil })
	if err != nil || len(refused) > 0 {
		t.Fatal(err, refused)
	}
	return weak.Make(&recs[0].Value[0])
}
