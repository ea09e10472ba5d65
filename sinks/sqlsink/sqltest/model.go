package sqltest

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// Model delivers random records into two tables, and compares the rows and the refusals with
// those of applying the records one by one. FOREBAY_SEED is the first seed, and FOREBAY_SEEDS
// their count. Any 24 in a row have all combinations of settings and constraints.
type Model struct {
	// New returns an empty database.
	New func(t *testing.T) Writable
	// Records is the size of a batch. It should exceed that of a chunk.
	Records int
	// Combines is true if a later record may repair a row before the table has checked it.
	Combines bool
}

// Run plays the seeds.
func (m Model) Run(t *testing.T) {
	eachSeed(t, 6, func(t *testing.T, seed int) {
		m.play(t, newWorld(seed))
		partial := newWorld(seed)
		partial.target.Absent = sqlsink.Keep
		if seed%5 > 2 {
			partial.target.Preserve = []string{"up"}
		}
		m.play(t, partial)
	})
}

// eachSeed runs the usual count of seeds, or those that FOREBAY_SEED and FOREBAY_SEEDS name.
func eachSeed(t *testing.T, usual int, run func(t *testing.T, seed int)) {
	first, _ := strconv.Atoi(os.Getenv("FOREBAY_SEED"))
	count, _ := strconv.Atoi(os.Getenv("FOREBAY_SEEDS"))
	for seed := first; seed < first+cmp.Or(count, usual); seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) { run(t, seed) })
	}
}

func (m Model) play(t *testing.T, w *world) {
	d := m.New(t)
	d.Exec(t, w.createSQL("p"), w.createSQL("c"))
	sink := d.Scripted(t, w.target, "id", "v", "u", "n", "up")
	for seq := uint64(1); seq <= 3 && !t.Failed(); seq++ {
		records, refused := w.records(m.Records, seq == 2), map[int]string{}
		Must(t, sink.Deliver(t.Context(), sinktest.NewBatch(1, seq, Lines(records...)), func(_ context.Context, all []sinks.Refusal) error {
			for _, r := range all {
				refused[int(r.Offset)] = r.Reason
			}
			return nil
		}))
		for i, record := range records {
			before := maps.Clone(w.rows)
			switch v := w.apply(record); {
			case refused[i] != "" && v != good:
				w.rows = before
			case refused[i] != "", v == bad, v == repairable && !m.Combines:
				t.Fatalf("batch %d, record %d (%s) has the refusal %q, with the rows %v\n%v", seq, i, record, refused[i], before, records)
			}
		}
		d.Expect(t, "SELECT * FROM p ORDER BY 1", w.text("p"))
		d.Expect(t, "SELECT * FROM c ORDER BY 1", w.text("c"))
	}
}

// Model returns the model for a server. Its sinks have small chunks.
func (f *Flavor) Model(combines bool) Model {
	small := &Flavor{Config: func(addr, space string, target sqlsink.Target, env sinks.Env) sqlsink.Config {
		cfg := f.Config(addr, space, target, env)
		cfg.Dialect = smallChunks{cfg.Dialect}
		return cfg
	}}
	return Model{Records: 40, Combines: combines, New: func(t *testing.T) Writable {
		d := f.New(t)
		d.Flavor = small
		return d
	}}
}

type smallChunks struct{ sqlsink.Dialect }

func (s smallChunks) Traits() sqlsink.Traits {
	traits := s.Dialect.Traits()
	traits.ChunkRows = 20
	return traits
}

// verdict is what the model says about a row. The greatest is that of the record.
type verdict int

const (
	good       verdict = iota
	moot               // it breaks a rule but changes nothing, so a database need not check it
	repairable         // it breaks a CHECK, a NOT NULL or its foreign key
	bad
)

// The columns of a modelRow.
const (
	cellID = iota
	cellVersion
	cellUnique
	cellChecked
	cellParent
)

// modelRow has the cells of a [Script]. Numbers have one digit, so they compare as text.
type modelRow [5]string

type modelKey struct{ table, id string }

// world holds what the tables p and c should have.
type world struct {
	random *rand.Rand
	target sqlsink.Target
	rows   map[modelKey]modelRow
	// parent is the table to which c refers, or "".
	parent           string
	unique, cascades bool
}

func newWorld(seed int) *world {
	w := &world{
		random: rand.New(rand.NewPCG(uint64(seed), 0)), target: ByID(ScriptTable), rows: map[modelKey]modelRow{},
		parent: []string{"", "p", "p", "c"}[seed%4], cascades: seed%4 > 1, unique: (seed+seed/4)%2 == 1,
	}
	w.target.IgnoreDuplicates = seed%3 == 2
	if seed%3 == 1 {
		w.target.Version = "v"
	}
	return w
}

func (w *world) createSQL(table string) string {
	sql := "CREATE TABLE " + table + " (id INT PRIMARY KEY, v INT, u INT, n INT NOT NULL DEFAULT 7 CHECK (n <> 0), up INT"
	if w.unique {
		sql += ", UNIQUE (u)"
	}
	if table == "c" && w.parent != "" {
		sql += ", FOREIGN KEY (up) REFERENCES " + w.parent + " (id)"
		if w.cascades {
			sql += " ON DELETE CASCADE"
		}
	}
	return sql + ")"
}

