package registry

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/registry/registrytest"
)

const eventWithEveryType = `{"type":"record","name":"Envelope","fields":[
	{"name":"before","type":["null",{"type":"record","name":"Row","fields":[
		{"name":"n","type":"int"},{"name":"big","type":["null","long"]},{"name":"is","type":"boolean"},
		{"name":"f","type":"float"},{"name":"d","type":"double"},{"name":"text","type":"string"},{"name":"raw","type":"bytes"},
		{"name":"state","type":{"type":"enum","name":"State","symbols":["on","off"]}},
		{"name":"after","type":{"type":"record","name":"Inner","fields":[{"name":"x","type":"double"}]}},
		{"name":"list","type":{"type":"array","items":"string"}},{"name":"map","type":{"type":"map","values":"long"}}]}]},
	{"name":"after","type":["null","Row"]},{"name":"op","type":"string"}]}`

// FuzzConnectFieldsAgreeWithTheJSON compares envelope.ReadAvro with a scan of what AppendConnect writes.
func FuzzConnectFieldsAgreeWithTheJSON(f *testing.F) {
	schema, err := compile([]source{{Schema: eventWithEveryType}}, "")
	if err != nil {
		f.Fatal(err)
	}
	for _, d := range []float64{0, 2, -1.5e300, 1e19} {
		row := map[string]any{
			"n": -7, "big": int64(-1 << 63), "is": true, "f": float32(0.1), "d": d, "text": "a \"b\"\n", "raw": []byte{0, 255},
			"state": "off", "after": map[string]any{"x": d}, "list": []any{"", "é"}, "map": map[string]any{"k": int64(1)},
		}
		for _, sides := range [][2]any{{nil, row}, {row, nil}, {row, row}} {
			event := map[string]any{"before": sides[0], "after": sides[1], "op": "u"}
			f.Add(registrytest.Avro(f, 1, event, eventWithEveryType)[len(registrytest.Frame(1)):])
		}
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		var scanner jsonscan.Scanner
		scan := func(object []byte) []typed.Field {
			fields, err := scanner.Object(nil, object)
			if err != nil {
				t.Fatalf("%s: %v", object, err)
			}
			return fields
		}
		got := envelope.Avro{Scanner: &scanner, Open: "after"}
		_, gotErr := envelope.ReadAvro(schema, &got, string(payload))
		document, _, wantErr := schema.AppendConnect(nil, string(payload))
		if gotErr != nil || wantErr != nil {
			if gotErr == nil || wantErr == nil || gotErr.Error() != wantErr.Error() {
				t.Fatalf("the fields give the error %v, and the JSON %v", gotErr, wantErr)
			}
			return
		}
		want := envelope.Avro{Fields: scan(document), IsStruct: true, Open: "after"}
		if after := envelope.Find(want.Fields, "after"); !after.IsNil() {
			want.Opened, want.IsOpened = scan(after.Bytes), true
			after.Bytes = []byte("{}")
		}
		if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(envelope.Avro{}, "JSON", "Scanner")); diff != "" {
			t.Error(diff)
		}
	})
}
