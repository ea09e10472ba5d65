package continuous

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

var quiet = slog.New(slog.DiscardHandler)

// memoryLog fails once it has accepted a number of writes, if that is not negative.
type memoryLog struct {
	values map[string]string
	writes int
}

func (l *memoryLog) Value(key string) (string, bool) {
	text, found := l.values[key]
	return text, found
}

func (l *memoryLog) Set(_ context.Context, key, text string) error {
	if l.writes == 0 || len(text) > state.MaxValue {
		return errors.New("not stored")
	}
	l.writes--
	l.values[key] = text
	if text == "" {
		delete(l.values, key)
	}
	return nil
}

func manySinks(next uint64) map[string]*progress {
	all := map[string]*progress{}
	for i := range 330 {
		all[fmt.Sprint("sink", i)] = &progress{Next: []uint64{next, next}, Doubt: spans{{First: next, End: next + 1}, {}}}
	}
	return all
}

func TestACrashDuringASaveLeavesEachSinkOldOrNew(t *testing.T) {
	for writes := range groups + 1 {
		log := &memoryLog{values: map[string]string{}, writes: groups + writes}
		s := newStore(log, quiet)
		before, after := manySinks(1), manySinks(2)
		s.save(t.Context(), before)
		s.save(t.Context(), after)
		loaded := newStore(log, quiet).load()
		for name := range after {
			if !cmp.Equal(loaded[name], before[name]) && !cmp.Equal(loaded[name], after[name]) {
				t.Fatalf("after %d writes, %s is %+v", writes, name, loaded[name])
			}
		}
		log.writes = groups - writes
		s.save(t.Context(), after)
		if diff := cmp.Diff(after, newStore(log, quiet).load()); diff != "" {
			t.Fatalf("after %d writes and a retry: %s", writes, diff)
		}
	}
}

func TestLargeFindingsAreStoredWithoutTheirDetails(t *testing.T) {
	log, all := &memoryLog{values: map[string]string{}, writes: -1}, manySinks(1)
	for _, p := range all {
		p.Finding = &finding{Differences: []difference{{Kind: audit.Absent, Count: 3, Ranges: []record.Range{{Topic: strings.Repeat("t", 2000)}}}}}
	}
	newStore(log, quiet).save(t.Context(), all)
	loaded := newStore(log, quiet).load()
	for name := range all {
		if p := loaded[name]; p == nil || p.Finding.Differences[0].Count != 3 || p.Doubt.isEmpty() {
			t.Fatalf("%s is %+v", name, p)
		}
	}
}

func TestStoredProgressOfFormatOneOpensAndNewerOnesStay(t *testing.T) {
	const newer = `{"format":2}`
	log := &memoryLog{writes: -1, values: map[string]string{
		keyOf(groupOf("a")): `{"format":1,"sinks":{"a":{"next":[7],"doubt":[{"first":3,"end":5}],"finding":{"differences":[{"kind":"absent","count":2}]}}}}`,
		keyOf(groupOf("b")): newer,
	}}
	s := newStore(log, quiet)
	want := &progress{Next: []uint64{7}, Doubt: spans{{First: 3, End: 5}}, Finding: &finding{Differences: []difference{{Kind: audit.Absent, Count: 2}}}}
	if diff := cmp.Diff(map[string]*progress{"a": want}, s.load()); diff != "" {
		t.Error(diff)
	}
	s.save(t.Context(), map[string]*progress{"b": {}})
	if diff := cmp.Diff(map[string]string{keyOf(groupOf("b")): newer}, log.values); diff != "" {
		t.Error(diff)
	}
}

func TestAnAuditThatCannotKeepUpTakesTheNewestDeliveries(t *testing.T) {
	if got := fairShare([]int64{5000, 10, 0, 3000}, 1010); got != 500 {
		t.Errorf("the two busy sinks get %d records each, want 500", got)
	}
	in := spans{{First: 1, End: 4}, {First: 1, End: 3}}
	one := func(lane int, seq uint64) delivery {
		return delivery{lane: lane, Span: audit.Span{First: seq, End: seq + 1}, records: 100}
	}
	all := []delivery{one(0, 1), one(1, 1), one(0, 2), one(1, 2), one(0, 3)}
	for limit, want := range map[int64]spans{
		1:    {{First: 3, End: 4}, {First: 3, End: 3}},
		299:  {{First: 3, End: 4}, {First: 2, End: 3}},
		1000: in,
	} {
		if got, _ := newest(in, all, limit); !cmp.Equal(got, want) {
			t.Errorf("with %d records, the window is %v, want %v", limit, got, want)
		}
	}
}

func TestTheRateIsKeptAndASlowDestinationRests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := newPacer(), time.Now()
		p.setRate(1000, false)
		for range 100 {
			if err := p.wait(t.Context(), quick, 250); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took < (25_000-paceBurst)*time.Millisecond {
			t.Errorf("25,000 records took %v at 1,000 per second", took)
		}
	})
	if scan, indexed := restAfter(time.Minute, 10), restAfter(time.Second, 100_000); scan < 19*time.Minute || indexed != 0 {
		t.Errorf("a table rests for %v after a scan, and for %v after a quick read", scan, indexed)
	}
}

func TestOnlyAnAuditThatHasWorkedCanStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{setup: Setup{File: &config.File{Config: config.Default()}}}
		never, earlier := newSink("never", nil, quiet), newSink("earlier", &progress{VerifiedTo: time.Now()}, quiet)
		for _, s := range []*sink{never, earlier} {
			s.fail("no connection to "+record.Private("secret"), false)
		}
		if r := earlier.report(w); r.State != api.AuditVerified || r.Stalled {
			t.Errorf("after one failure: %+v", r)
		}
		<-time.After(stallFactor*w.interval() + time.Second) // virtual time
		if r := earlier.report(w); !r.Stalled || !strings.HasPrefix(r.Reason, "no connection") || strings.Contains(r.Reason, "secret") {
			t.Errorf("after a lasting failure: %+v", r)
		}
		if r := never.report(w); r.State != api.AuditUnverified || r.Stalled {
			t.Errorf("without any success: %+v", r)
		}
	})
}
