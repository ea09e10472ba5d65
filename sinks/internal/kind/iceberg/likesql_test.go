package iceberg

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"

	"forebay/internal/test/changes"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlite"
)

// likeness has the settings that an SQL upsert and an Iceberg one share.
type likeness struct {
	debezium bool
	keys     string
}

// The same changes go to SQLite, and to Iceberg with each kind of deletes. FOREBAY_SEEDS asks for
// more seeds and longer runs. -run then picks one of them.
func TestUpsertsEqualThoseOfSQL(t *testing.T) {
	t.Parallel()
	all := []likeness{
		{false, `absent = "reset"`},
		{false, `absent = "keep"`},
		{false, `absent = "reset", version = "n"`},
		{false, `absent = "keep", version = "n"`},
		{true, `absent = "keep"`},
		{true, `absent = "reset", version = "n"`},
		{true, `absent = "keep", version = "_offset"`},
		{false, `absent = "keep", version = "n", softDelete = "gone"`},
		{true, `absent = "reset", version = "_offset", softDelete = "gone"`},
	}
	seeds, batches := len(all), 8
	if n, err := strconv.Atoi(os.Getenv("FOREBAY_SEEDS")); err == nil {
		seeds, batches = n, 40
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			newTwins(t, uint64(seed), all[seed%len(all)]).run(uint64(batches))
		})
	}
}

// twins are the tables of one seed.
type twins struct {
	t      *testing.T
	random *rand.Rand
	draw   func() []changes.Message
	offset int64
	// gone is the SQL for the flag of soft deletes, as Iceberg prints it.
	gone string
	// taken has the records that were not refused.
	taken []sinks.Record

	reference sinks.Sink
	db        *sql.DB
	lakes     []*twinLake
}

// twinLake is an Iceberg table with its open sink.
type twinLake struct {
	*lake
	deletes string
	current *Sink
	// operations has those of the snapshots that were seen.
	operations map[string]bool
	hadDeletes bool
}

// decodeKeys takes TOML with commas between its lines.
func decodeKeys(t testing.TB, into sinks.Settings, keys string) {
	t.Helper()
	check(t, toml.NewDecoder(strings.NewReader(strings.ReplaceAll(keys, ", ", "\n"))).DisallowUnknownFields().Decode(into))
}

func newTwins(t *testing.T, seed uint64, like likeness) *twins {
	w := &twins{t: t, random: rand.New(rand.NewPCG(seed, 298))}
	if w.gone = "'<null>'"; strings.Contains(like.keys, "softDelete") {
		w.gone = "iif(gone, 'true', 'false')"
	}
	source := changes.NewSource(w.random, 30+w.random.IntN(100))
	source.Flawed = true
	w.draw = source.Debezium
	config := mapping.Config{Unwrap: "debezium"}
	keys := `mode = "upsert", addColumns = true, ` + like.keys
	if !like.debezium {
		w.draw = source.Plain
		config = mapping.Config{Fields: "json", Columns: []sinks.Column{
			{Name: "id", Type: "int"}, {Name: "region", Type: "string"}, {Name: "n", Type: "int32"}, {Name: "body", Type: "string"},
		}}
		keys += `, key = ["id"], deleteOnNil = true`
	}
	w.openReference(config, keys)
	partitionBy := [][]string{nil, {"region"}, {"bucket(2, id)"}}[seed%3]
	t.Log(keys, partitionBy)
	for _, deletes := range []string{"position", "rewrite"} {
		l := newLake(t, "")
		l.mapping = &config
		decodeKeys(t, l.settings, fmt.Sprintf("%s, deletes = %q", keys, deletes))
		l.settings.PartitionBy = partitionBy
		l.settings.KeepSnapshots = sinks.Duration(time.Nanosecond)
		w.lakes = append(w.lakes, &twinLake{lake: l, deletes: deletes, current: l.open(at(0, 1)), operations: map[string]bool{}})
	}
	return w
}

func (w *twins) openReference(config mapping.Config, keys string) {
	settings := sqlite.Kind().Defaults().(*sqlite.Settings)
	decodeKeys(w.t, settings, keys)
	settings.Path = filepath.Join(w.t.TempDir(), "reference.db")
	settings.Table = "orders"
	program, err := mapping.Compile(config)
	check(w.t, err)
	w.reference, err = settings.New(sinks.Env{Mapper: program})
	check(w.t, err)
	check(w.t, w.reference.Open(w.t.Context(), at(0, 1)))
	w.db, err = sql.Open("sqlite", settings.Path)
	check(w.t, err)
	w.t.Cleanup(func() {
		check(w.t, w.db.Close())
		check(w.t, w.reference.Close())
	})
}

