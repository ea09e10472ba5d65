package whole

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"forebay/bench/internal/orders"
)

// TestParquetSinks delivers the same steady load from 300 topics to 30 and to 300 Parquet sinks on
// one node. These variables configure it:
//
//	FOREBAY_BENCH_SCALE    scales the topics, the sinks and the length of the load (default 1)
//	FOREBAY_BENCH_PROFILE  a directory for the CPU profiles
func TestParquetSinks(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: compares 30 with 300 Parquet sinks; run it with `make bench NAME=tables ONLY=ParquetSinks`")
	}
	few, seconds := scaled(t, 30, 1), scaled(t, 15, 2)
	topics := 10 * few
	var table strings.Builder
	fmt.Fprintf(&table, "\n%d records/s for %d s, spread evenly over %d topics. In each run below, every record arrived once.\n\n", steadyRate, seconds, topics)
	table.WriteString("| sinks | seconds | CPU s | peak memory, MiB | files, including the warm-up | scrape, kB |\n|---|---|---|---|---|---|\n")
	defer func() { publish(t, "parquet-sinks", table.String()) }()
	var cpu []float64
	for _, c := range []struct {
		name  string
		sinks int
	}{{"few", few}, {"many", topics}} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorkload(t, parquetFields().Append, spread{topics: topics, partitions: 1, topicOf: func(n int) int { return n % topics }})
			dirs, sinks := newParquetDirs(t, w.names, c.sinks)
			l := w.deploy(deployment{nodes: 1, Sinks: sinks})
			arrived := func(context.Context) bool { return w.arrived(dirs) }
			l.until(t, "the first file of each sink", arrived)

			keepProfile := w.startProfile(l, t.Name(), seconds)
			before, began := l.used(t), time.Now()
			w.produceSteadily(seconds)
			took := l.until(t, "all records in the files", arrived).Sub(began)
			after := l.used(t)
			keepProfile()

			w.verify(dirs)
			cpu = append(cpu, after.cpu-before.cpu)
			fmt.Fprintf(&table, "| %d | %.1f | %.2f | %d | %d | %d |\n",
				c.sinks, took.Seconds(), after.cpu-before.cpu, after.peak>>20, len(dirs.read), l.scrapeBytes(t)/1000)
		})
	}
	if len(cpu) == 2 {
		fmt.Fprintf(&table, "\nTen times as many sinks use %.2f times the CPU.\n", cpu[1]/cpu[0])
	}
}

// parquetFields has only as many fields as a configuration file can list for 300 sinks.
func parquetFields() orders.Fields { return orders.New()[:14] }

// scrapeBytes returns the uncompressed size of the node's metrics.
func (l *live) scrapeBytes(t *testing.T) int64 {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+l.address(1)+"/metrics", nil)
	must(t, err)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("scraping the metrics: %s", response.Status)
	}
	size, err := io.Copy(io.Discard, response.Body)
	must(t, err)
	return size
}

// parquetDirs are the directories of Parquet sinks, among which the topics are divided evenly.
type parquetDirs struct {
	t       *testing.T
	byTopic map[string]string
	read    map[string][]int64 // the records of each file that has been read
}

func newParquetDirs(t *testing.T, topics []string, count int) (*parquetDirs, []sinkTable) {
	t.Helper()
	var columns string
	for _, f := range parquetFields() {
		columns += fmt.Sprintf("{ name = %q, type = %q }, ", f.Name, f.Type)
	}
	d, root := &parquetDirs{t: t, byTopic: map[string]string{}, read: map[string][]int64{}}, t.TempDir()
	var sinks []sinkTable
	for own := range slices.Chunk(topics, len(topics)/count) {
		dir := filepath.Join(root, own[0])
		for _, topic := range own {
			d.byTopic[topic] = dir
		}
		keys := fmt.Sprintf("mapping = { fields = \"json\", columns = [%s] }\nfile = { dir = %q, format = \"parquet\" }", columns, dir)
		sinks = append(sinks, sinkTable{Name: own[0], Topics: own, Keys: keys})
	}
	return d, sinks
}

func (d *parquetDirs) target(topic string) string { return d.byTopic[topic] }

// contains starts with the newest file, so it usually reads no other.
func (d *parquetDirs) contains(dir string, numbers []int64) bool {
	missing := slices.Clone(numbers)
	for _, file := range slices.Backward(d.files(dir)) {
		missing = slices.DeleteFunc(missing, func(n int64) bool { return slices.Contains(d.numbersIn(file), n) })
	}
	return len(missing) == 0
}

func (d *parquetDirs) numbers(dir string) (all []int64) {
	for _, file := range d.files(dir) {
		all = append(all, d.numbersIn(file)...)
	}
	return all
}

func (d *parquetDirs) files(dir string) []string {
	names, err := filepath.Glob(filepath.Join(dir, "batch-*.parquet"))
	must(d.t, err)
	return names
}

func (d *parquetDirs) numbersIn(file string) []int64 {
	if numbers, known := d.read[file]; known {
		return numbers
	}
	type row struct {
		ID int64 `parquet:"id,optional"`
	}
	rows, err := parquet.ReadFile[row](file)
	must(d.t, err)
	numbers := make([]int64, len(rows))
	for i, r := range rows {
		numbers[i] = r.ID
	}
	d.read[file] = numbers
	return numbers
}
