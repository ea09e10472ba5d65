package mapping_test

import (
	"bytes"
	"runtime"
	"testing"
	"weak"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

func TestAProgramLetsGoOfALargeRecord(t *testing.T) {
	program, err := mapping.Compile(mapping.Config{Value: "upper(value)"})
	if err != nil {
		t.Fatal(err)
	}
	rec := &record.Record{Value: bytes.Repeat([]byte("x"), record.LargeBytes)}
	row := new(sinks.Row)
	if keep, err := program.Map(rec, row); !keep || err != nil || !bytes.Equal(row.Value, bytes.ToUpper(rec.Value)) {
		t.Fatalf("the record was not mapped: %v, %v", keep, err)
	}
	in, out := weak.Make(&rec.Value[0]), weak.Make(&row.Value[0])
	*rec, *row = record.Record{}, sinks.Row{}
	runtime.GC()
	if in.Value() != nil || out.Value() != nil {
		t.Error("the idle program keeps the record or its row in memory")
	}
	runtime.KeepAlive(program)
}
