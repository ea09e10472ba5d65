package node

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/replicate/state"
)

func TestANewSinkIsToldOfKafkasHistory(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	warns := func(sinks, want string) {
		t.Helper()
		next := *p
		next.sinks = sinks
		next.save()
		result, err := r.Reload(t.Context(), "test", true)
		told := slices.DeleteFunc(result.Warnings, func(text string) bool { return !strings.Contains(text, "backfill") })
		if got := strings.Join(told, "\n"); err != nil || !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
	more := p.sinks + p.fileSink("more", "")
	warns(more, "")
	p.save(`retention = "1h"`, `retention = "0s"`)
	r.reload()
	lane, _ := r.view()
	await.That(t, "an empty log", func() bool { return lane.KeptBatches() == 0 })
	b.expire("clicks", 0, 2)
	warns(more, `clicks/0 at offsets 2 to 9. To deliver those records too, set sinks.more.backfill = "oldest" when you add the sink`)
	warns(p.sinks+p.fileSink("more", `backfill = "oldest"`), "")
	warns(p.sinks+p.fileSink("more", `backfill = "1970-01-01T00:00:00.001Z"`), "earlier than the oldest record in Kafka")
	warns(strings.ReplaceAll(p.sinks, "sinks.files", "sinks.renamed"), "")
	warns(p.fileSink("files", `backfill = "oldest"`), "`forebay sinks backfill files --from oldest`")

	r.stop()
	p.sinks = more
	r = p.up()
	await.That(t, "the warning of a start", func() bool { return len(r.logs.lines("may be missing older records", "sinks.more.backfill")) == 1 })
}

func TestASinkThatIsAheadOfAnAdoptedLogSaysSo(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	r := newPlace(t, b, "clicks").up()
	_, lead := r.view()
	adopted := positions.AdoptedValues("files", positions.Offsets{{Topic: "clicks"}: {Next: 10}, {Topic: "unread"}: {Next: 99}})[0]
	if err := lead.Term.Set(t.Context(), adopted.Key, adopted.Value); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int64{4, 0} {
		b.produce("clicks", 0, numbers(0, 6)...)
		await.That(t, "the offsets that are left", func() bool { return r.sink("files").AheadOfLog == want })
	}
}

func TestKafkaIsWatchedForADetachedSink(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	r.awaitCaughtUp()
	p.sinks = p.fileSink("other", "")
	p.save()
	r.reload()
	b.expire("clicks", 0, 7)
	lane, lead := r.view()
	skipped := backfill.Gap{Range: record.Range{Topic: "clicks", First: 1, Last: 1}, Reason: backfill.Skipped, At: 5000}
	at := positions.Offsets{{Topic: "clicks"}: {Next: 4}}
	text, err := json.Marshal(backfill.Progress{Format: 1, Start: at, At: at, Gaps: backfill.Gaps{List: []backfill.Gap{skipped}}})
	sink, _ := lane.Sink("files")
	entry := state.Backfill{Sink: "files", Cursor: sink.Cursor, Next: sink.Cursor, Detached: true, Progress: string(text)}
	if err := errors.Join(err, lead.Term.Backfill(entry)); err != nil {
		t.Fatal(err)
	}
	b.produce("clicks", 0, "later")
	r.awaitDelivered("other", 11)
	await.That(t, "Kafka's answer", func() bool { return r.sink("files").Backfill.Retention != nil })

	families, err := r.services.metrics.Gatherer().Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		got[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
	}
	for name, want := range map[string]float64{
		"forebay_backfill_left_offsets": 7, "forebay_backfill_expired_offsets": 3, "forebay_backfill_stalled": 1, "forebay_last_gap_timestamp_seconds": 5,
	} {
		if got[name] != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
	if gaps := r.gaps(); len(gaps) != 1 || gaps[0].Sink != "files" {
		t.Errorf("the gaps are %+v", gaps)
	}
	if newest := r.batches()[0]; len(newest.Sinks) != 1 {
		t.Errorf("a batch waits for the detached sink: %+v", newest)
	}
	d, err := r.Drain(t.Context(), api.DrainOrder{DryRun: true})
	if err != nil || !strings.Contains(strings.Join(d.Obstacles, " "), "7 offsets behind): only Kafka retains") {
		t.Errorf("the drain gives %+v and %v", d, err)
	}
}
