package duckdb

import (
	"bufio"
	"context"
	"encoding/binary"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"forebay/bench/internal/orders"
	"forebay/sinks"
	"forebay/sinks/registry/registrytest"
)

// input is a file with the records in one format. Its name is that of the JSON lines and a suffix.
type input struct {
	suffix string
	split  bufio.SplitFunc
}

var (
	jsonInput     = input{"", bufio.ScanLines}
	avroInput     = input{".avro", splitSized}
	protobufInput = input{".protobuf", splitSized}
)

// The ids that serveSchemas gives.
const avroID, protobufID = 1, 2

func serveSchemas(t *testing.T) sinks.Registry {
	t.Helper()
	var registry registrytest.Registry
	registry.Add("avro", registrytest.Schema{Text: orders.New().AvroSchema()})
	registry.Add("protobuf", registrytest.Schema{Type: "PROTOBUF", Text: orders.New().ProtobufSchema()})
	server := httptest.NewServer(&registry)
	t.Cleanup(server.Close)
	return sinks.Registry{URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}
}

func inputOf(way string) input {
	switch way {
	case avro, avroBySchema:
		return avroInput
	case protobuf:
		return protobufInput
	}
	return jsonInput
}

func writeInputs(t *testing.T, name string, n int) {
	t.Helper()
	fields := fieldsOf(name)
	sized := func(value []byte) []byte {
		return append(binary.BigEndian.AppendUint16(nil, uint16(len(value))), value...)
	}
	jsonInput.write(t, name, n, func(i int) []byte { return append(fields.Append(nil, i), '\n') })
	if filepath.Base(name) != ordersFile {
		return
	}
	avroInput.write(t, name, n, func(i int) []byte { return sized(fields.AppendAvro(registrytest.Frame(avroID), i)) })
	protobufInput.write(t, name, n, func(i int) []byte { return sized(fields.AppendProtobuf(registrytest.Frame(protobufID, 0), i)) })
}

func (in input) write(t *testing.T, name string, n int, record func(i int) []byte) {
	t.Helper()
	f, err := os.Create(name + in.suffix)
	must(t, err)
	w := bufio.NewWriterSize(f, 1<<20)
	for i := range n {
		_, _ = w.Write(record(i)) // Flush has the error
	}
	must(t, w.Flush())
	must(t, f.Sync())
	must(t, f.Close())
}

// splitSized reads values that each follow their size in two bytes.
func splitSized(data []byte, _ bool) (advance int, value []byte, _ error) {
	if len(data) < 2 || len(data) < 2+int(binary.BigEndian.Uint16(data)) {
		return 0, nil, nil
	}
	advance = 2 + int(binary.BigEndian.Uint16(data))
	return advance, data[2:advance], nil
}

func (in input) read(_ context.Context, take func(*sinks.Record) error) error {
	f, err := os.Open(os.Getenv("TYPED_INPUT") + in.suffix)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	values, rec := bufio.NewScanner(f), sinks.Record{Topic: "orders"}
	values.Split(in.split)
	for values.Buffer(make([]byte, 256<<10), 0); values.Scan(); rec.Offset++ {
		rec.Value = values.Bytes()
		if err := take(&rec); err != nil {
			return err
		}
	}
	return values.Err()
}
