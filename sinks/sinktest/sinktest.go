package sinktest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/sinks"
)

// Run runs the whole suite. It calls fresh for each case, to get a harness with a new, empty
// destination.
func Run(t *testing.T, fresh func(t testing.TB) *Harness) {
	t.Helper()
	cases := slices.Concat(deliveryCases(), faultCases(), claimCases(), changeCases(), recordCases(), overlapCases(),
		positionCases(), recoveryCases(), jumpCases(), poisonCases())
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := &suite{Harness: fresh(t), fresh: fresh}
			if s.Kind.Guarantee == 0 {
				t.Fatal("the harness names no kind")
			}
			c.run(t, s)
		})
	}
}

type testCase struct {
	name string
	run  func(t *testing.T, s *suite)
}

// suite is a harness with the helpers of the cases.
type suite struct {
	*Harness
	fresh func(t testing.TB) *Harness
}

// again returns the suite on another empty destination, for a case with several parts.
func (s *suite) again(t testing.TB) *suite {
	return &suite{Harness: s.fresh(t), fresh: s.fresh}
}

// open makes and opens a sink as the leader of a term would.
func (s *suite) open(t testing.TB, variant int, id sinks.Identity) sinks.Sink {
	t.Helper()
	sink := s.Make(t, variant)
	if err := sink.Open(t.Context(), id); err != nil {
		t.Fatalf("opening the sink: %v", err)
	}
	return sink
}

// closed closes a sink at the end of a case.
func closed(t testing.TB, sink sinks.Sink) {
	t.Helper()
	if err := sink.Close(); err != nil {
		t.Errorf("closing the sink: %v", err)
	}
}

// deliver delivers a batch of good records. It expects one call of settle, with no refusals.
func (s *suite) deliver(t testing.TB, sink sinks.Sink, b record.Batch) {
	t.Helper()
	if st := s.redeliver(t, sink, b); st.calls != 1 {
		t.Fatalf("delivering %v: settle was called %d times, want once", b.ID, st.calls)
	}
}

// redeliver is deliver for a batch that may be there already. The sink need not call settle.
func (s *suite) redeliver(t testing.TB, sink sinks.Sink, b record.Batch) *settler {
	t.Helper()
	st := &settler{}
	if err := sink.Deliver(t.Context(), b, st.settle); err != nil {
		t.Fatalf("delivering %v: %v", b.ID, err)
	}
	if len(st.refused) != 0 {
		t.Fatalf("delivering %v: refused %v, want nothing refused", b.ID, st.refused)
	}
	if st.calls > 1 {
		t.Fatalf("delivering %v: settle was called %d times, want at most once", b.ID, st.calls)
	}
	return st
}

// refuses expects err to be permanent and to wrap want.
func refuses(t testing.TB, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) || !sinks.IsPermanent(err) {
		t.Errorf("%s: got %v, want a permanent %q", what, err, want)
	}
}

// returnTimeout bounds a call that should return at once. It can be long, because only a broken
// sink makes a test wait for it.
const returnTimeout = 20 * time.Second

// within runs a call that must return soon.
func within(t testing.TB, what string, call func() error) error {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- call() }()
	timer := time.NewTimer(returnTimeout)
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		t.Fatalf("%s did not return within %v of its context's end", what, returnTimeout)
		return nil
	}
}

// sees expects the consumer to see exactly these records, in this order. With an at-least-once
// sink, it expects each of them at least once and no others.
func (s *suite) sees(t testing.TB, want ...[]record.Record) {
	t.Helper()
	var got []string
	for _, seen := range s.Read(t) {
		for i := range seen.Records {
			got = append(got, describe(s.kept(&seen.Records[i])))
		}
	}
	var exp []string
	for _, recs := range want {
		for i := range recs {
			exp = append(exp, describe(s.kept(&recs[i])))
		}
	}
	if s.Kind.Guarantee == sinks.ExactlyOnce {
		if diff := cmp.Diff(exp, got); diff != "" {
			t.Fatalf("the consumer sees something else (-want +got):\n%s", diff)
		}
		return
	}
	for _, e := range exp {
		if !slices.Contains(got, e) {
			t.Fatalf("the consumer does not see %s", e)
		}
	}
	for _, g := range got {
		if !slices.Contains(exp, g) {
			t.Fatalf("the consumer sees %s, which nobody sent", g)
		}
	}
}

// seesOnly is sees while a batch is not delivered. A kind that writes first may show some of it.
func (s *suite) seesOnly(t testing.TB, want ...[]record.Record) {
	t.Helper()
	if !s.Kind.WritesFirst {
		s.sees(t, want...)
	}
}

// kept returns a copy of a record with only the parts that the destination keeps.
func (s *suite) kept(r *record.Record) *record.Record {
	c := clone(r)
	if s.Keeps != nil {
		s.Keeps(&c)
	}
	return &c
}

// exactlyOnce skips the case unless the sink is exactly-once.
func (s *suite) exactlyOnce(t testing.TB) {
	t.Helper()
	if s.Kind.Guarantee != sinks.ExactlyOnce {
		t.Skip("the sink is not exactly-once")
	}
}

// atomic skips the case unless the destination takes each batch whole, and once.
func (s *suite) atomic(t testing.TB) {
	t.Helper()
	s.exactlyOnce(t)
	if s.Kind.WritesFirst {
		t.Skip("the destination knows records, not batches")
	}
}

// clean expects no leftovers in the destination.
func (s *suite) clean(t testing.TB) {
	t.Helper()
	if s.Leftovers == nil {
		return
	}
	if left := s.Leftovers(t); len(left) != 0 {
		t.Fatalf("left behind in the destination: %q", left)
	}
}

// deliverWithFault arms a fault and returns the error of the delivery that meets it. The test
// fails if the delivery never meets the fault.
func (s *suite) deliverWithFault(t testing.TB, sink sinks.Sink, point string, kind Kind, b record.Batch, st *settler) error {
	t.Helper()
	f := &Fault{Point: point, Kind: kind, Reached: make(chan struct{}), Release: make(chan struct{})}
	s.Inject(f)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if kind == Hang {
		stop := make(chan struct{})
		waiter := make(chan struct{})
		go func() {
			defer close(waiter)
			select {
			case <-f.Reached:
				cancel()
			case <-stop:
			}
		}()
		defer func() { close(stop); <-waiter; close(f.Release) }()
	}
	err := within(t, "Deliver", func() error { return sink.Deliver(ctx, b, st.settle) })
	select {
	case <-f.Reached:
	default:
		t.Fatalf("the fault at %q was never met (Deliver returned %v)", point, err)
	}
	return err
}
