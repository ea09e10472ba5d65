package whole

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/time/rate"

	"forebay/internal/api/apiclient"
	"forebay/internal/test/testserver"
)

const (
	stepTime = 45 * time.Second
	// fullLine is the line to the database at 100 %, in bytes per second.
	fullLine = 2 << 20
	// smoothed is the number of seconds whose median counts as the intake.
	smoothed = 3
)

// steps are the shares of fullLine.
var steps = []float64{1, 0.3, 1}

// A stepRun is one gateway in the experiment.
type stepRun struct {
	name         string
	backpressure bool
	deadSink     bool
	binary       string // "" for the job's

	*live
	line    *rate.Limiter
	table   string
	seconds []second
}

// second is what a gateway showed at one moment.
type second struct {
	at                time.Time // a busy machine spaces the samples unevenly
	logged, delivered int64
	logBytes          int64
	delay             float64 // the total delay of the last batch, or the age of one that waits
}

// TestBackpressure runs three gateways side by side on one topic that always has more. Each
// writes to PostgreSQL over a line of its own. The lines step from 100 % to 30 % and back.
func TestBackpressure(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: steps the speed of a sink, with and without back-pressure; run it with `make bench`")
	}
	h, database := newHarness(t), testserver.Postgres(t, testserver.Options{})
	s := scenario{records: 3_000_000, size: 128, partitions: 4, fill: letters}
	topic := h.fill(t, s)
	syscall.Sync() // or the kernel writes the topic during the first step, and slows the sink
	runs := []*stepRun{
		{name: "off"},
		{name: "on", backpressure: true},
		{name: "on, a second sink dead", backpressure: true, deadSink: true},
	}
	for _, b := range h.builds(t)[1:] {
		runs = append(runs, &stepRun{name: "on, " + b.name, backpressure: true, binary: b.path})
	}
	for _, r := range runs {
		r.start(t, h.job(t, s, topic), database.Addr)
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for _, share := range steps {
		for range int(stepTime.Seconds()) {
			var all sync.WaitGroup
			for _, r := range runs {
				r.line.SetLimit(rate.Limit(share * fullLine))
			}
			<-tick.C
			for _, r := range runs {
				all.Go(func() { r.look(t) })
			}
			all.Wait()
		}
	}
	publish(t, "backpressure", stepTable(runs))
	keep(t, "backpressure.svg", stepPlot(runs[:3]))
	for _, r := range runs {
		r.line.SetLimit(rate.Inf)
		r.wantAll(t, database.Addr)
	}
}

func (r *stepRun) start(t *testing.T, j job, database string) {
	t.Helper()
	r.line, r.table = rate.NewLimiter(fullLine, 64<<10), j.Group
	proxy := testserver.NewProxy(t, database)
	proxy.Judge(func(ctx context.Context, sent []byte) testserver.Verdict {
		_ = r.line.WaitN(ctx, len(sent)) // an error means that the proxy ends
		return testserver.Pass
	})
	sink := func(name, address string) string {
		return fmt.Sprintf("[sinks.%s.postgres]\ndsn = \"postgres://postgres@%s/postgres?sslmode=disable\"\ntable = %q\n", name, address, name)
	}
	// maxRate stands for producers that are faster than the sink.
	text := fmt.Sprintf("[node]\ndataDir = %q\nhttp = %q\ngateway = %q\n[batch]\ninterval = \"1s\"\n"+
		"[receiver]\nmaxRate = 15000\nbackpressure.enabled = %v\n[receiver.kafka]\nbrokers = [%q]\ntopics = [%q]\ngroup = %q\n",
		filepath.Join(j.Dir, "data"), j.address(1), j.Group, r.backpressure, j.Brokers, j.Topic, j.Group) + sink(r.table, proxy.Addr)
	if r.deadSink {
		text += sink("dead", j.address(2))
	}
	path := filepath.Join(j.Dir, "forebay.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	r.live = &live{plan: &plan{commands: []*exec.Cmd{exec.Command(cmp.Or(r.binary, j.Forebay), "run", "-c", path)}}, job: j, client: apiclient.New(j.address(1), "")}
	r.begin(t)
	t.Cleanup(func() { r.stop() })
	r.until(t, "the gateway to consume", r.has(0))
}

// look adds one second.
func (r *stepRun) look(t *testing.T) {
	t.Helper()
	status, err := r.client.Status(t.Context())
	if err != nil {
		t.Error(err)
		return
	}
	now := second{at: time.Now(), logBytes: status.Lanes[0].Log.Bytes}
	page, err := r.client.Batches(t.Context(), 0, 0, 500)
	if err != nil {
		t.Error(err)
		return
	}
	for _, p := range status.Lanes[0].Partitions {
		now.logged += max(0, p.Next)
	}
	for _, b := range page.Batches { // newest first
		for _, s := range b.Sinks {
			switch {
			case s.Name != r.table:
			case s.DoneAt == nil:
				now.delay = time.Since(b.CutAt).Seconds()
			case now.delivered == 0:
				now.delay = max(now.delay, s.DoneAt.Sub(b.CutAt).Seconds())
				fallthrough
			default:
				now.delivered += b.Records
			}
		}
	}
	r.seconds = append(r.seconds, now)
}

// wantAll checks that the table gets each record of the log once.
func (r *stepRun) wantAll(t *testing.T, database string) {
	t.Helper()
	db, err := pgx.Connect(t.Context(), "postgres://postgres@"+database+"/postgres")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close(t.Context()) }()
	var rows, distinct, span int64
	r.until(t, "the sink to catch up", func(ctx context.Context) bool {
		err := db.QueryRow(ctx, `select sum(n)::bigint, sum(d)::bigint, sum(s)::bigint from (select count(*) n, count(distinct "offset") d, max("offset")+1 s from `+
			r.table+` group by "partition") parts`).Scan(&rows, &distinct, &span)
		if err != nil {
			t.Fatal(err)
		}
		return rows >= r.seconds[len(r.seconds)-1].logged
	})
	t.Logf("%s: %d rows, %d lost, %d repeated", r.name, rows, span-distinct, rows-distinct)
	if rows != distinct || rows != span {
		t.Fail()
	}
}

