package e2e_test

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"
)

// The log never forgets a topic, so that it can detect a recreated one. A deleted partition therefore keeps
// costing what an idle one does. These limits for each partition are allowed in addition to the tolerances.
const snapshotBytesPerPartition, heapBytesPerPartition, allocatedBytesPerPartition = 200, 1 << 10, 4 << 10

// measure adds a sample to each gauge. The figures of the nodes are sums over all three.
func (a *aging) measure() {
	a.t.Helper()
	batches := a.increase("forebay_batch_cuts_total", a.total("forebay_batch_cuts_total"))
	perBatch := func(metric string) float64 { return a.increase(metric, a.total(metric)) / batches }
	statements := a.number("SELECT sum(calls) FROM pg_stat_statements")
	blocksPerBatch := func(condition string) float64 {
		blocks := a.number("SELECT sum(shared_blks_hit + shared_blks_read) FROM pg_stat_statements WHERE query !~ '^VACUUM' AND " + condition)
		return a.increase(condition, blocks) / batches
	}

	// The cost of a batch. CPU time also depends on the machine's other load, so it has the widest tolerance.
	a.trends.add("CPU milliseconds per batch", 0.5, 1000*perBatch("process_cpu_seconds_total"))
	a.trends.add("allocated bytes per batch", 0.1, perBatch("go_memstats_alloc_bytes_total")).perDay = topicsPerDay * allocatedBytesPerPartition
	a.trends.add("log bytes per batch", 0.15, perBatch("forebay_wal_appended_bytes_total"))
	a.trends.add("SQL statements per batch", 0.15, a.increase("statements", statements)/batches)
	a.trends.add("blocks of positions per batch and 100 recent topics", 0.15, 100*blocksPerBatch("query ~ 'forebay_positions'")/a.recentTopics())
	a.trends.add("PostgreSQL's other blocks per batch", 0.15, blocksPerBatch("query !~ 'forebay_positions'"))

	// Memory.
	heap, series := 0.0, 0
	for _, n := range a.g.all() {
		heap += n.liveHeap()
		series += strings.Count(n.fetch("/metrics"), "\nforebay_")
	}
	a.trends.add("live heap bytes", 0.02, heap).perDay = topicsPerDay * nodes * nodes * heapBytesPerPartition
	a.trends.add("resident bytes", 0.1, a.total("process_resident_memory_bytes"))
	a.trends.add("goroutines", 0.05, a.total("go_goroutines"))
	a.trends.add("open files", 0.1, a.total("process_open_fds"))
	a.trends.add("metric series", 0.02, float64(series))

	// Bookkeeping.
	files, bytes := diskUsage(a.g.dataDir())
	a.trends.add("files in a data directory", 0.15, files)
	a.trends.add("bytes in a data directory", 0.15, bytes)
	a.trends.add("administrative values", 0.1, a.usedValues())
	a.trends.add("bytes of the newest snapshots", 0.1, a.snapshotBytes()).perDay = topicsPerDay * nodes * snapshotBytesPerPartition
	a.trends.add("bytes of positions per recent topic", 0.1, a.number("SELECT sum(length(positions)) FROM forebay_positions")/a.recentTopics())
	a.trends.add("rows of the ledger", 0.1, a.number("SELECT count(*) FROM forebay_ledger"))
	a.trends.add("relations in PostgreSQL", 0.1, a.number("SELECT count(*) FROM pg_class"))
	a.trends.add("connections to PostgreSQL", 0.5, a.number("SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'"))

	a.exec("VACUUM FREEZE")
	a.trends.add("age of PostgreSQL's oldest transaction ID", 0.3, a.number("SELECT age(datfrozenxid) FROM pg_database WHERE datname = current_database()"))
}

func (a *aging) total(metric string) float64 {
	a.t.Helper()
	sum, err := a.g.metric(a.t.Context(), metric)
	must(a.t, err)
	return sum
}

// increase returns how much a counter has grown since the last measurement.
func (a *aging) increase(counter string, now float64) float64 {
	before := a.counters[counter]
	a.counters[counter] = now
	return now - before
}

