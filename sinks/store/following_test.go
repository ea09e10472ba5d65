package store_test

import (
	"context"
	"sync/atomic"
	"testing"

	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/sinktest"
	"forebay/sinks/store/storetest"
)

func TestALateFieldReplacesTheBegunUpload(t *testing.T) {
	mapper, recs := formattest.Evolving(t)
	var begun atomic.Int32
	memory := storetest.NewMemory()
	counting := storetest.Hooked{Store: memory, Hook: func(ctx context.Context, call string, do func(context.Context) error) error {
		if call == storetest.Begin {
			begun.Add(1)
		}
		return do(ctx)
	}}
	cfg := format.Config{Format: format.Parquet, Mapper: mapper, Layout: format.Layout{RowGroupBytes: 1 << 20}}
	s := storetest.NewSink(t, counting, cfg)
	must(t, s.Open(t.Context(), sinktest.Identity(1, 1)))
	begun.Store(0)
	must(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), sinktest.Accept))
	must(t, s.Close())
	if left := storetest.Uploads(t, memory); begun.Load() != 2 || len(left) > 0 {
		t.Errorf("%d uploads have begun, and %v are left", begun.Load(), left)
	}
	if got := storetest.Names(t, memory, "batch-"); len(got) != 1 {
		t.Errorf("the store has %q", got)
	}
}
