package avrorows

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// foreignFile has the optional record that Kafka Connect writes for a struct that may be null.
func foreignFile(tb testing.TB) []byte {
	tb.Helper()
	schema := avro.MustParse(`["null",{"type":"record","name":"R","fields":[
		{"name":"at","type":{"type":"long","logicalType":"local-timestamp-micros"}},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}},
		{"name":"m","type":{"type":"map","values":["null","float",{"type":"enum","name":"E","symbols":["A"]}]}},
		{"name":"next","type":{"type":"array","items":"R"}}]}]`)
	var file bytes.Buffer
	w, err := ocf.NewWriter(&file, schema)
	if err == nil {
		_, err = w.Write([]byte("\x02\x02\x02\xff\x03\x14\x02b\x04\x00\x02a\x00\x00\x00"))
	}
	if err != nil || w.Close() != nil {
		tb.Fatal(err)
	}
	return file.Bytes()
}

func textOf(file []byte) (string, error) {
	var text strings.Builder
	err := Read(bytes.NewReader(file), func(s *Schema, datum []byte) error {
		fields, err := s.Fields(datum)
		for _, f := range fields {
			text.WriteString(f.Name + "=" + f.Text + " ")
		}
		return err
	})
	return text.String(), err
}

func TestAForeignFileIsRead(t *testing.T) {
	got, err := textOf(foreignFile(t))
	if want := `at=1970-01-01T00:00:00.000001 price=-0.01 m={"a":null,"b":"A"} next=[] `; got != want || err != nil {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(foreignFile(f))
	f.Fuzz(func(_ *testing.T, file []byte) { _, _ = textOf(file) })
}
