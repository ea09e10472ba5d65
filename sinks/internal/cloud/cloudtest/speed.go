package cloudtest

import (
	"io"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks/format/formattest"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

// Deliver delivers a batch, and moves the cursor past it.
func Deliver(t testing.TB, sink *store.Sink, b record.Batch) {
	t.Helper()
	Must(t, sink.Deliver(t.Context(), b, sinktest.Accept))
	b.ID.Seq++
	Must(t, sink.Advanced(t.Context(), b.ID, b.ID))
}

// Speed compares batches of n records with a plain upload of the same bytes: one request from
// memory, with its checksum. So raw shows the cost of delivery, and jsonl adds that of encoding.
func (d Driver) Speed(t *testing.T, n int) {
	for _, form := range []lines.Format{lines.Raw, lines.JSONL} {
		files := storekind.DefaultFiles()
		files.Format = form
		t.Run(string(form), func(t *testing.T) { d.measure(t, files, n) })
	}
}

func (d Driver) measure(t *testing.T, files storekind.Files, n int) {
	const rounds = 3
	settings, s := d.At(t, d.Addr, files)
	sink, b := Open(t, settings), formattest.Large(1, 1, n)
	Deliver(t, sink, b)
	file, _, err := s.(readback.Folder).OpenFile(t.Context(), storetest.Names(t, s, "batch-")[0])
	Must(t, err)
	content, err := io.ReadAll(file)
	Must(t, err)
	Must(t, file.Close())
	empty := func() { // an emulator may keep its files in memory
		for _, name := range storetest.Names(t, s, "ba") {
			Must(t, s.Delete(t.Context(), name))
		}
	}
	defer empty()
	var ours, bare formattest.Cost
	for range rounds {
		b.ID.Seq++
		ours.Add(func() { Deliver(t, sink, b) })
		bare.Add(func() { Must(t, s.PutIfAbsent(t.Context(), "bare", content)) })
		empty()
	}
	t.Logf("%s: %.0f records/s, %.2f processor s; a plain upload: %.0f records/s, %.2f processor s; ratio %.2f", d.Kind.Name,
		float64(rounds*n)/ours.Wall.Seconds(), ours.Processor.Seconds(),
		float64(rounds*n)/bare.Wall.Seconds(), bare.Processor.Seconds(), bare.Wall.Seconds()/ours.Wall.Seconds())
	peak := formattest.PeakHeap(formattest.Large(1, rounds+2, 2*n), func(b record.Batch) { Deliver(t, sink, b) })
	t.Logf("%s: peak heap %d MiB with a batch of %d MiB", d.Kind.Name, peak>>20, 2*n>>10)
}