// recentTopics counts the topics that the positions may still list. That number depends on the machine's speed.
func (a *aging) recentTopics() float64 {
	const listedFor = 10 * time.Minute
	a.deleted = slices.DeleteFunc(a.deleted, func(at time.Time) bool { return time.Since(at) > listedFor })
	return float64(len(a.topics) + len(a.deleted))
}

func (a *aging) usedValues() (used float64) {
	a.t.Helper()
	spare, err := a.g.series(a.t.Context(), "forebay_log_spare_values")
	must(a.t, err)
	for _, values := range spare {
		used += 1024 - values
	}
	return used
}

// snapshotBytes is the size of the lanes' replicated state on one node.
func (a *aging) snapshotBytes() (sum float64) {
	a.t.Helper()
	for lane := range nodes {
		names, err := filepath.Glob(filepath.Join(a.g.dataDir(), "lanes", fmt.Sprint(lane), "snapshots", "*.snap"))
		must(a.t, err)
		if len(names) > 0 {
			_, bytes := diskUsage(slices.Max(names))
			sum += bytes
		}
	}
	return sum
}

// liveHeap returns the bytes that one node has allocated after a garbage collection.
func (g *gateway) liveHeap() (bytes float64) {
	g.t.Helper()
	_, figure, _ := strings.Cut(g.fetch("/debug/pprof/heap?gc=1&debug=1"), "\n# HeapAlloc = ")
	_, err := fmt.Sscan(figure, &bytes)
	must(g.t, err)
	return bytes
}

func (g *gateway) fetch(path string) string {
	g.t.Helper()
	body, err := g.get(g.t.Context(), path)
	must(g.t, err)
	return body
}

// diskUsage skips the files that are deleted while it counts.
func diskUsage(dir string) (files, bytes float64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			if info, err := entry.Info(); err == nil {
				files, bytes = files+1, bytes+float64(info.Size())
			}
		}
		return nil
	})
	return files, bytes
}

// trend is the course of a gauge. The first third of its samples is the warm-up, in which caches and the
// log fill. The gauge keeps growing if the median of the last third exceeds that of the middle third by more
// than the tolerance. A gauge that grows steadily from zero exceeds it by two thirds.
type trend struct {
	name      string
	tolerance float64
	perDay    float64 // the growth from one sample to the next that is allowed in addition
	samples   []float64
}

func (t trend) median(third int) float64 {
	part := slices.Sorted(slices.Values(t.samples[third*len(t.samples)/3 : (third+1)*len(t.samples)/3]))
	return part[len(part)/2]
}

type trends []trend

func (ts *trends) add(name string, tolerance, sample float64) *trend {
	i := slices.IndexFunc(*ts, func(t trend) bool { return t.name == name })
	if i < 0 {
		i, *ts = len(*ts), append(*ts, trend{name: name, tolerance: tolerance})
	}
	(*ts)[i].samples = append((*ts)[i].samples, sample)
	return &(*ts)[i]
}

func (ts trends) growing() (problems []string) {
	for _, t := range ts {
		middle, last := t.median(1), t.median(2)
		if last > middle*(1+t.tolerance)+t.perDay*float64(len(t.samples))/3 {
			problems = append(problems, fmt.Sprintf("%s: grew from %.1f to %.1f; the samples are %.0f", t.name, middle, last, t.samples))
		}
	}
	return problems
}

func (ts trends) String() string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "median of\tthe first third\tthe second\tthe last")
	for _, t := range ts {
		fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%.1f\n", t.name, t.median(0), t.median(1), t.median(2))
	}
	_ = table.Flush()
	return text.String()
}

func TestOnlySteadyGrowthIsReported(t *testing.T) {
	var ts trends
	for day := range 120 {
		ts.add("leak", 0.1, float64(100+day))
		ts.add("allowed", 0, float64(100+day)).perDay = 1
		ts.add("cache", 0.1, float64(min(day, 45)))
		ts.add("sawtooth", 0.1, float64(day%5))
		ts.add("spikes", 0.1, float64(100+day*(day%7/6)))
	}
	if problems := ts.growing(); len(problems) != 1 || !strings.HasPrefix(problems[0], "leak: ") {
		t.Errorf("the problems are %q, want only the leak", problems)
	}
}
