package mapping_test

import (
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

func TestConvertChangesOnlyTheFieldsThatARowHas(t *testing.T) {
	const fields = `{"field":"id","type":"int32"},{"field":"at","type":"int64","optional":true},{"field":"big","type":"string","optional":true}`
	s, columns := newShop(t), sinks.Rows{ColumnsOnly: true}
	paid := mapping.Config{Unwrap: "connect", Rename: sinks.FieldTexts{"at": "paid"}, Convert: []mapping.Column{
		{Name: "paid", Value: "field", Type: "timestamp", Unit: "s"}, {Name: "big", Value: "len(row.big)", Type: "int"},
	}}
	withColumn := with(paid, func(c *mapping.Config) { c.Columns = []mapping.Column{{Name: "seconds", Value: "row.at"}} })
	masked := with(paid, func(c *mapping.Config) { c.Mask = sinks.FieldTexts{"at": "*"} })
	plain := mapping.Config{Fields: "json", Convert: []mapping.Column{{Name: "n", Value: "string(field)", Type: "string"}}}
	for name, c := range map[string]struct {
		config mapping.Config
		rows   sinks.Rows
		value  []byte
		want   string
	}{
		"present":   {paid, columns, withConnectSchema(fields, `{"id":1,"at":60}`), "id:int32=1 paid:micros=1970-01-01T00:01:00Z"},
		"null":      {paid, columns, withConnectSchema(fields, `{"id":1,"at":null}`), "id:int32=1 paid:micros=null"},
		"absent":    {paid, columns, withConnectSchema(fields, `{"id":1}`), "id:int32=1"},
		"unchanged": {paid, columns, withConnectSchema(fields, `{"big":"__debezium_unavailable_value","at":0}`), "big:string= paid:micros=1970-01-01T00:00:00Z"},
		"a line":    {paid, sinks.Rows{}, withConnectSchema(fields, `{"at":60}`), `{"paid":"1970-01-01T00:01:00Z"}`},
		"a column":  {withColumn, columns, withConnectSchema(fields, `{"at":60}`), "[]60 paid:micros=1970-01-01T00:01:00Z"},
		"masked":    {masked, columns, withConnectSchema(fields, `{"at":60}`), "refused: also masked"},
		"no time":   {paid, columns, withConnectSchema(fields, `{"at":9000000000000000000}`), `refused: convert "paid"`},
		"JSON":      {plain, sinks.Rows{}, []byte(`{"n":1.50,"m":2}`), `{"n":"1.50","m":2}`},
	} {
		t.Run(name, func(t *testing.T) {
			expectText(t, rowsText(t, s.program(c.config), record.Record{Value: c.value}, c.rows), c.want)
		})
	}
}

func TestADeleteHasTheConvertedKey(t *testing.T) {
	s, upserts := newShop(t), sinks.Rows{ColumnsOnly: true, Keyed: true, DeleteOnNil: true, KeyNames: []string{"id"}}
	for _, c := range []mapping.Config{{Fields: "json"}, {Unwrap: "connect"}} {
		c.Convert = []mapping.Column{{Name: "id", Value: "field * 2", Type: "int"}}
		for _, key := range []string{`{"id":4}`, "4"} {
			expectText(t, rowsText(t, s.program(c), record.Record{Key: []byte(key)}, upserts), "delete id:int=8")
		}
	}
}

func TestAnInvalidConversionIsAnError(t *testing.T) {
	valid := mapping.Column{Name: "n", Value: "1", Type: "int"}
	for want, c := range map[string]mapping.Config{
		"requires fields": {Convert: []mapping.Column{valid}},
		"twice":           {Fields: "json", Convert: []mapping.Column{valid, valid}},
		"value and type":  {Fields: "json", Convert: []mapping.Column{{Name: "n", Value: "1"}}},
	} {
		if _, err := mapping.Compile(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
