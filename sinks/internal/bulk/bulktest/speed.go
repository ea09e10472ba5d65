package bulktest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/sinktest"
)

const speedRounds = 5

// Measures skips the test unless measurements were asked for.
func Measures(tb testing.TB) {
	tb.Helper()
	if os.Getenv("FOREBAY_BENCH") == "" {
		tb.Skip("skipped: measures; run it with `make bench NAME=sinks`")
	}
}

// Race compares an open sink with a loop over net/http that posts the same records unchecked, in
// requests of the same size. A record is JSON of about 300 bytes: id, at, user, price and note.
type Race struct {
	Name    string
	Sink    sinks.Sink
	Options bulk.Options
	Records int
	// URL is that of the loop. Before appends what precedes a record there, and may be nil.
	URL    string
	Before func(dst []byte, n int64) []byte

	rests [][]byte
	sent  int64
}

// each makes n records that no earlier call has made.
func (r *Race) each(n int, fn func(*sinks.Record) error) (err error) {
	rec := sinks.Record{Topic: "orders"}
	for ; n > 0 && err == nil; n-- {
		r.sent++
		rec.Offset, rec.Value = r.sent, strconv.AppendInt(append(rec.Value[:0], `{"id":`...), r.sent, 10)
		rec.Value = append(rec.Value, r.rests[r.sent%int64(len(r.rests))]...)
		err = fn(&rec)
	}
	return err
}

func (r *Race) bare(t *testing.T) {
	var body []byte
	records := 0
	post := func() {
		answer, err := http.Post(r.URL, "application/x-ndjson", bytes.NewReader(body))
		Check(t, err)
		defer answer.Body.Close()
		if text, _ := io.ReadAll(answer.Body); answer.StatusCode != http.StatusOK || bytes.Contains(text, []byte(`"errors":true`)) {
			t.Fatalf("%s: %.500s", answer.Status, text)
		}
		body, records = body[:0], 0
	}
	Check(t, r.each(r.Records, func(rec *sinks.Record) error {
		if records == r.Options.MaxRecords || len(body) >= int(r.Options.MaxBytes) {
			post()
		}
		if r.Before != nil {
			body = r.Before(body, rec.Offset)
		}
		body, records = append(append(body, rec.Value...), '\n'), records+1
		return nil
	}))
	post()
}

func (r *Race) deliver(t *testing.T, n int, watch func()) {
	b := sinktest.NewBatch(1, uint64(r.sent), nil)
	b.Read = func(_ context.Context, fn func(*sinks.Record) error) (err error) {
		for part := 0; part < 10 && err == nil; part++ {
			err = r.each(n/10, fn)
			watch()
		}
		return err
	}
	Deliver(t, r.Sink, b, nil)
}

// Run logs the rates, and the live heap with a batch of two sizes.
func (r *Race) Run(t *testing.T) {
	scale, err := strconv.ParseFloat(cmp.Or(os.Getenv("FOREBAY_BENCH_SCALE"), "1"), 64)
	Check(t, err)
	r.Records = max(1, int(float64(r.Records/10)*scale)) * 10
	random := rand.New(rand.NewPCG(1, 1))
	for i := range 4096 {
		rest := fmt.Appendf(nil, `,"at":"2026-03-01T10:%02d:%02d.%03dZ","user":"user-%d","price":%d.%02d,"note":"`, i%60, i%59, i%1000, i, i%500, i%100)
		for range 30 {
			rest = fmt.Appendf(rest, "w%05d ", random.IntN(20_000))
		}
		r.rests = append(r.rests, append(rest, `"}`...))
	}
	rate := func(work func()) float64 {
		began := time.Now()
		work()
		return float64(r.Records) / time.Since(began).Seconds()
	}
	var ours, theirs, ratios []float64
	for round := range speedRounds + 1 { // round 0 warms the server up
		bare, sink := rate(func() { r.bare(t) }), rate(func() { r.deliver(t, r.Records, func() {}) })
		if round > 0 {
			ours, theirs, ratios = append(ours, sink), append(theirs, bare), append(ratios, sink/bare)
		}
	}
	median := func(of []float64) float64 { return slices.Sorted(slices.Values(of))[len(of)/2] }
	t.Logf("%s: sink %.0f records/s, bare %.0f, median ratio %.2f of %.2f", r.Name, median(ours), median(theirs), median(ratios), ratios)
	for _, n := range []int{r.Records, 5 * r.Records} {
		var peak uint64
		r.deliver(t, n, func() {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			peak = max(peak, m.HeapAlloc)
		})
		t.Logf("%s: live heap %d MiB with a batch of %d records", r.Name, peak>>20, n)
	}
}
