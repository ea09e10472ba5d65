package webhook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

func at(url string) *Settings {
	s := defaults()
	s.URL = sinks.Secret(url)
	return s
}

func TestTheContract(t *testing.T) {
	sinktest.Run(t, func(t testing.TB) *sinktest.Harness {
		file, err := os.Create(t.TempDir() + "/bodies")
		bulktest.Check(t, err)
		t.Cleanup(func() { _ = file.Close() })
		return bulktest.Harness(t, bulktest.Destination{
			Kind: Kind(),
			Server: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if body, err := io.ReadAll(r.Body); err == nil {
					_, _ = file.Write(body)
				}
			}),
			Settings: func(url string) sinks.Settings {
				s := at(url)
				s.MaxRecords = 4
				return s
			},
			Read: func(t testing.TB) []byte {
				all, err := os.ReadFile(file.Name())
				bulktest.Check(t, err)
				return all
			},
		})
	})
}

// receiver takes the bodies to which its rule answers 200.
type receiver struct {
	url string

	mu        sync.Mutex
	rule      func(body string) int
	heedsKeys bool
	keys      map[string]bool
	requests  []*http.Request
	bodies    []string
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{rule: rejectsBad, keys: map[string]bool{}}
	r.url = bulktest.Serve(t, func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.requests = append(r.requests, request)
		key := request.Header.Get("Idempotency-Key")
		if status := r.rule(string(body)); status != http.StatusOK {
			http.Error(w, "not to my taste", status)
		} else if !r.heedsKeys || !r.keys[key] {
			r.keys[key], r.bodies = true, append(r.bodies, string(body))
		}
	})
	return r
}

func rejectsBad(body string) int {
	if strings.Contains(body, "bad") {
		return http.StatusUnprocessableEntity
	}
	return http.StatusOK
}

func always(status int) func(string) int { return func(string) int { return status } }

func (r *receiver) records() []string { return strings.Fields(strings.Join(r.bodies, " ")) }

func numbers(n int) (values []string) {
	for i := range n {
		values = append(values, fmt.Sprint(i))
	}
	return values
}

// HARD-CASES 127 and 129. Without restarts, nothing repeats even if the server ignores keys.
func TestEachRecordArrivesOnceOrIsRefused(t *testing.T) {
	r := newReceiver(t)
	rapid.Check(t, func(rt *rapid.T) {
		s := at(r.url)
		s.MaxRecords, s.InFlight = rapid.IntRange(1, 20).Draw(rt, "maxRecords"), rapid.IntRange(1, 3).Draw(rt, "inFlight")
		s.Format, s.RefuseOn = rapid.SampledFrom([]format{jsonl, single}).Draw(rt, "format"), []int{422}
		values := rapid.SliceOfN(rapid.SampledFrom([]string{"1", "1", "2", "3", `"bad"`, "{"}), 0, 40).Draw(rt, "values")
		failures, limit := rapid.SliceOfN(rapid.IntRange(1, 30), 0, 5).Draw(rt, "failures"), rapid.IntRange(6, 60).Draw(rt, "limit")
		r.heedsKeys, r.keys, r.requests, r.bodies = rapid.Bool().Draw(rt, "restarts"), map[string]bool{}, nil, nil
		r.rule = func(body string) int {
			if slices.Contains(failures, len(r.requests)) {
				return http.StatusForbidden
			}
			if len(body) > limit {
				return http.StatusRequestEntityTooLarge
			}
			return rejectsBad(body)
		}
		var good []string
		var bad, refused []int64
		for i, value := range values {
			if value == `"bad"` || value == "{" {
				bad = append(bad, int64(1000+i))
			} else {
				good = append(good, value)
			}
		}
		settle := func(_ context.Context, list []sinks.Refusal) error {
			for _, one := range list {
				refused = append(refused, one.Offset)
			}
			return nil
		}
		sink := bulktest.Open(t, s, nil)
		for try := 0; sink.Deliver(t.Context(), bulktest.Batch(1, values...), settle) != nil; try++ {
			if try == len(failures) {
				rt.Fatal("more attempts fail than requests")
			}
			if r.heedsKeys {
				bulktest.Check(t, sink.Close())
				sink = bulktest.Open(t, s, nil)
			}
		}
		bulktest.Check(t, sink.Close())
		got := r.records()
		if s.InFlight > 1 {
			slices.Sort(got)
			slices.Sort(good)
		}
		if !slices.Equal(got, good) || !slices.Equal(refused, bad) {
			rt.Fatalf("got %v and refused %v, want %v and %v", got, refused, good, bad)
		}
	})
}

