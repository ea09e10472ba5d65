package fileview

import (
	"bufio"
	"bytes"
	"io"
	"path"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"forebay/internal/readback"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/avrorows"
	"forebay/sinks/internal/byname"
)

// maxLine bounds a line of a file.
const maxLine = 64 << 20

// lineColumn names the only value of a line that is not a JSON object.
const lineColumn = "(line)"

// tail is the end of a file.
type tail struct {
	rows [][]readback.Value
	// total counts all rows of the file.
	total int64
}

// decode returns the last rows of a file, whose name reveals its format.
func decode(name string, content readback.Content, size int64, keep int) (tail, error) {
	switch path.Ext(name) {
	case ".parquet":
		return decodeParquet(content, size, keep)
	case ".avro":
		return decodeAvro(content, keep)
	case ".gz":
		in, err := gzip.NewReader(content)
		if err != nil {
			return tail{}, err
		}
		return decodeLines(in, keep)
	case ".zst":
		in, err := zstd.NewReader(content, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return tail{}, err
		}
		defer in.Close()
		return decodeLines(in, keep)
	}
	return decodeLines(content, keep)
}

func decodeLines(in io.Reader, keep int) (t tail, _ error) {
	var last [][]byte
	scanner := bufio.NewScanner(in)
	scanner.Buffer(nil, maxLine)
	for ; scanner.Scan(); t.total++ {
		last = append(last[max(0, len(last)+1-keep):], bytes.Clone(scanner.Bytes()))
	}
	for _, line := range last {
		t.rows = append(t.rows, valuesOfLine(line))
	}
	return t, scanner.Err()
}

func decodeAvro(in io.Reader, keep int) (t tail, _ error) {
	var schema *avrorows.Schema
	var last [][]byte
	err := avrorows.Read(in, func(s *avrorows.Schema, datum []byte) error {
		schema, last = s, append(last[max(0, len(last)+1-keep):], bytes.Clone(datum))
		t.total++
		return nil
	})
	for i := 0; i < len(last) && err == nil; i++ {
		var fields []avrorows.Field
		fields, err = schema.Fields(last[i])
		var values []readback.Value
		for _, f := range fields {
			v := readback.Value{Column: f.Name, Text: f.Text, Open: byname.IsOrigin(f.Name)}
			if f.Text != "null" {
				v.Digest = xxhash.Sum64String(f.Text)
			}
			values = append(values, v)
		}
		t.rows = append(t.rows, values)
	}
	return t, err
}

func valuesOfLine(line []byte) []readback.Value {
	if fields, isObject := audited.FieldsOf(line); isObject {
		return fields
	}
	if bytes.HasPrefix(line, []byte("[")) {
		return []readback.Value{audited.JSONValue(lineColumn, line)}
	}
	return []readback.Value{{Column: lineColumn, Digest: xxhash.Sum64(line), Text: strconv.Quote(string(line))}}
}
