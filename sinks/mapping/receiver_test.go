package mapping_test

import (
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

func TestAMappingKnowsTheReceiver(t *testing.T) {
	for _, c := range []struct{ topic, source, want string }{
		{"eu:orders", `receiver + " " + topic`, "eu orders"},
		{"orders", `receiver + " " + topic`, "default orders"},
		{"orders", `let receiver = "as in 0.2"; receiver`, "as in 0.2"},
	} {
		p, err := mapping.Compile(sinks.Mapping{Value: c.source})
		if err != nil {
			t.Fatal(err)
		}
		var row sinks.Row
		if _, err := p.Map(&record.Record{Topic: c.topic, Value: []byte("v")}, &row); err != nil || string(row.Value) != c.want {
			t.Errorf("%s gives %q, %v; want %q", c.source, row.Value, err, c.want)
		}
	}
}
