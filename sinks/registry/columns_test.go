package registry

import (
	"fmt"
	"strings"
	"testing"

	"forebay/sinks/internal/dialect"
)

func TestColumnsOfAJSONSchema(t *testing.T) {
	base := source{name: "https://shop.example/base.json", Schema: `{"required":["id"],
		"properties":{"id":{"$ref":"#/$defs/an%20id"}},"$defs":{"an id":{"type":"integer"}}}`}
	for _, c := range []struct{ schema, want string }{
		{`{"$id":"https://shop.example/a.json","allOf":[{"$ref":"base.json"},{"properties":{"a":{"const":true}}}]}`, "id int! a bool"},
		{`{"$ref":"https://shop.example/base.json","properties":{"a":{},"id":{"minimum":1}}}`, "id int! a json"},
		{`{"properties":{"a":{"enum":[1,2]},"b":{"enum":[1,2.5]},"c":{"enum":[1,"x"]}}}`, "a int b float c json"},
		{`{"properties":{"a":{"oneOf":[{"const":"x"},{"const":"y"}]},"b":{"type":["string","integer"]}}}`, "a string b json"},
		{`{"properties":{"a":{"allOf":[{"type":"string"},{"format":"date"}]},"b":{"$ref":"#/properties/a/allOf/0"}}}`, "a date b string"},
		{`{"oneOf":[{"type":"null"},{"properties":{"a":{"$ref":"#/properties/a"},"b":{"$ref":"#"}}}]}`, "a json b json"},
		{`{"allOf":[{"$ref":"gone.json"}],"properties":{"a":{}}}`, `allOf refers to "gone.json"`},
		{`{"allOf":[{"$ref":"#"},{"$ref":"#"}]}`, "are circular"},
	} {
		s, err := newJSONCodec([]source{base, {Schema: c.schema}}, dialect.AllTypes).shape("")
		if err != nil {
			wantError(t, err, c.want)
			continue
		}
		var got []string
		for _, f := range s.fields {
			got = append(got, f.name, f.kind+map[bool]string{false: "!"}[f.optional])
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s gives %v, want %s", c.schema, got, c.want)
		}
	}
}

func TestImportsThatNeedNoReference(t *testing.T) {
	var text strings.Builder
	for dir, names := range map[string]string{
		"confluent":       "meta type/decimal type/variant types/decimal",
		"google/protobuf": "any api descriptor duration empty field_mask source_context struct timestamp type wrappers",
		"google/type": "calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text " +
			"money month phone_number postal_address quaternion timeofday",
	} {
		for name := range strings.FieldsSeq(names) {
			fmt.Fprintf(&text, `import "%s/%s.proto";`, dir, name)
		}
	}
	if got := decodeProtobuf(t, text.String()+"message M { google.type.Month m = 1; }", "\x00\x08\x05"); got != "[string] map[m:MAY]" {
		t.Error(got)
	}
}

// The nested record is of the top's own type. The invalid default of s does not cost the others.
func TestDefaultsOfARecursiveRecord(t *testing.T) {
	version := func(more string) *Schema {
		s, err := compile([]source{{Schema: `{"type":"record","name":"L","fields":[
			{"name":"s","type":"string","default":null},{"name":"next","type":["null","L"]}` + more + `]}`}}, "")
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	columns, err := version(`,{"name":"n","type":"long","default":9007199254740993}`).Columns("")
	if err != nil {
		t.Fatal(err)
	}
	d, err := version("").Decode("\x02a\x02\x02b\x00", &defaultsHost{})
	if err == nil {
		d, err = NewReader(columns[0], nil).WithDefaults(d, &defaultsHost{})
	}
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"a", "map[n:9007199254740993 next:<nil> s:b]", "9007199254740993"} {
		if v, err := columns[i].Value(d); err != nil || fmt.Sprint(v) != want {
			t.Errorf("got %v, %v, want %s", v, err, want)
		}
	}
}
