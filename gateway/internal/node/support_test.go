package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/test/await"
)

func TestAStuckNodeStillGivesItsGoroutines(t *testing.T) {
	t.Parallel()
	r := newPlace(t, newBroker(t, 1, "clicks"), "clicks").up()
	defer holdLock(r.localLanes()[0])()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	made := make(chan api.SupportReport, 1)
	go func() { made <- r.ownReport(ctx) }()
	await.That(t, "the report", func() bool { return len(made) > 0 })
	report := <-made
	if report.Files["goroutine.txt"] == "" || !strings.Contains(strings.Join(report.Missing, "\n"), "status.json") {
		t.Errorf("the report has %d files, and lacks %q", len(report.Files), report.Missing)
	}
}

// holdLock keeps a lane's lock until release is called, as a part that is stuck would.
func holdLock(local *localLane) (release func()) {
	held, released := make(chan struct{}), make(chan struct{})
	go local.Change(func(*lanes.State) {
		close(held)
		<-released
	})
	<-held
	return func() { close(released) }
}

func (r *running) ownReport(ctx context.Context) api.SupportReport {
	report, err := r.Support(ctx, "")
	if err != nil {
		r.t.Error(err)
	}
	return report
}
