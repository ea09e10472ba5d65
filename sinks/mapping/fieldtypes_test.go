package mapping_test

import (
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

const connectDate = `"type":"int32","name":"org.apache.kafka.connect.data.Date"`

type readable struct {
	config mapping.Config
	value  []byte
}

// secondDays returns a value of each format whose field x is the date 1970-01-03.
func secondDays(s *shop) map[string]readable {
	inAvro, unwraps := s.avro(withField(`{"type":"int","logicalType":"date"}`), 4), mapping.Config{Unwrap: "connect"}
	return map[string]readable{
		"JSON":           {unwraps, withConnectSchema(`{"field":"x",`+connectDate+`}`, `{"x":2}`)},
		"Avro":           {ofRegistry, inAvro},
		"unwrapped Avro": {unwraps, inAvro},
		"Protobuf":       {ofRegistry, s.protobuf(`import "google/type/date.proto"; message M { google.type.Date x = 1; }`, 10, 7, 8, 0xb2, 15, 16, 1, 24, 3)},
		"JSON Schema": {
			ofRegistry,
			s.jsonOf("j", `{"properties":{"x":{"type":"integer","connect.type":"int32","title":"org.apache.kafka.connect.data.Date"}}}`, `{"x":2}`),
		},
	}
}

// SQLite's JDBC driver stores a date as its milliseconds since 1970.
func TestDatesAreStoredAsMillisAlthoughExpressionsSeeDays(t *testing.T) {
	s := newShop(t)
	for name, c := range secondDays(s) {
		t.Run(name, func(t *testing.T) {
			c.config.LogicalTypes, c.config.Columns = "millis", []sinks.Column{{Name: "seen", Value: `fieldType("x") + " " + string(row.x)`}}
			expectText(t, rowsText(t, s.program(c.config), record.Record{Value: c.value}, onlyColumns), `[]"date 2" x:int=172800000`)
		})
	}
}

func TestAKeyThatIsADateIsStoredAsMillis(t *testing.T) {
	s := newShop(t)
	upserts := sinks.Rows{ColumnsOnly: true, Keyed: true, DeleteOnNil: true, KeyNames: []string{"day"}}
	for _, c := range []struct {
		config mapping.Config
		key    []byte
	}{
		{mapping.Config{Unwrap: "connect"}, []byte(`{"schema":{` + connectDate + `},"payload":2}`)},
		{mapping.Config{Unwrap: "connect"}, withConnectSchema(`{"field":"day",`+connectDate+`}`, `{"day":2}`)},
		{ofRegistry, s.avro(`{"type":"int","logicalType":"date"}`, 4)},
	} {
		c.config.LogicalTypes = "millis"
		expectText(t, rowsText(t, s.program(c.config), record.Record{Key: c.key}, upserts), "delete day:int=172800000")
	}
}

func TestFieldTypeFollowsAPathThroughTheSchema(t *testing.T) {
	s := newShop(t)
	value := withConnectSchema(`{"field":"n","type":"int16"},{"field":"home","type":"struct","fields":[{"field":"since",`+connectDate+`}]}`, `{"n":1,"home":null}`)
	for expression, want := range map[string]string{
		`fieldType("n")`:             `[]"int"`,
		`fieldType("home")`:          `[]"json"`,
		`fieldType("home", "since")`: `[]"date"`,
		`fieldType("n", "since") ?? fieldType("none", "since") ?? "none"`: `[]"none"`,
		`fieldType("n") == "date" ? 1 : refuse("n is no date")`:           "refused: n is no date",
		`let refuse = 1; let fieldType = 2; refuse + fieldType`:           "[]3",
	} {
		p := s.program(mapping.Config{Unwrap: "connect", When: `fieldType("n") != nil`, Include: []string{"none"}, Columns: []sinks.Column{{Name: "c", Value: expression}}})
		expectText(t, rowsText(t, p, record.Record{Value: value}, onlyColumns), want)
	}
}

func TestFieldTypeNeedsARow(t *testing.T) {
	_, err := mapping.Compile(mapping.Config{Fields: "json", When: `fieldType("n") != nil`})
	if err == nil || !strings.Contains(err.Error(), "fieldType") {
		t.Errorf("got %v, want an error that names the function", err)
	}
}
