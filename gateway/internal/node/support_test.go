package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

func TestAStuckNodeStillGivesItsGoroutines(t *testing.T) {
	t.Parallel()
	r := newPlace(t, newBroker(t, 1, "clicks"), "clicks").up()
	local := r.localLanes()[0]
	local.mu.Lock()
	defer local.mu.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	made := make(chan api.SupportReport, 1)
	go func() { made <- r.supportReport(ctx) }()
	await.That(t, "the report", func() bool { return len(made) > 0 })
	report := <-made
	if report.Files["goroutine.txt"] == "" || !strings.Contains(strings.Join(report.Missing, "\n"), "status.json") {
		t.Errorf("the report has %d files, and lacks %q", len(report.Files), report.Missing)
	}
}
