package webhook

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"forebay/internal/poison"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

// shortLog gives out batches as the batcher does.
type shortLog struct {
	batches  [][]sinks.Record
	excluded []int64
	slot     sinks.Slot
}

func (l *shortLog) reader(from, to int) func(context.Context, func(*sinks.Record, sinks.Presence) error) error {
	return func(_ context.Context, fn func(*sinks.Record, sinks.Presence) error) error {
		for at := from; at < to; at++ {
			for i, rec := range l.batches[at] {
				l.slot = sinks.Slot{Seq: uint64(at + 1), Index: int64(i)}
				presence := sinks.Included
				if slices.Contains(l.excluded, rec.Offset) {
					presence = sinks.Excluded
				}
				if err := fn(&rec, presence); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

func (l *shortLog) batch(at int) sinks.Batch {
	b := sinktest.NewBatch(1, uint64(at+1), nil)
	b.SetReader(l.reader(at, at+1))
	b.Slot = func() sinks.Slot { return l.slot }
	return b
}

// deliverAll skips each record that a search names, after it has tried later records.
func (l *shortLog) deliverAll(t *rapid.T, sink sinks.Sink) {
	for at := 0; at < len(l.batches); {
		err := sink.Deliver(t.Context(), l.batch(at), sinktest.Accept)
		if err == nil {
			at++
			continue
		}
		failure, ok := errors.AsType[*sinks.UnexplainedError](err)
		if !ok {
			t.Fatal(err)
		}
		search := poison.Search{Batch: l.batch(at), Later: l.reader(at+1, len(l.batches)), Deliver: sink.Deliver}
		search.Rand = func() float64 { return rapid.Float64Range(0, 0.99).Draw(t, "chance") }
		found, err := search.Find(t.Context(), failure)
		if err == nil {
			err = search.Compare(t.Context(), found)
		}
		if err != nil {
			t.Fatal(err)
		}
		l.excluded = append(l.excluded, found.Suspects[0].Offset)
	}
}

// forbidsBad gives a status that, unlike 500, is not repeated within an attempt.
func forbidsBad(body string) int {
	if strings.Contains(body, "bad") {
		return http.StatusForbidden
	}
	return http.StatusOK
}

// The server ignores idempotency keys. The order is by Kafka's key, or by the URL.
func TestTheSearchRepeatsNothingAndKeepsEachKeysOrder(t *testing.T) {
	r := newReceiver(t)
	r.rule = forbidsBad
	rapid.Check(t, func(rt *rapid.T) {
		r.bodies = nil
		s := at(r.url)
		s.MaxRecords = rapid.IntRange(1, 9).Draw(rt, "maxRecords")
		s.Format = rapid.SampledFrom([]format{jsonl, single}).Draw(rt, "format")
		byURL := rapid.Bool().Draw(rt, "by URL")
		var m *sinks.Mapping
		if byURL {
			s.URL += "/{meta.id}"
			m = &sinks.Mapping{Columns: []sinks.Column{{Name: "meta.id", Value: "topic"}}}
		}
		records := sinktest.Records(0, rapid.IntRange(1, 24).Draw(rt, "records"))
		var bad []int64
		want := map[string][]string{}
		for i := range records {
			rec := &records[i]
			key := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(rt, "key")
			rec.Key = []byte(key)
			if byURL {
				rec.Topic, rec.Key = key, nil
			}
			rec.Value = fmt.Appendf(nil, `"%s%d"`, key, i)
			if rapid.IntRange(0, 5).Draw(rt, "health") == 0 {
				rec.Value = []byte(`"bad"`)
				bad = append(bad, rec.Offset)
			} else {
				want[key] = append(want[key], string(rec.Value))
			}
		}
		log := shortLog{batches: slices.Collect(slices.Chunk(records, rapid.IntRange(1, 12).Draw(rt, "batch")))}
		log.deliverAll(rt, bulktest.Open(t, s, m))
		got := map[string][]string{}
		for _, value := range r.records() {
			got[value[1:2]] = append(got[value[1:2]], value)
		}
		if !slices.Equal(log.excluded, bad) || fmt.Sprint(got) != fmt.Sprint(want) {
			rt.Fatalf("the server has %v without %v, want %v without %v", got, log.excluded, want, bad)
		}
	})
}

// deliverThroughOutage searches after each failure as the batcher does, and skips nothing.
func (l *shortLog) deliverThroughOutage(t *testing.T, sink sinks.Sink, random *rand.Rand) {
	for at := 0; at < len(l.batches); {
		err := sink.Deliver(t.Context(), l.batch(at), sinktest.Accept)
		if err == nil {
			at++
			continue
		}
		failure, ok := errors.AsType[*sinks.UnexplainedError](err)
		if !ok {
			t.Fatal(err)
		}
		search := poison.Search{
			Batch: l.batch(at), Later: l.reader(at+1, len(l.batches)), Deliver: sink.Deliver, Rand: random.Float64, Order: poison.ByPartition,
		}
		found, err := search.Find(t.Context(), failure)
		if err == nil {
			err = search.Compare(t.Context(), found)
		}
		if err != nil && !errors.Is(err, poison.ErrPasses) {
			t.Fatal(err)
		}
	}
}

// The server ignores idempotency keys. The longest outage spans at least two whole searches.
func TestPartitionsStayInOrderWhereverAnOutageEnds(t *testing.T) {
	const longestOutage = 24
	r := newReceiver(t)
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := at(r.url)
		s.MaxRecords = 1 + random.IntN(6)
		s.Format = []format{jsonl, single}[seed%2]
		records := sinktest.Records(0, 12)
		want := map[byte][]string{}
		for i := range records {
			rec := &records[i]
			rec.Key, rec.Partition = nil, random.Int32N(1+int32(seed%3))
			rec.Value = fmt.Appendf(nil, "%d%02d", 1+rec.Partition, i)
			want[rec.Value[0]] = append(want[rec.Value[0]], string(rec.Value))
		}
		log := shortLog{batches: slices.Collect(slices.Chunk(records, 1+random.IntN(12)))}
		healthy := random.IntN(3)
		for failures := 1; failures <= longestOutage; failures++ {
			r.requests, r.bodies = nil, nil
			r.rule = func(string) int {
				if n := len(r.requests) - healthy; n > 0 && n <= failures {
					return http.StatusForbidden
				}
				return http.StatusOK
			}
			log.deliverThroughOutage(t, bulktest.Open(t, s, nil), random)
			got := map[byte][]string{}
			for _, value := range r.records() {
				got[value[0]] = append(got[value[0]], value)
			}
			bulktest.Equal(t, fmt.Sprintf("seed %d, after %d failures", seed, failures), got, want)
		}
	}
}

func TestKeysSurviveARefusalAndARestart(t *testing.T) {
	r := newReceiver(t)
	r.heedsKeys = true
	s := at(r.url)
	s.MaxRecords = 4
	log := shortLog{batches: [][]sinks.Record{sinktest.Records(0, 10)}}
	log.batches[0][1].Value = []byte(`"bad"`)
	bulktest.Deliver(t, bulktest.Open(t, s, nil), log.batch(0), bulktest.Refused{1: "422"})
	log.excluded = []int64{1}
	bulktest.Deliver(t, bulktest.Open(t, s, nil), log.batch(0), nil)
	bulktest.Equal(t, "records", len(r.records()), 9)
}

func TestWhichStatusesStartASearch(t *testing.T) {
	for f, want := range map[format][]int{jsonl: {403, 404, 500}, single: {403, 404, 409, 500, 502, 504}} {
		s := defaults()
		s.Format = f
		var got []int
		for _, status := range []int{301, 401, 403, 404, 408, 409, 429, 500, 502, 503, 504} {
			if s.isUnexplained(status) {
				got = append(got, status)
			}
		}
		bulktest.Equal(t, string(f), got, want)
	}
}

// The records have no keys, and the URLs of writes and deletes differ.
func TestADeleteOvertakesNoRecord(t *testing.T) {
	r := newReceiver(t)
	r.rule = forbidsBad
	s := at(r.url)
	s.DeleteURL = s.URL + "/{meta.id}"
	s.DeleteOnNil = true
	sink := bulktest.Open(t, s, &sinks.Mapping{Columns: []sinks.Column{{Name: "meta.id", Value: "partition"}}})
	b := sinktest.NewBatch(1, 1, []sinks.Record{{Value: []byte(`"bad"`)}, {Offset: 1}, {Offset: 2, Value: []byte("2")}})
	search := poison.Search{Batch: b, Deliver: sink.Deliver}
	found, err := search.Find(t.Context(), new(sinks.UnexplainedError))
	bulktest.Check(t, err)
	bulktest.Check(t, search.Compare(t.Context(), found))
	bulktest.Equal(t, "evidence", found.Evidence, poison.Untested)
	bulktest.Equal(t, "requests that passed", len(r.bodies), 0)
}

func TestARewoundChunkIsNotHalvedAroundManyRefusals(t *testing.T) {
	r := newReceiver(t)
	log := shortLog{batches: [][]sinks.Record{sinktest.Records(0, 40)}}
	for n := range int64(20) {
		log.excluded = append(log.excluded, 2*n)
	}
	bulktest.Deliver(t, bulktest.Rewind(t, bulktest.Open(t, at(r.url), nil)), log.batch(0), nil)
	bulktest.Equal(t, "requests", len(r.bodies), 1)
	bulktest.Equal(t, "records", len(r.records()), 20)
}
