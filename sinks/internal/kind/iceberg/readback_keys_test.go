package iceberg

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/internal/test/icebergrows"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

// keyAudit applies the changes that a reader expects, as an audit does.
type keyAudit struct {
	t      testing.TB
	reader readback.KeyedReader
	rows   map[readback.Key]*auditedRow
}

type auditedRow struct {
	version readback.Version
	cells   []uint64
	members map[uint64]uint64
}

func (r *auditedRow) merge(members []readback.Member) {
	for _, m := range members {
		r.members[m.Name] = m.Digest
		if m.Digest == 0 {
			delete(r.members, m.Name)
		}
	}
}

func (l *lake) auditKeys(batches ...sinks.Batch) *keyAudit {
	r, err := l.build().(sinks.Auditable).ReadBack(l.t.Context())
	check(l.t, err)
	a := &keyAudit{t: l.t, reader: r.(readback.KeyedReader), rows: map[readback.Key]*auditedRow{}}
	for _, b := range batches {
		check(l.t, b.Read(l.t.Context(), a.expect))
	}
	return a
}

func (a *keyAudit) expect(rec *sinks.Record) error {
	var outcome readback.Outcome
	err := a.reader.Try(a.t.Context(), rec, &outcome)
	for _, c := range outcome.Writes {
		switch row := a.rows[c.Key]; {
		case row != nil && c.Version != "" && c.Version < row.version, row == nil && c.Is(readback.SoftDeletes):
		case c.Is(readback.Deletes):
			delete(a.rows, c.Key)
		default:
			a.write(c)
		}
	}
	return err
}

func (a *keyAudit) write(c readback.Write) {
	row, exists := a.rows[c.Key]
	if !exists {
		row = &auditedRow{cells: make([]uint64, len(c.Cells)), members: map[uint64]uint64{}}
		a.rows[c.Key] = row
	}
	if !c.Is(readback.SoftDeletes) || c.Version != "" {
		row.version = c.Version
	}
	row.merge(c.Members)
	for i, cell := range c.Cells {
		if !cell.Keeps || !exists {
			row.cells[i] = cell.Digest
		}
	}
}

// finds expects the names of the rows that differ or are extra. None may be absent.
func (a *keyAudit) finds(want ...string) {
	a.t.Helper()
	var got []string
	check(a.t, a.reader.ScanKeyed(a.t.Context(), func(row *readback.KeyedRow) error {
		found := &auditedRow{version: row.Version, cells: row.Cells, members: map[uint64]uint64{}}
		found.merge(row.Members)
		if fmt.Sprint(found) != fmt.Sprint(a.rows[row.Key]) {
			got = append(got, row.Name())
		}
		delete(a.rows, row.Key)
		return nil
	}))
	if !slices.Equal(got, want) || len(a.rows) > 0 {
		a.t.Errorf("%d rows are absent, and %q differ, want %q", len(a.rows), got, want)
	}
}

func jsonUpserts(t *testing.T, keys string) *lake {
	l := newLake(t, "")
	l.mapping = &mapping.Config{Fields: "json"}
	decodeKeys(t, l.settings, `mode = "upsert", `+keys)
	return l
}

func TestAuditByKey(t *testing.T) {
	t.Parallel()
	l := jsonUpserts(t, `key = ["id","shop"], absent = "keep", types.id = "decimal(20,1)", types.tags = "list<int>"`)
	l.mapping.Rest = "_rest"
	s := l.open(at(0, 1))
	const key = `{"id":-1.5,"shop":"a",`
	name := l.settings.Table + `(id=-1.5, shop="a")`
	first := l.fill(s, 1, key+`"tags":[1,2],"n":1}`)
	l.alterFields(func(fields []iceberg.NestedField, _ int) []iceberg.NestedField {
		fields[slices.IndexFunc(fields, func(f iceberg.NestedField) bool { return f.Name == "n" })].Required = true
		return fields
	})
	early, replaced := l.auditKeys(first), l.read().Entries[0].DataFile()
	second := l.fill(s, 2, key+`"x":1,"y":[2]}`, key+`"x":null}`)
	l.auditKeys(first, second).finds()
	l.auditKeys(batch(s, 1, key+`"tags":[2,1],"n":1}`), second).finds(name)
	l.auditKeys(first, batch(s, 2, key+`"y":[3]}`, key+`"x":null}`)).finds(name)

	l.expire()
	check(t, os.Remove(icebergrows.Path(replaced.FilePath())))
	check(t, second.Read(t.Context(), early.expect))
	early.finds()

	l.addFile(iceberg.ManifestContentData, l.read().Entries[0].DataFile())
	l.auditKeys(first, second).finds(name)
}

