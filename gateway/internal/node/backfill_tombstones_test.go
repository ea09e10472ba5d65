package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

// detachedFromCompacted has delivered the users 1 and 2, and was detached before 1 was deleted.
func detachedFromCompacted(t *testing.T, tombstones time.Duration) (*usersPlace, *running, api.SinkDetached) {
	t.Helper()
	p := newUsersPlace(t, 1, "")
	p.broker.configure("clicks", "cleanup.policy", "compact")
	p.broker.configure("clicks", "delete.retention.ms", fmt.Sprint(tombstones.Milliseconds()))
	r := p.up()
	p.write(0, 1, 1)
	p.write(0, 2, 2)
	p.awaitCut(r)
	r.awaitCaughtUp()
	r.detaches("rows", api.DetachOrder{}, "The tombstones of topic clicks may expire from")
	done := r.detaches("rows", api.DetachOrder{AcceptMissing: true}, "")
	p.write(0, 1, 0)
	p.write(0, 2, 3)
	p.awaitCut(r)
	return p, r, done
}

func (r *running) warnsOfMissedDeletes() bool {
	status := api.Status{Lanes: []api.Lane{{Sinks: []api.Sink{r.sink("rows")}}}}
	return slices.ContainsFunc(api.Diagnose(status, nil), func(f api.Finding) bool { return f.Kind == "sinkDeletesMissed" })
}

func TestASinkThatCatchesUpInTimeMissesNoDelete(t *testing.T) {
	t.Parallel()
	before := time.Now().Add(time.Hour - time.Millisecond)
	p, r, done := detachedFromCompacted(t, time.Hour)
	if at := done.Tombstones.At; at.Before(before) || at.After(time.Now().Add(time.Hour)) {
		t.Errorf("the deadline is %v", at)
	}
	r.resumeRewound("rows", "")
	r.awaitRowsOnTheLog()
	p.wantRowsOnce([]string{"2=3"})
	if l, _ := r.view(); backfill.DeadlineOf(l, "rows") != nil {
		t.Error("the deadline has outlasted the backfill")
	}
}

func TestNoCommandSucceedsWhileARowMayHaveMissedItsDelete(t *testing.T) {
	t.Parallel()
	p, r, _ := detachedFromCompacted(t, time.Millisecond)
	await.That(t, "the warning", r.warnsOfMissedDeletes)
	await.That(t, "the tombstone to expire", func() bool { return time.Since(p.clock) > 2*time.Millisecond })
	p.broker.k.Compact()
	r.resumeRewound("rows", "sink rows was resumed, but it may have missed deletes")
	r.awaitRowsOnTheLog()
	p.wantRowsOnce([]string{"1=1", "2=3"})
	r.stop()
	r = p.up()
	p.write(0, 3, 4)
	p.awaitCut(r)
	r.awaitCaughtUp()
	r.repairRows(oldest(), "A rewind cannot find those rows")
	r.repairRows(allOfKafka(), "1 rows, such as "+record.Private("users(id=1)"))
	if !r.warnsOfMissedDeletes() {
		t.Fatal("the warning has ended too early")
	}
	p.execute("DELETE FROM users WHERE id = 1")
	r.repairRows(allOfKafka(), "")
	p.wantRowsOnce([]string{"2=3", "3=4"})
	if r.warnsOfMissedDeletes() {
		t.Error("the warning has outlasted the repair")
	}
}

func TestAnOperatorCanAcceptMissedDeletes(t *testing.T) {
	t.Parallel()
	_, r, _ := detachedFromCompacted(t, time.Millisecond)
	await.That(t, "the warning", r.warnsOfMissedDeletes)
	preview := func(accepts api.SinkResumption) func() error {
		return func() error {
			_, err := r.PreviewResume(t.Context(), "rows", accepts)
			return err
		}
	}
	r.untilLed(preview(api.SinkResumption{}), "it may have missed deletes")
	r.untilLed(preview(api.SinkResumption{AcceptMissing: true}), "")
	r.acceptsMissing("rows")
	r.awaitRowsOnTheLog()
	if r.warnsOfMissedDeletes() {
		t.Error("the warning has outlasted its acceptance")
	}
}