// HARD-CASES 129.
func TestAKeyChangesWithTheBodyAndWithARewind(t *testing.T) {
	r := newReceiver(t)
	r.heedsKeys = true
	sink := bulktest.Open(t, at(r.url), nil)
	for _, b := range []sinks.Batch{bulktest.Batch(1, "1"), bulktest.Batch(1, "1"), bulktest.Batch(1, "2"), bulktest.Batch(2, "1")} {
		bulktest.Deliver(t, sink, b, nil)
	}
	bulktest.Deliver(t, bulktest.Rewind(t, sink), bulktest.Batch(1, "2"), nil)
	bulktest.Equal(t, "records", r.records(), []string{"1", "2", "1", "2"})
}

// HARD-CASES 130.
func TestAWrongAddressOrTokenRefusesNothing(t *testing.T) {
	for status, words := range map[int]string{
		301: "set url to the final address", 400: "rejects every request", 401: "check the credentials", 403: "check the credentials", 404: "check the url",
		405: "check the url", 409: "not to my taste", 415: "check the format", 422: "rejects every request", 429: "429", 500: "500",
	} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()
			r := newReceiver(t)
			sink := bulktest.Open(t, at(r.url), nil)
			for seq, values := range [][]string{numbers(1), numbers(900)} { // after a success too
				r.rule, r.requests, r.bodies = always(status), nil, nil
				bulktest.Waits(t, sink, bulktest.Batch(uint64(seq+1), values...), words)
				if len(r.requests) > 150 {
					t.Errorf("%d requests were made", len(r.requests))
				}
				r.rule = rejectsBad
				bulktest.Deliver(t, sink, bulktest.Batch(uint64(seq+1), values...), nil)
				bulktest.Equal(t, "records", r.records(), values)
			}
		})
	}
}

func TestABatchOfOnlyBadRecords(t *testing.T) {
	r, refused := newReceiver(t), bulktest.Refused{0: "not to my taste"}
	s := at(r.url)
	bulktest.Deliver(t, bulktest.Open(t, s, nil), bulktest.Batch(1, `"bad"`), refused)

	s.Format = single
	sink := bulktest.Open(t, s, nil)
	bulktest.Waits(t, sink, bulktest.Batch(1, `"bad"`), "refuseOn")
	bulktest.Deliver(t, sink, bulktest.Batch(1, `"bad"`, "1"), refused)
	bulktest.Deliver(t, sink, bulktest.Batch(2, `"bad"`), refused)
	dropping := bulktest.Batch(3, `"bad"`)
	dropping.DropsRefused = true
	bulktest.Waits(t, sink, dropping, "refuseOn")
	s.RefuseOn = []int{422}
	bulktest.Deliver(t, bulktest.Open(t, s, nil), dropping, refused)
}

func TestABlockedSinkRepeatsNothingAndKeepsTheOrder(t *testing.T) {
	r, values := newReceiver(t), slices.Insert(numbers(20), 11, `"bad"`)
	s := at(r.url)
	s.MaxRecords = 8
	sink, b, blocked := bulktest.Open(t, s, nil), bulktest.Batch(1, values...), errors.New("blocked")
	block := func(context.Context, []sinks.Refusal) error { return blocked }
	b.Blocks = true
	for range 3 {
		bulktest.Says(t, sink.Deliver(t.Context(), b, block), "blocked")
		bulktest.Equal(t, "records", r.records(), values[:11])
	}
	r.rule = always(http.StatusOK)
	bulktest.Deliver(t, sink, b, nil)
	b = bulktest.Batch(2, "1", "no JSON", "2")
	b.Blocks = true
	bulktest.Says(t, sink.Deliver(t.Context(), b, block), "blocked")
	bulktest.Equal(t, "records", r.records(), values)
}

func TestABusyServerIsAskedAgain(t *testing.T) {
	statuses := make(chan int, 3)
	for _, status := range []int{503, 204, 429} {
		statuses <- status
	}
	close(statuses)
	sink := bulktest.Open(t, at(bulktest.Serve(t, func(w http.ResponseWriter, _ *http.Request) {
		status, expected := <-statuses
		if !expected {
			t.Error("a request comes before its time")
		} else if status == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", "3600")
		}
		w.WriteHeader(status)
	})), nil)
	bulktest.Deliver(t, sink, bulktest.Batch(1, "1"), nil)
	for range 2 {
		bulktest.Waits(t, sink, bulktest.Batch(2, "1"), "the server requested a pause with Retry-After")
	}
}