func (l *lake) try(values ...string) (all []readback.Outcome) {
	l.t.Helper()
	trial, err := l.sink().Trial(l.t.Context())
	check(l.t, err)
	defer trial.Close()
	all = make([]readback.Outcome, len(values))
	for i, rec := range sinktest.Records(0, len(values)) {
		rec.Value = []byte(values[i])
		check(l.t, trial.Try(l.t.Context(), &rec, &all[i]))
	}
	return all
}

func TestTrialOrdersVersions(t *testing.T) {
	t.Parallel()
	numbers := []string{"null", "-300", "-2", "0", "1", "256"}
	for typ, rising := range map[string][]string{
		"int": numbers, "float": numbers, "decimal(5,1)": numbers, "decimal(30,1)": numbers,
		"string": {"null", `""`, `"B"`, `"a"`}, "date": {`"1969-12-31"`, `"1970-01-02"`, `"2026-01-01"`},
	} {
		l := jsonUpserts(t, fmt.Sprintf(`key = ["id"], version = "v", types.v = %q`, typ))
		var last readback.Version
		for _, v := range rising {
			version := l.try(`{"id":1,"v":` + v + `}`)[0].Writes[0].Version
			if version <= last {
				t.Errorf("%s: %s does not come after its predecessor", typ, v)
			}
			last = version
		}
	}
}

// A trial knows the keys of refused records and of those that bring columns, and changes no table.
func TestTrialFollowsKeys(t *testing.T) {
	t.Parallel()
	l := jsonUpserts(t, `key = ["id"], absent = "reset", addColumns = true, types.n = "int"`)
	l.deliver(l.open(at(0, 1)), 1, `{"id":1,"n":1}`)
	l.mapping.Columns = []sinks.Column{{Name: "added", Value: "offset + 1"}}
	schemas := len(l.metadata().Schemas)
	all := l.try(`{"id":1}`, `{"id":1,"n":"refused"}`, `{"id":1,"new":true}`)
	for i, o := range all {
		refused := i == 1
		if len(o.Writes) != 1 || o.Writes[0].Key != all[0].Writes[0].Key || o.Writes[0].Is(readback.Whole) == refused || (o.Refused != nil) != refused {
			t.Errorf("record %d gives %+v", i, o)
		}
	}
	if len(l.metadata().Schemas) != schemas {
		t.Error("the trial has altered the table")
	}
}

func TestTrialFindsValuesThatAnUpsertWouldReset(t *testing.T) {
	t.Parallel()
	for absent, want := range map[string]string{"reset": "note", "keep": ""} {
		l := jsonUpserts(t, fmt.Sprintf(`key = ["id"], absent = %q`, absent))
		l.deliver(l.open(at(0, 1)), 1, `{"id":1,"n":1,"note":"called"}`, `{"id":2,"n":2}`)
		trial, err := l.sink().Trial(t.Context())
		check(t, err)
		rec := sinktest.Records(0, 1)[0]
		rec.Value = []byte(`{"id":1,"n":1}`)
		check(t, trial.Try(t.Context(), &rec, new(readback.Outcome)))
		var got string
		check(t, trial.ScanStored(t.Context(), func(row *readback.KeyedRow, _ []readback.UniqueValue) error {
			got += row.Foreign
			return nil
		}))
		trial.Close()
		if got != want {
			t.Errorf("with absent = %q, the foreign columns are %q, want %q", absent, got, want)
		}
	}
}
