package duckdb

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"text/tabwriter"

	"forebay/bench/internal/orders"
	"forebay/sinks"
	"forebay/sinks/file"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

const (
	duckDB, byFields, withRest, byExpressions = "DuckDB", "fields", "fields+rest", "json(value).x"
	fromLog                                   = "a node, from its log"
	avro, avroBySchema, protobuf              = "Avro", "Avro without columns", "Protobuf"

	rounds = 3
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// contender is one row of the table.
type contender struct {
	way   string
	cores int
}

// cost is that of one run, in seconds. rss is the peak memory as getrusage gives it.
type cost struct{ processor, wall, rss float64 }

func TestBesideDuckDB(t *testing.T) {
	n, dir := formattest.Scaled(t, 500_000), t.TempDir()
	input := filepath.Join(dir, "orders.jsonl")
	writeInputs(t, input, n)
	all := []contender{
		{duckDB, 1},
		{byFields, 1},
		{withRest, 1},
		{byExpressions, 1},
		{avro, 1},
		{avroBySchema, 1},
		{protobuf, 1},
		{fromLog, 1},
		{duckDB, 2},
		{byFields, 2},
		{withRest, 2},
		{byExpressions, 2},
		{avro, 2},
		{avroBySchema, 2},
		{protobuf, 2},
		{fromLog, 2},
	}
	costs, outputs := map[contender][]cost{}, make([]string, len(all))
	for range rounds {
		for i, c := range all {
			out := filepath.Join(dir, strconv.Itoa(i))
			must(t, os.RemoveAll(out))
			must(t, os.Mkdir(out, 0o777))
			costs[c] = append(costs[c], c.run(t, input, out))
			outputs[i] = filepath.Join(out, "*.parquet")
			if files, _ := filepath.Glob(outputs[i]); len(files) != 1 && c.way != fromLog { // a node cuts batches
				t.Fatalf("%v wrote %v", c, files)
			}
		}
	}
	version := formattest.Python(t, compare, append([]string{strconv.Itoa(n)}, outputs...)...)
	fmt.Printf("%d records of %d bytes, median of %d rounds. DuckDB %s finds all outputs equal, row by row.\n",
		n, sizeOf(t, input)/n, rounds, version)
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "\tcores\tCPU s\t× DuckDB on one\twall s\trecords/s\t× one core\tpeak MiB\tfile MiB\t")
	for i, c := range all {
		m := median(costs[c])
		fmt.Fprintf(table, "%s\t%d\t%.2f\t%.2f\t%.2f\t%.0f\t%.2f\t%.0f\t%.1f\t\n", c.way, c.cores,
			m.processor, m.processor/median(costs[all[0]]).processor, m.wall, float64(n)/m.wall,
			median(costs[contender{c.way, 1}]).wall/m.wall, m.mebibytes(), float64(sizeOf(t, outputs[i]))/(1<<20))
	}
	must(t, table.Flush())
}

func (c cost) mebibytes() float64 {
	if runtime.GOOS == "darwin" {
		return c.rss / (1 << 20)
	}
	return c.rss / (1 << 10)
}

func median(costs []cost) cost {
	of := func(figure func(cost) float64) float64 {
		slices.SortFunc(costs, func(a, b cost) int { return cmp.Compare(figure(a), figure(b)) })
		return figure(costs[len(costs)/2])
	}
	return cost{of(func(c cost) float64 { return c.processor }), of(func(c cost) float64 { return c.wall }), of(func(c cost) float64 { return c.rss })}
}

func sizeOf(t *testing.T, pattern string) (size int) {
	t.Helper()
	names, err := filepath.Glob(pattern)
	must(t, err)
	for _, name := range names {
		info, err := os.Stat(name)
		must(t, err)
		size += int(info.Size())
	}
	return size
}

// The times are read as TIMESTAMP, which spares DuckDB its library of time zones. All are in UTC.
const convert = formattest.DuckDB + `import os, resource, time
source, out, threads, columns = sys.argv[1:]
columns = columns.replace("TIMESTAMPTZ", "TIMESTAMP")
db.sql(f"set threads = {threads}; set enable_progress_bar = false")
cpu, wall = time.process_time(), time.perf_counter()
db.sql(f"""copy (from read_json('{source}', format = 'newline_delimited', columns = {{{columns}}}))
           to '{out}' (format parquet, compression snappy)""")
os.fsync(os.open(out, os.O_RDONLY))
print(time.process_time() - cpu, time.perf_counter() - wall, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss)`

