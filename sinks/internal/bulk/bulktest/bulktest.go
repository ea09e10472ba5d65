// Package bulktest provides the helpers that are shared by the tests of the sink kinds built on
// package bulk.
package bulktest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

// Check ends the test after an error.
func Check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// Equal compares two values. An empty list equals nil.
func Equal[T any](tb testing.TB, what string, got, want T) {
	tb.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		tb.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func envOf(tb testing.TB, m *sinks.Mapping) (sinks.Env, sinks.Setup) {
	tb.Helper()
	if m == nil {
		return sinks.Env{}, sinks.Setup{}
	}
	program, err := mapping.Compile(*m)
	if err == nil && m.Schema != nil {
		program, err = program.WithSchema(tb.Context())
	}
	Check(tb, err)
	return sinks.Env{Mapper: program}, sinks.Setup{Mapping: *m}
}

// Problems returns what `forebay validate` would say of the settings. m may be nil.
func Problems(tb testing.TB, s sinks.Settings, m *sinks.Mapping) (text string) {
	tb.Helper()
	env, setup := envOf(tb, m)
	s.Validate(setup, func(key, format string, args ...any) { text += key + ": " + fmt.Sprintf(format, args...) + "\n" })
	if _, err := s.Check(tb.Context(), env); err != nil {
		text += err.Error()
	}
	return text
}

// Make builds a sink of valid settings. It is closed with the test.
func Make(tb testing.TB, s sinks.Settings, m *sinks.Mapping) sinks.Sink {
	tb.Helper()
	Equal(tb, "problems", Problems(tb, s, m), "")
	env, _ := envOf(tb, m)
	sink, err := s.New(env)
	Check(tb, err)
	tb.Cleanup(func() { Check(tb, sink.Close()) })
	return sink
}

// Open is Make, and opens the sink for term 1.
func Open(tb testing.TB, s sinks.Settings, m *sinks.Mapping) sinks.Sink {
	tb.Helper()
	sink := Make(tb, s, m)
	Check(tb, sink.Open(tb.Context(), sinktest.Identity(1, 1)))
	return sink
}

// Rewind opens a sink as after its first rewind.
func Rewind(tb testing.TB, sink sinks.Sink) sinks.Sink {
	tb.Helper()
	id := sinktest.Identity(1, 1)
	id.Rewinds = 1
	Check(tb, sink.Close())
	Check(tb, sink.Open(tb.Context(), id))
	return sink
}

// Batch has a record for each value, from offset 1000 × seq on. "nil KEY" is a tombstone.
func Batch(seq uint64, values ...string) sinks.Batch {
	recs := sinktest.Records(1000*int64(seq), len(values))
	for i, value := range values {
		recs[i].Value = []byte(value)
		if key, ok := strings.CutPrefix(value, "nil "); ok {
			recs[i].Key, recs[i].Value = []byte(key), nil
		}
	}
	return sinktest.NewBatch(1, seq, recs)
}

// Refused has, by a record's index in its [Batch], words of the reason.
type Refused map[int64]string

// Deliver expects a delivery to succeed with exactly these refusals.
func Deliver(tb testing.TB, sink sinks.Sink, b sinks.Batch, want Refused) {
	tb.Helper()
	got := Refused{}
	Check(tb, sink.Deliver(tb.Context(), b, func(_ context.Context, refused []sinks.Refusal) error {
		for _, r := range refused {
			i := r.Offset % 1000
			got[i] = r.Reason
			if want[i] != "" && strings.Contains(r.Reason, want[i]) {
				got[i] = want[i]
			}
		}
		return nil
	}))
	Equal(tb, "refused", got, want)
}

// Waits expects a temporary error with these words, before any record is refused.
func Waits(tb testing.TB, sink sinks.Sink, b sinks.Batch, words string) {
	tb.Helper()
	Says(tb, sink.Deliver(tb.Context(), b, func(_ context.Context, refused []sinks.Refusal) error {
		tb.Errorf("the batch is settled, with the refusals %v", refused)
		return nil
	}), words)
}

// Says expects a temporary error with these words.
func Says(tb testing.TB, err error, words string) {
	tb.Helper()
	if err == nil || sinks.IsPermanent(err) || !strings.Contains(err.Error(), words) {
		tb.Errorf("got %v, want a temporary error with %q", err, words)
	}
}