func (w *twins) run(batches uint64) {
	for seq := uint64(1); seq <= batches; seq++ {
		size := 1 + w.random.IntN(6)
		if seq%6 == 1 { // a key then changes several times in one batch
			size = 150
		}
		w.step(seq, w.records(size))
	}
	for _, l := range w.lakes {
		l.current.table.expiry.Wait()
		l.hasNoOrphans()
		l.auditKeys(sinktest.NewBatch(1, 1, w.taken)).finds()
		if !l.operations["replace"] {
			w.t.Errorf("with deletes by %s, nothing was compacted", l.deletes)
		}
		if n := len(l.metadata().Snapshots); uint64(n) >= batches {
			w.t.Errorf("with deletes by %s, %d snapshots are left", l.deletes, n)
		}
		if l.hadDeletes != (l.deletes == "position") {
			w.t.Errorf("with deletes by %s, delete files: %t", l.deletes, l.hadDeletes)
		}
	}
}

func (w *twins) records(n int) (all []sinks.Record) {
	for range n {
		for _, m := range w.draw() {
			all = append(all, sinks.Record{Topic: "orders", Offset: w.offset, Timestamp: 1_700_000_000_000, Key: m.Key, Value: m.Value})
			w.offset++
		}
	}
	return all
}

// step delivers one batch to all tables, and compares their refusals and rows.
func (w *twins) step(seq uint64, records []sinks.Record) {
	b := sinktest.NewBatch(1, seq, records)
	refused, rows := w.deliver(w.reference, b), w.referenceRows()
	for _, rec := range records {
		if !slices.ContainsFunc(refused, func(r sinks.Refusal) bool { return r.Offset == rec.Offset }) {
			w.taken = append(w.taken, rec)
		}
	}
	for _, l := range w.lakes {
		l.current.table.expiry.Wait() // or the next commit expires nothing
		if w.random.IntN(15) == 0 {
			check(w.t, l.current.Close())
			l.current = l.open(at(0, seq))
		}
		sameRecord := cmp.Comparer(func(a, b sinks.Refusal) bool { return a.RecordID == b.RecordID })
		if diff := cmp.Diff(refused, w.deliver(l.current, b), sameRecord); diff != "" {
			w.t.Fatalf("batch %d, with deletes by %s, has other refusals (-SQL +Iceberg):\n%s", seq, l.deletes, diff)
		}
		next := sinks.BatchID{Seq: seq + 1}
		check(w.t, l.current.Advanced(w.t.Context(), next, next))
		if seq%3 == 0 {
			l.compactLater(l.current)
		}
		if got := l.rows(); !slices.Equal(rows, got) {
			w.t.Fatalf("batch %d, with deletes by %s, gives other rows (-SQL +Iceberg):\n%s", seq, l.deletes, cmp.Diff(rows, got))
		}
	}
}

func (w *twins) deliver(s sinks.Sink, b sinks.Batch) (refused []sinks.Refusal) {
	check(w.t, s.Deliver(w.t.Context(), b, func(_ context.Context, refusals []sinks.Refusal) error {
		refused = append(refused, refusals...)
		return nil
	}))
	return refused
}

func (w *twins) referenceRows() (all []string) {
	query := `SELECT concat_ws(' ', id, ifnull(region, '<null>'), ifnull(n, '<null>'), ifnull(body, '<null>'), ` + w.gone + `) FROM orders ORDER BY 1`
	rows, err := w.db.QueryContext(w.t.Context(), query)
	check(w.t, err)
	defer rows.Close()
	for rows.Next() {
		var row string
		check(w.t, rows.Scan(&row))
		all = append(all, row)
	}
	check(w.t, rows.Err())
	return all
}

// rows also notes what the sink has done to the table.
func (l *twinLake) rows() (all []string) {
	summary := l.metadata().Main().Summary
	l.operations[summary["operation"]] = true
	deleteFiles, _ := strconv.Atoi(summary["total-delete-files"])
	l.hadDeletes = l.hadDeletes || deleteFiles > 0
	for row := range l.read().Rows(l.t) {
		all = append(all, fmt.Sprintf("%s %s %s %s %s", row.Get("id"), row.Get("region"), row.Get("n"), row.Get("body"), row.Get("gone")))
	}
	slices.Sort(all)
	return all
}
