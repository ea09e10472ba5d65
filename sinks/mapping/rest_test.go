package mapping

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
)

func TestRestTakesTheFieldsWithoutAColumn(t *testing.T) {
	c := Config{Fields: "json", Rest: "_rest", Columns: []Column{{Name: "id"}}}
	for value, want := range map[string]string{
		`{"id":1}`:                `1 nil`,
		`{"ID":1,"x":1.50}`:       `1 {"x":1.50} x=1.50`,
		`{"_rest":1,"rest":null}`: `absent {"_rest":1,"rest":null} _rest=1 rest=nil`,
		`{"":1,"_":2}`:            `absent {"":1,"_":2} =1 _=2`,
		`{"ID":1,"Id":2}`:         `absent {"ID":1,"Id":2} ID=1 Id=2`,
	} {
		expectRows(t, c, &record.Record{Value: []byte(value)}, sinks.Rows{}, want)
	}
	expectRows(t, c, &record.Record{Value: []byte(`{"id":1,"x":2}`)}, sinks.Rows{FillsRest: true}, `1 absent x=2`)
}

func TestRestLacksAFieldThatAnExpressionReplaces(t *testing.T) {
	c := Config{Fields: "json", Rest: "_rest", Columns: []Column{{Name: "_rest"}, {Name: "email", Value: `"hidden"`}}}
	for _, value := range []string{`{"email":"a"}`, `{"Email":"a","EMAIL":"b"}`} {
		expectRows(t, c, &record.Record{Value: []byte(value)}, sinks.Rows{}, `nil 'hidden'`)
	}
}

func TestRestOfEachItem(t *testing.T) {
	p := mustCompile(t, Config{Fields: "json", Rest: "_rest", Each: "json(value)"})
	var rows sinks.Rows
	if err := p.MapRows(&record.Record{Value: []byte(`[{"a":1},{},{"b":2}]`)}, &rows); err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{`{"a":1}`, "nil", `{"b":2}`} {
		if got := cellText(&rows.List[i].Cells[0]); got != want {
			t.Errorf("item %d has %s, want %s", i, got, want)
		}
	}
}

func TestRestWithWrongSettings(t *testing.T) {
	for want, c := range map[string]Config{
		"requires fields":                  {Rest: "r", When: "true"},
		"reserved for the origin of a row": {Rest: "_topic", Fields: "json"},
		"something else":                   {Rest: "r", Fields: "json", Columns: []Column{{Name: "r", Value: "1"}}},
		"choose another name":              {Rest: "r", Fields: "json", Columns: []Column{{Name: "R"}}},
		"cannot store a JSON object":       {Rest: "r", Fields: "json", Columns: []Column{{Name: "r", Type: "int"}}},
	} {
		if _, err := Compile(c); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: got %v, want %q", c, err, want)
		}
	}
}