// intake is the records per second up to second i. A slow sync of the log moves records from one
// sample to the next, also without back-pressure. A mean would count that as a swing.
func (r *stepRun) intake(i int) float64 {
	if i == 0 {
		return 0
	}
	var rates []float64
	for k := max(0, i-smoothed); k < i; k++ {
		rates = append(rates, r.intakeBetween(k, k+1))
	}
	return median(rates)
}

func (r *stepRun) intakeBetween(first, last int) float64 {
	from, to := r.seconds[first], r.seconds[last]
	return float64(to.logged-from.logged) / to.at.Sub(from.at).Seconds()
}

// sinkSpeeds are the speeds in each step, from a run whose sink never waits.
func sinkSpeeds(busy *stepRun) (speeds []float64) {
	n := int(stepTime.Seconds())
	for step := range steps {
		// From one delivery to another, so that only whole batches count.
		var ends []int
		for i := step*n + 10; i < (step+1)*n; i++ {
			if busy.seconds[i].delivered != busy.seconds[i-1].delivered {
				ends = append(ends, i)
			}
		}
		first, last := busy.seconds[ends[0]], busy.seconds[ends[len(ends)-1]]
		speeds = append(speeds, float64(last.delivered-first.delivered)/last.at.Sub(first.at).Seconds())
	}
	return speeds
}

func stepTable(runs []*stepRun) string {
	var out strings.Builder
	out.WriteString("| back-pressure | sink, records/s | intake in the last 15 s | intake within 10 % after | delay below 2 intervals after | delay at the end | log at the end |\n|---|---|---|---|---|---|---|\n")
	n := int(stepTime.Seconds())
	after := func(step int, good func(i int) bool) string {
		i := (step + 1) * n
		for i > step*n && good(i-1) {
			i--
		}
		if i == (step+1)*n {
			return "never"
		}
		return fmt.Sprintf("%d s", i-step*n)
	}
	for _, r := range runs {
		for step, speed := range sinkSpeeds(runs[0]) {
			end := r.seconds[(step+1)*n-1]
			fmt.Fprintf(&out, "| %s | %.0f | %.0f | %s | %s | %.1f s | %d MiB |\n", r.name, speed,
				r.intakeBetween((step+1)*n-16, (step+1)*n-1),
				after(step, func(i int) bool { return math.Abs(r.intake(i)-speed) <= speed/10 }),
				after(step, func(i int) bool { return r.seconds[i].delay < 2 }), end.delay, end.logBytes>>20)
		}
	}
	return out.String()
}

// stepPlot draws the intake and the total delay over time.
func stepPlot(runs []*stepRun) string {
	const left, width, height = 60, 675, 160
	colors := []string{"#c0392b", "#1f6fb2", "#2e8b57"}
	n, speeds := len(runs[0].seconds), sinkSpeeds(runs[0])
	var out strings.Builder
	out.WriteString(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 760 470" font-family="sans-serif" font-size="12">` +
		`<title>Intake and total delay while a sink steps its speed</title><rect width="760" height="470" fill="#fff"/>` + "\n")
	line := func(top int, most float64, style string, value func(i int) float64) {
		fmt.Fprintf(&out, `<polyline fill="none" stroke-width="1.5" %s points="`, style)
		for i := 1; i < n; i++ {
			fmt.Fprintf(&out, "%d,%.1f ", left+i*width/n, float64(top)+height*(1-min(value(i)/most, 1)))
		}
		out.WriteString("\"/>\n")
	}
	chart := func(top int, title string, most float64, value func(r *stepRun, i int) float64) {
		fmt.Fprintf(&out, `<text x="%d" y="%d" font-weight="bold">%s</text>`+"\n", left, top-10, title)
		for k := range 5 {
			y := top + height - k*height/4
			fmt.Fprintf(&out, `<path d="M%d %dh%d" stroke="#ddd"/><text x="%d" y="%d" text-anchor="end">%g</text>`+"\n", left, y, width, left-6, y+4, most*float64(k)/4)
		}
		for i := 0; i <= n; i += 15 {
			fmt.Fprintf(&out, `<text x="%d" y="%d" text-anchor="middle">%d s</text>`+"\n", left+i*width/n, top+height+16, i)
		}
		for k, r := range runs {
			line(top, most, `stroke="`+colors[k]+`"`, func(i int) float64 { return value(r, i) })
		}
	}
	chart(60, "Intake in records/s. Dashed: the sink's speed.", 16000, (*stepRun).intake)
	line(60, 16000, `stroke="#333" stroke-dasharray="4"`, func(i int) float64 { return speeds[i*len(steps)/n] })
	chart(280, "Total delay in seconds, cut off at 16", 16, func(r *stepRun, i int) float64 { return r.seconds[i].delay })
	for k, r := range runs {
		fmt.Fprintf(&out, `<text x="%d" y="20" fill="%s">back-pressure %s</text>`+"\n", left+k*150, colors[k], r.name)
	}
	return out.String() + "</svg>\n"
}
