// Package formattest reads the files that package format writes, so that the tests of sinks can
// check their content.
package formattest

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	pq "github.com/parquet-go/parquet-go"
	"github.com/twmb/avro/ocf"

	"forebay/internal/record"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
)

// Spread is a mapping with one column, "part". It spreads records over that many partitions.
type Spread int64

// Columns implements [sinks.Mapper].
func (Spread) Columns() []string { return []string{"part"} }

// Map implements [sinks.Mapper].
func (n Spread) Map(rec *record.Record, row *sinks.Row) (bool, error) {
	row.Record, row.Value, row.Columns = rec, rec.Value, append(row.Columns[:0], rec.Offset%int64(n))
	return true, nil
}

// SortByOffset restores the order of a batch that [Spread] has split.
func SortByOffset(recs []record.Record) {
	slices.SortStableFunc(recs, func(a, b record.Record) int { return cmp.Compare(a.Offset, b.Offset) })
}

// Batches reads files with [Records], and joins those of each batch.
func Batches(t testing.TB, files map[string][]byte) []sinktest.Seen {
	t.Helper()
	byID := map[string]sinktest.Seen{}
	for name, content := range files {
		id, ok := format.BatchOf(name)
		if !ok {
			t.Fatalf("a consumer finds %s, which is no batch", name)
		}
		recs := append(byID[id.String()].Records, Records(t, name, content)...)
		if strings.Contains(name, "/") {
			SortByOffset(recs)
		}
		byID[id.String()] = sinktest.Seen{ID: id, Records: recs}
	}
	var seen []sinktest.Seen
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		seen = append(seen, byID[id])
	}
	return seen
}

// Records reads a file of whole records in the encoding base64: Parquet, Avro, or JSON lines with or
// without gzip.
func Records(t testing.TB, name string, content []byte) (recs []record.Record) {
	t.Helper()
	var text io.Reader = bytes.NewReader(content)
	switch path.Ext(name) {
	case ".parquet":
		return parquetRecords(t, content)
	case ".avro":
		return avroRecords(t, content)
	case ".gz":
		var err error
		text, err = gzip.NewReader(text)
		check(t, err)
	}
	for lines := json.NewDecoder(text); lines.More(); {
		var line struct {
			record.Record
			Headers [][2]json.RawMessage
		}
		check(t, lines.Decode(&line))
		for _, pair := range line.Headers {
			var key string
			var value []byte
			check(t, json.Unmarshal(pair[0], &key))
			check(t, json.Unmarshal(pair[1], &value))
			line.Record.Headers = append(line.Record.Headers, record.Header{Key: []byte(key), Value: value})
		}
		recs = append(recs, line.Record)
	}
	return recs
}

func avroRecords(t testing.TB, content []byte) (recs []record.Record) {
	t.Helper()
	reader, err := ocf.NewReader(bytes.NewReader(content))
	check(t, err)
	for {
		var row map[string]any
		if err = reader.Decode(&row); errors.Is(err, io.EOF) {
			return recs
		}
		check(t, err)
		rec := record.Record{
			Topic: row["topic"].(string), Partition: row["partition"].(int32), Offset: row["offset"].(int64),
			Timestamp: row["timestamp"].(time.Time).UnixMilli(),
		}
		rec.Key, _ = row["key"].([]byte)
		rec.Value, _ = row["value"].([]byte)
		for _, item := range row["headers"].([]any) {
			header := item.(map[string]any)
			value, _ := header["value"].([]byte)
			rec.Headers = append(rec.Headers, record.Header{Key: []byte(header["key"].(string)), Value: value})
		}
		recs = append(recs, rec)
	}
}

func parquetRecords(t testing.TB, content []byte) (recs []record.Record) {
	t.Helper()
	file, err := pq.OpenFile(bytes.NewReader(content), int64(len(content)))
	check(t, err)
	bytesOf := func(v pq.Value) []byte {
		if v.IsNull() {
			return nil
		}
		return append([]byte{}, v.ByteArray()...)
	}
	reader := pq.NewReader(file)
	defer func() { check(t, reader.Close()) }()
	for range file.NumRows() {
		rows := make([]pq.Row, 1)
		if n, err := reader.ReadRows(rows); n != 1 {
			t.Fatalf("reading a row: %v", err)
		}
		v := rows[0]
		rec := record.Record{
			Topic: v[0].String(), Partition: v[1].Int32(), Offset: v[2].Int64(), Timestamp: v[3].Int64(),
			Key: bytesOf(v[4]), Value: bytesOf(v[5]),
		}
		headers := v[6:]
		for i, key := range headers[:len(headers)/2] {
			if !key.IsNull() {
				rec.Headers = append(rec.Headers, record.Header{Key: bytesOf(key), Value: bytesOf(headers[len(headers)/2+i])})
			}
		}
		recs = append(recs, rec)
	}
	return recs
}

// Python runs a script that may import pyarrow and duckdb, and returns what it prints. It skips
// the test unless real servers were asked for. In sinks/format, `make sinks` runs only the tests
// whose names begin with TestOthersRead.
func Python(t testing.TB, script string, args ...string) string {
	t.Helper()
	testserver.Needed(t, "pyarrow and DuckDB")
	cmd := exec.CommandContext(t.Context(), "python3", append([]string{"-c", script}, args...)...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+testserver.Installed("python"), "PYTHONUTF8=1")
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("python: %v\n%s%s", err, out, &complaints)
	}
	return strings.TrimSpace(string(out))
}

// DuckDB is the start of a script. Its db never looks for extensions on the network.
const DuckDB = `import duckdb, sys
db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
`

// Large returns a batch of n records of 1 KiB. The batch takes little memory. The values are words
// and numbers that do not repeat within 4 MiB, and compress to about a half.
func Large(term, seq uint64, n int) record.Batch {
	const size, different = 1 << 10, 4 << 10
	random := rand.New(rand.NewPCG(1, 2))
	words := []string{"page", "clicks", "session", "referrer", "country", "device", "price"}
	var text []byte
	for len(text) < size*different {
		text = fmt.Appendf(text, "%s=%x ", words[random.IntN(len(words))], random.Uint32())
	}
	b := sinktest.NewBatch(term, seq, nil)
	b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
		rec := sinktest.Records(0, 1)[0]
		for i := range n {
			at := i % different * size
			rec.Offset, rec.Value = int64(i), text[at:at+size]
			if err := fn(&rec); err != nil {
				return err
			}
		}
		return ctx.Err()
	}
	return b
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
