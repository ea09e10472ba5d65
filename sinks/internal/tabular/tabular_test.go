package tabular

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
)

func rowOf(t *testing.T, object string) *sinks.Row {
	t.Helper()
	fields, err := new(jsonscan.Scanner).Object(nil, []byte(object))
	if err != nil {
		t.Fatal(err)
	}
	return &sinks.Row{Record: &sinks.Record{Offset: 7}, Fields: fields}
}

func fieldColumns(names ...string) (columns []Column) {
	for _, name := range names {
		columns = append(columns, Column{Cell: NoCell, Field: name})
	}
	return columns
}

// place returns the placed values as text, with "-" for an absent one.
func place(t *testing.T, b *Binder, row *sinks.Row) (values []typed.Value, shown string) {
	t.Helper()
	values = make([]typed.Value, len(b.Sources))
	if err := b.Place(values, row); err != nil {
		t.Fatal(err)
	}
	var texts []string
	for _, v := range values {
		if v.Class == typed.Absent {
			texts = append(texts, "-")
		} else {
			texts = append(texts, fmt.Sprint(v.Plain()))
		}
	}
	return values, strings.Join(texts, " ")
}

func namesOf(fields []typed.Field) string {
	var names []string
	for _, f := range fields {
		names = append(names, string(f.Name))
	}
	return strings.Join(names, " ")
}

func want(t *testing.T, what, got, expected string) {
	t.Helper()
	if got != expected {
		t.Errorf("%s: got %q, want %q", what, got, expected)
	}
}

func TestCellsOriginsAndFieldsFillTheirColumns(t *testing.T) {
	b := NewBinder(Table{
		Sink: SQL, Cells: []Cell{{Name: "total", Expression: "1 + 2"}}, Computed: []string{"twice"},
		Columns: append(fieldColumns("user_id", "city"), Column{Cell: 0}, Column{Cell: NoCell, Origin: sinks.OffsetColumn}),
	})
	row := rowOf(t, `{"userId":1,"twice":2,"other":3}`)
	row.Cells = []typed.Value{{Class: typed.Int, Int: 3}}
	_, shown := place(t, b, row)
	want(t, "values", shown, "1 - 3 7")
	want(t, "unmatched", namesOf(b.Unmatched), "other")
	if !b.Matched {
		t.Error("the first row has not matched")
	}

	row.Fields = rowOf(t, `{"other":3}`).Fields
	_, shown = place(t, b, row)
	want(t, "values of the next row", shown, "- - 3 7")
	if b.Matched || b.Sources[0] != nil {
		t.Error("the binder remembers the first row")
	}
}

func TestThePresentNameOfAColumnBeatsAFormerName(t *testing.T) {
	table := Table{Sink: Iceberg, Columns: fieldColumns("town"), FormerNames: []FormerName{{"city", 0}}}
	for _, c := range []struct{ object, value, displaced, displacedWithRest string }{
		{`{"city":"a"}`, "a", "", ""},
		{`{"city":"a","town":"b"}`, "b", "city", "city"},
		{`{"town":"b","city":"a"}`, "b", "city", "city"},
		{`{"town":"a","city":"a"}`, "a", "", "city"},
		{`{"town":"a","town":"b"}`, "b", "", ""},
	} {
		table.Rest = nil
		b := NewBinder(table)
		_, shown := place(t, b, rowOf(t, c.object))
		want(t, c.object, shown+"|"+namesOf(b.Displaced), c.value+"|"+c.displaced)

		table.Rest = &rest.Column{}
		b = NewBinder(table)
		_, shown = place(t, b, rowOf(t, c.object))
		want(t, c.object+" with rest", shown+"|"+namesOf(b.Displaced), c.value+"|"+c.displacedWithRest)
	}
}

func TestAmbiguousFieldsAreRefusedOrKept(t *testing.T) {
	const object = `{"userId":1,"USERID":2}`
	for sink, expected := range map[Sink]string{SQL: "userId USERID|", ClickHouse: "userId USERID|", Iceberg: "|userId USERID"} {
		table := Table{Sink: sink, Columns: fieldColumns("user_id")}
		if NewBinder(table).Place(make([]typed.Value, 1), rowOf(t, object)) == nil {
			t.Errorf("sink %d accepts the row without a rest column", sink)
		}
		table.Rest = &rest.Column{}
		b := NewBinder(table)
		_, shown := place(t, b, rowOf(t, object))
		want(t, "value", shown, "-")
		want(t, "unmatched and displaced", namesOf(b.Unmatched)+"|"+namesOf(b.Displaced), expected)
	}
}

func TestTheRestColumnHasMisfitsUnderTheRecordsNames(t *testing.T) {
	b := NewBinder(Table{Sink: ClickHouse, Columns: fieldColumns("user_id"), Rest: &rest.Column{}, AddsColumns: true})
	values, _ := place(t, b, rowOf(t, `{"later":null,"userId":"x","other":[1]}`))
	if err := b.KeepMisfit(0, &values[0]); err != nil {
		t.Fatal(err)
	}
	if err := b.KeepUnstored(); err != nil {
		t.Fatal(err)
	}
	want(t, "rest", string(b.TakeRest().Bytes), `{"userId":"x","other":[1]}`)
}

// limitedTable accepts two new columns, and requires one for the field "id".
type limitedTable struct{ added []string }

func (l *limitedTable) NameColumn(field infer.Column, _ int) Naming {
	return Naming{Name: field.Name, IsRequired: field.Name == "id"}
}

func (l *limitedTable) IsFull() bool { return len(l.added) >= 2 }

func TestASurveyPlansAdditionsAndWidenings(t *testing.T) {
	for sink, expected := range map[Sink][]string{
		SQL:        {"b string", "a decimal", "id "},
		Iceberg:    {"b string", "a decimal", "id "},
		ClickHouse: {"a decimal", "b string"},
	} {
		b := NewBinder(Table{Sink: sink, Columns: fieldColumns("narrow", "wide"), AddsColumns: true})
		survey := NewSurvey(b, SurveyConfig[string]{Widen: func(_ int, _ Widening[string], v *typed.Value) (string, Need) {
			if v.Class == typed.Decimal {
				return "numeric", Required
			}
			return "", Optional
		}})
		for _, object := range []string{`{"b":null,"a":1,"never":null,"narrow":1.5}`, `{"a":2.5,"b":"x","c":1,"id":null,"narrow":1,"wide":2}`} {
			values, _ := place(t, b, rowOf(t, object))
			survey.CheckColumns(values)
			survey.NoteFields()
		}
		table, full := &limitedTable{}, []string(nil)
		for a := range survey.Additions(table) {
			if a.Obstacle != nil {
				full = append(full, a.Name)
			} else {
				table.added = append(table.added, a.Name+" "+a.Field.Kind)
			}
		}
		if !slices.Equal(table.added, expected) || !slices.Equal(full, []string{"c"}) {
			t.Errorf("sink %d adds %q and has no room for %q, want %q and c", sink, table.added, full, expected)
		}
		if diff := cmp.Diff([]Widening[string]{{Column: 0, Type: "numeric", Need: Required}}, survey.Widenings()); diff != "" {
			t.Errorf("sink %d: %s", sink, diff)
		}
	}
}