// records makes a batch. Unless it is rough, it has only records that the tables take, because a
// refusal divides the statements.
func (w *world) records(n int, rough bool) (records []string) {
	stored := maps.Clone(w.rows)
	defer func() { w.rows = stored }()
	table, keeps, deletes := "p", w.random.IntN(2) == 0, w.random.IntN(3) > 0
	for len(records) < n {
		if w.random.IntN(5) == 0 {
			table = w.pick("pc")
		}
		record := table + ":" + w.row(deletes)
		for w.random.IntN(6) == 0 {
			record += ";" + w.row(deletes)
		}
		if !keeps {
			record = strings.ReplaceAll(record, "=", "?")
		}
		before := maps.Clone(w.rows)
		if w.apply(record) != good {
			w.rows = before
			if !rough {
				continue
			}
		}
		records = append(records, record)
	}
	return records
}

// pick returns one of the characters. A space gives nil.
func (w *world) pick(from string) string {
	return strings.TrimSpace(string(from[w.random.IntN(len(from))]))
}

func (w *world) row(deletes bool) string {
	id, version := w.pick("11112222333333334455 "), w.pick("123456789 ?")
	if deletes && w.random.IntN(5) == 0 {
		return "-" + id + "," + version
	}
	op := ""
	if id != "" && w.target.Version != "" && w.random.IntN(4) == 0 {
		op, version = "r", w.pick("5   ?")
	}
	return strings.Join([]string{op + id, version, w.pick(strings.Repeat(id, 8) + "123 ?="), w.pick("12345689??==0 "), w.pick("123  ?=")}, ",")
}

// apply applies a record, whatever its verdict is.
func (w *world) apply(record string) (v verdict) {
	table, rows, _ := strings.Cut(record, ":")
	for text := range strings.SplitSeq(rows, ";") {
		var row modelRow
		text, deletes := strings.CutPrefix(text, "-")
		text, isSnapshot := strings.CutPrefix(text, "r")
		copy(row[:], strings.Split(text, ","))
		key := modelKey{table, row[cellID]}
		if isSnapshot && (row[cellVersion] == "" || row[cellVersion] == "?") {
			row[cellVersion] = w.rows[key][cellVersion]
		}
		unversioned := !deletes && row[cellVersion] == "?" && w.target.Version != "" && w.target.Absent == sqlsink.Keep
		row = w.resolve(key, row, deletes)
		switch older := w.target.Version != "" && row[cellVersion] < w.rows[key][cellVersion]; {
		case key.id == "", unversioned:
			v = bad
		case !deletes:
			v = max(v, w.upsert(key, row, older || w.target.IgnoreDuplicates))
		case !older || row[cellVersion] == "":
			v = max(v, w.remove(key))
		}
	}
	return v
}

// resolve gives a row's absent and preserved cells their values.
func (w *world) resolve(key modelKey, row modelRow, deletes bool) modelRow {
	fallback, stored := w.rows[key]
	if stored && w.target.Preserve != nil {
		row[cellParent] = fallback[cellParent]
	}
	if !stored || deletes || w.target.Absent != sqlsink.Keep {
		fallback = modelRow{cellChecked: "7"}
	}
	for i := range row {
		row[i] = strings.ReplaceAll(row[i], "?", fallback[i])
	}
	return row
}

func (w *world) upsert(key modelKey, row modelRow, yields bool) (v verdict) {
	old, stored := w.rows[key]
	for i := range row {
		if row[i] == "=" && !stored {
			return bad
		} else if row[i] == "=" {
			row[i] = old[i]
		}
	}
	parent := modelKey{w.parent, row[cellParent]}
	_, found := w.rows[parent]
	orphan := !found && parent != key && key.table == "c" && parent.table != "" && parent.id != ""
	if orphan || row[cellChecked] == "" || row[cellChecked] == "0" {
		v = repairable
	}
	if stored && yields {
		return min(v, moot)
	}
	w.rows[key] = row
	for k, other := range w.rows {
		if w.unique && k.table == key.table && k != key && row[cellUnique] != "" && other[cellUnique] == row[cellUnique] {
			return bad
		}
	}
	return v
}

func (w *world) remove(key modelKey) verdict {
	delete(w.rows, key)
	for k, row := range w.rows {
		if key.table != w.parent || k.table != "c" || row[cellParent] != key.id {
			continue
		}
		if !w.cascades {
			return bad
		}
		w.remove(k)
	}
	return good
}

// text returns a table as [DB.Expect] wants it.
func (w *world) text(table string) string {
	var lines []string
	for key, row := range w.rows {
		if key.table != table {
			continue
		}
		for i := range row {
			row[i] = cmp.Or(row[i], "NULL")
		}
		lines = append(lines, strings.Join(row[:], "|"))
	}
	slices.Sort(lines)
	return strings.Join(lines, " ")
}
