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

	transformed = "exclude, mask and flatten"

	ordersFile, plainFile, nestedFile = "orders.jsonl", "plain.jsonl", "nested.jsonl"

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

// fieldsOf returns the fields of the records in an input file, whose name says which they are.
func fieldsOf(input string) orders.Fields {
	switch filepath.Base(input) {
	case plainFile:
		return orders.Plain()
	case nestedFile:
		return orders.New().Nested("position", "latitude", "longitude").Nested("address", "country", "city")
	}
	return orders.New()
}

// cost is that of one run, in seconds. rss is the peak memory as getrusage gives it.
type cost struct{ processor, wall, rss float64 }

func TestBesideDuckDB(t *testing.T) {
	t.Run("Orders", func(t *testing.T) {
		measure(t, ordersFile, compare, duckDB, byFields, withRest, byExpressions, avro, avroBySchema, protobuf, fromLog)
	})
	t.Run("Plain", func(t *testing.T) { measure(t, plainFile, compare, duckDB, byFields, byExpressions, fromLog) })
}

// TestTransforms removes and masks fields that are cheap to store, so that the smaller file does not hide
// the cost of the transforms.
func TestTransforms(t *testing.T) { measure(t, nestedFile, compareTransformed, byFields, transformed) }

// measure runs each way on one core and on two, in turns. The script check receives their files.
func measure(t *testing.T, name, check string, ways ...string) {
	n, dir := formattest.Scaled(t, 500_000), t.TempDir()
	input := filepath.Join(dir, name)
	writeInputs(t, input, n)
	var all []contender
	for _, cores := range []int{1, 2} {
		for _, way := range ways {
			all = append(all, contender{way, cores})
		}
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
	version := formattest.Python(t, check, append([]string{strconv.Itoa(n)}, outputs...)...)
	fmt.Printf("%d records of %d bytes, median of %d rounds. DuckDB %s has compared the outputs, row by row.\n",
		n, sizeOf(t, input)/n, rounds, version)
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "\tcores\tCPU s\t× the first\twall s\trecords/s\t× one core\tpeak MiB\tfile MiB\t")
	for i, c := range all {
		m := median(costs[c])
		fmt.Fprintf(table, "%s\t%d\t%.2f\t%.2f\t%.2f\t%.0f\t%.2f\t%.0f\t%.1f\t\n", c.way, c.cores,
			m.processor, m.processor/median(costs[contender{ways[0], c.cores}]).processor, m.wall, float64(n)/m.wall,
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
    times = "replace (epoch_us(created_at) as created_at)" if "created_at" in db.sql(f"from {source}").columns else ""
    return f"select * {times} from {source}"
want = rows(sys.argv[2])
for got in map(rows, sys.argv[3:]):
    assert db.sql(got).types == db.sql(want).types, got
    counts = db.sql(f"select count(*), count_if(a is distinct from b) from ({want}) a positional join ({got}) b").fetchall()[0]
    assert counts == (int(sys.argv[1]), 0), (got, counts)
print(duckdb.__version__)`

const compareTransformed = formattest.DuckDB + `db.sql("set enable_progress_bar = false")
for whole, flat in zip(sys.argv[2::2], sys.argv[3::2]):
    counts = db.sql(f"""select count(*), count_if(b.status is distinct from '*' or b.note is distinct from a.note
        or b.address_city is distinct from (a.address ->> 'city')
        or b.position_latitude is distinct from (a.position ->> 'latitude')::double) from '{whole}' a positional join '{flat}' b""").fetchall()[0]
    assert counts == (int(sys.argv[1]), 0) and "gift" not in db.sql(f"from '{flat}'").columns, counts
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
		for _, f := range fieldsOf(input) {
			columns = append(columns, fmt.Sprintf("'%s': '%s'", f.Name, f.SQL))
		}
		printed = formattest.Python(t, convert, input, filepath.Join(out, "orders.parquet"), cores, strings.Join(columns, ", "))
	} else {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestOneDelivery$")
		if dir := os.Getenv("FOREBAY_BENCH_PROFILE"); dir != "" {
			must(t, os.MkdirAll(dir, 0o777))
			name, _, _ := strings.Cut(c.way, "(")
			cmd.Args = append(cmd.Args, "-test.cpuprofile="+filepath.Join(dir, strings.TrimSuffix(filepath.Base(input), "jsonl")+name+"-"+cores+".pprof"))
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
	fields := fieldsOf(os.Getenv("TYPED_INPUT"))
	switch way {
	case byExpressions:
	case transformed:
		m = sinks.Mapping{Fields: sinks.FieldsJSON, Exclude: []string{"gift"}, Mask: sinks.FieldTexts{"status": "*"}, Flatten: "_"}
		fields = slices.DeleteFunc(orders.New(), func(f orders.Field) bool { return f.Name == "gift" })
		for i, f := range fields {
			fields[i].Name = map[string]string{"latitude": "position_", "longitude": "position_", "country": "address_", "city": "address_"}[f.Name] + f.Name
		}
	case withRest:
		m.Fields, m.Rest = sinks.FieldsJSON, "_rest"
	case avro, avroBySchema, protobuf:
		m.Fields, m.Registries = sinks.FieldsRegistry, map[string]sinks.Registry{"main": serveSchemas(t)}
	default:
		m.Fields = sinks.FieldsJSON
	}
	for _, f := range fields {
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
