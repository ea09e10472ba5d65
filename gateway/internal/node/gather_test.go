package node

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// HARD-CASES 113, 114, 115 and 163.
func TestARunIsDrainedRestoredAndRewound(t *testing.T) {
	t.Parallel()
	const gather = "gather.time = '1h'\n"
	p, b := tracedPlace(t)
	p.sinks = strings.Replace(p.sinks, "[sinks.rows]\n", "[sinks.rows]\n"+gather, 1) + p.fileSink("large", gather)
	p.save()
	r := p.up()
	p.take(r, b, 0, 1)
	r.stop()
	p.copied("large", "backup")
	r = p.up()
	p.take(r, b, 1, 1)
	for n := 2; n < 5; n++ {
		b.produce("clicks", 0, numbers(n, 1)...)
		r.awaitDelivered("files", int64(n)+1)
	}
	if s := r.awaitSink("large", "gathering"); s.Behind != 3 || s.BehindSeconds != 0 || s.GathersUntil == nil {
		t.Errorf("the status says %+v", s)
	}
	if _, err := r.Drain(t.Context(), api.DrainOrder{}); err != nil {
		t.Fatal(err)
	}
	r.awaitCaughtUp()
	r.stop()

	p.move("large", "lost")
	p.move("backup", "large")
	p.sinks = strings.ReplaceAll(p.sinks, gather, "")
	p.save()
	r = p.up()
	done := r.rewindRows(api.RewindOrder{To: "0-4"})
	if want := []api.RewoundPartition{{Topic: "clicks", First: 2, Last: 4}}; done.To != "0-3" || !slices.Equal(done.Partitions, want) {
		t.Errorf("the rewind says %+v", done)
	}
	r.rewindRows(api.RewindOrder{Undo: true})
	p.execute(r.rewindRows(api.RewindOrder{To: "0-5"}).Statements...)
	r.resumeRewound("rows", "")
	await.That(t, "the restored sink to be filled", func() bool { return len(p.values("large")) >= 5 })
	r.awaitCaughtUp()
	r.stop()
	p.wantRowsOnce(numbers(0, 5))
	p.wantValues("large", numbers(0, 5))
	if files, _ := filepath.Glob(p.path("large/batch-*")); len(files) != 3 {
		t.Errorf("the files are %v", files)
	}
}