const compare = formattest.DuckDB + `db.sql("set enable_progress_bar = false")
def rows(name):
    source = f"'{name}'"
    if "_rest" in db.sql(f"from {source}").columns:
        source = f"(select * exclude (_rest) from {source} where _rest is null)"
    return f"select * replace (epoch_us(created_at) as created_at) from {source}"
want = rows(sys.argv[2])
for got in map(rows, sys.argv[3:]):
    assert db.sql(got).types == db.sql(want).types, got
    counts = db.sql(f"select count(*), count_if(a is distinct from b) from ({want}) a positional join ({got}) b").fetchall()[0]
    assert counts == (int(sys.argv[1]), 0), (got, counts)
print(duckdb.__version__)`

func (c contender) run(t *testing.T, input, out string) (spent cost) {
	t.Helper()
	var printed string
	cores := strconv.Itoa(c.cores)
	if c.way == fromLog {
		return runNode(t, cores, input, out)
	}
	if c.way == duckDB {
		var columns []string
		for _, f := range orders.New() {
			columns = append(columns, fmt.Sprintf("'%s': '%s'", f.Name, f.SQL))
		}
		printed = formattest.Python(t, convert, input, filepath.Join(out, "orders.parquet"), cores, strings.Join(columns, ", "))
	} else {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestOneDelivery$")
		if dir := os.Getenv("FOREBAY_BENCH_PROFILE"); dir != "" {
			must(t, os.MkdirAll(dir, 0o777))
			name, _, _ := strings.Cut(c.way, "(")
			cmd.Args = append(cmd.Args, "-test.cpuprofile="+filepath.Join(dir, name+"-"+cores+".pprof"))
		}
		cmd.Env = append(os.Environ(), "GOMAXPROCS="+cores, "TYPED_WAY="+c.way, "TYPED_INPUT="+input, "TYPED_OUT="+out)
		output, err := cmd.CombinedOutput()
		printed = string(output)
		if err != nil {
			t.Fatalf("%v: %v\n%s", c, err, output)
		}
	}
	_, err := fmt.Sscan(printed, &spent.processor, &spent.wall, &spent.rss)
	must(t, err)
	return spent
}

// TestOneDelivery is the process that TestBesideDuckDB starts.
func TestOneDelivery(t *testing.T) {
	way := os.Getenv("TYPED_WAY")
	if way == "" {
		t.Skip("skipped: TestBesideDuckDB runs it")
	}
	program, err := mapping.Compile(mappingOf(t, way))
	must(t, err)
	sink, err := file.New(file.Config{Dir: os.Getenv("TYPED_OUT"), Format: format.Parquet, Compression: format.Snappy, Mapper: program})
	must(t, err)
	must(t, sink.Open(t.Context(), sinktest.Identity(1, 1)))
	b := sinktest.NewBatch(1, 1, nil)
	b.Read = inputOf(way).read
	var spent formattest.Cost
	spent.Add(func() { must(t, sink.Deliver(t.Context(), b, sinktest.Accept)) })
	must(t, sink.Close())
	var usage syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	fmt.Println(spent.Processor.Seconds(), spent.Wall.Seconds(), usage.Maxrss)
}

func mappingOf(t *testing.T, way string) (m sinks.Mapping) {
	t.Helper()
	switch way {
	case byExpressions:
	case withRest:
		m.Fields, m.Rest = sinks.FieldsJSON, "_rest"
	case avro, avroBySchema, protobuf:
		m.Fields, m.Registries = sinks.FieldsRegistry, map[string]sinks.Registry{"main": serveSchemas(t)}
	default:
		m.Fields = sinks.FieldsJSON
	}
	for _, f := range orders.New() {
		column := sinks.Column{Name: f.Name, Type: f.Type}
		if way == byExpressions {
			column.Value = "json(value)." + f.Name
		}
		if way != avroBySchema {
			m.Columns = append(m.Columns, column)
		}
	}
	return m
}
