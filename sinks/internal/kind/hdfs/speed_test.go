package hdfs

import (
	"bytes"
	"net/http"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/testserver"
	"forebay/sinks/format/formattest"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

// TestSpeed compares the sink with one synced upload of the same bytes, from memory. So raw shows
// the cost of delivery, and jsonl adds that of encoding.
func TestSpeed(t *testing.T) {
	n := formattest.Scaled(t, 256<<10)
	for _, form := range []lines.Format{lines.Raw, lines.JSONL} {
		t.Run(string(form), func(t *testing.T) { measure(t, form, n) })
	}
}

func measure(t *testing.T, form lines.Format, n int) {
	const rounds = 3
	h := testserver.Hadoop(t)
	s := settingsAt(h.URL)
	s.Format, s.PartBytes = form, store.DefaultPartBytes
	sink, direct := opened(t, s), folderOf(t, s)
	b := formattest.Large(1, 1, n) // made once, because this is not the sink's work
	deliverNext := func() {
		must(t, sink.Deliver(t.Context(), b, sinktest.Accept))
		b.ID.Seq++
		must(t, sink.Advanced(t.Context(), b.ID, b.ID))
	}
	deliverNext()
	content := h.Call(http.MethodGet, s.Dir+"/"+storetest.Names(t, direct, "batch-")[0], "op=OPEN")
	var ours, bare formattest.Cost
	for range rounds {
		ours.Add(deliverNext)
		bare.Add(func() {
			must(t, direct.fs.create(t.Context(), s.Dir+"/bare", payload{bytes.NewReader(content), int64(len(content))}))
		})
		for _, name := range storetest.Names(t, direct, "ba") { // both, to spare the disk
			must(t, direct.Delete(t.Context(), name))
		}
	}
	t.Logf("hdfs: %.0f records/s, %.2f processor s; a plain upload: %.0f records/s, %.2f processor s; ratio %.2f",
		float64(rounds*n)/ours.Wall.Seconds(), ours.Processor.Seconds(),
		float64(rounds*n)/bare.Wall.Seconds(), bare.Processor.Seconds(), bare.Wall.Seconds()/ours.Wall.Seconds())
	peak := formattest.PeakHeap(formattest.Large(1, b.ID.Seq, 4*n), func(b record.Batch) { must(t, sink.Deliver(t.Context(), b, sinktest.Accept)) })
	t.Logf("hdfs: peak heap %d MiB with a batch of %d MiB", peak>>20, 4*n>>10)
}
