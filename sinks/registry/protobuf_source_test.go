package registry

import (
	"fmt"
	"testing"
)

// decodeProtobuf gives the kinds of a schema's columns, and the value of a record of it.
func decodeProtobuf(t *testing.T, messages, payload string) string {
	t.Helper()
	s, err := compile([]source{{Type: Protobuf, Schema: `syntax = "proto3"; package shop; ` + messages}})
	if err != nil {
		return err.Error()
	}
	columns, err := s.Columns("")
	if err != nil {
		t.Fatal(err)
	}
	var kinds []string
	for _, c := range columns {
		kinds = append(kinds, c.Kind)
	}
	d, err := s.Decode(payload, &defaultsHost{})
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(kinds, " ", d.Value)
}

// Kafka Connect uses Confluent's options, and does not import their file.
func TestProtobufOptionsWithoutTheirImport(t *testing.T) {
	got := decodeProtobuf(t, `import "confluent/type/decimal.proto";
		message Value { confluent.type.Decimal price = 1 [(confluent.field_meta) = {
			params: [{ value: "5", key: "precision" }, { value: "2", key: "scale" }] }]; } // no line end`,
		"\x00\x0a\x05\x0a\x01\x7b\x18\x02")
	if want := "[decimal(5,2)] map[price:1.23]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
