package dryrun

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"forebay/internal/record"
	"forebay/sinks"
)

// The bounds of what Infer takes from stdin.
const (
	maxSampleBytes   = 64 << 20
	maxSampleRecords = 100_000
)

// sample holds records in memory, with the place of each for messages.
type sample struct {
	records []record.Record
	places  []string
}

func (s *sample) add(place string, rec record.Record) {
	s.records, s.places = append(s.records, rec), append(s.places, place)
}

// readSample reads the log or stdin. mapper tells a record that is a list from a list of records.
func (c Config) readSample(ctx context.Context, mapper sinks.Mapper) (*sample, error) {
	s := new(sample)
	if c.Template == nil {
		return s, c.newest(ctx, func(_ context.Context, place string, rec *record.Record) error {
			s.add(place, *rec)
			return nil
		})
	}
	rec, err := c.Template()
	if err != nil {
		return nil, err
	}
	in, err := readDocuments(ctx, c.Stdin)
	split := false
	for err == nil && len(s.records) <= maxSampleRecords && in.more() {
		place := fmt.Sprint("line ", in.line)
		if rec.Value, err = in.next(); err == nil && c.Base64 {
			if rec.Value, err = base64.StdEncoding.AppendDecode(nil, rec.Value); err != nil {
				return nil, fmt.Errorf("%s of stdin is not valid base64: %w", place, err)
			}
		}
		rec.Offset = int64(len(s.records))
		if isListOfRecords(ctx, mapper, &rec) {
			split, err = true, s.addElements(place, rec)
		} else {
			s.add(place, rec)
		}
	}
	switch {
	case err != nil:
		return nil, err
	case len(s.records) == 0:
		return nil, errors.New("stdin contains no records: provide some, or use --sink NAME --last N to read records from the log")
	case in.cut || len(s.records) > maxSampleRecords:
		s.records = s.records[:min(len(s.records), maxSampleRecords)]
		c.Warn(fmt.Sprintf("only the first %d records of stdin were read", len(s.records)))
	}
	if split {
		c.Warn("each element of a JSON array was treated as a separate record; if the whole array is one record, add --each 'json(value)'")
	}
	return s, nil
}

func isListOfRecords(ctx context.Context, mapper sinks.Mapper, rec *record.Record) bool {
	if !bytes.HasPrefix(rec.Value, []byte("[")) || !json.Valid(rec.Value) {
		return false
	}
	refused, _ := sinks.ApplyAll(ctx, mapper, rec, new(sinks.Rows))
	return refused != nil
}

func (s *sample) addElements(place string, rec record.Record) error {
	list := json.NewDecoder(bytes.NewReader(rec.Value))
	_, err := list.Token()
	for n := 1; err == nil && list.More() && len(s.records) <= maxSampleRecords; n++ {
		var element json.RawMessage
		err = list.Decode(&element)
		rec.Value, rec.Offset = element, int64(len(s.records))
		s.add(fmt.Sprintf("%s, element %d", place, n), rec)
	}
	return err
}

// documents splits a text into JSON objects and lists, and the rest into lines.
type documents struct {
	rest []byte
	// line is the number of the line in which rest begins.
	line int
	// cut is true if the input had more than maxSampleBytes.
	cut bool
}

// readDocuments takes UTF-8, and UTF-16 with a byte order mark, as PowerShell writes it.
func readDocuments(ctx context.Context, stdin io.Reader) (*documents, error) {
	if stdin == nil {
		return new(documents), nil
	}
	decoded := transform.NewReader(&contextReader{ctx: ctx, in: stdin}, unicode.BOMOverride(transform.Nop))
	text, err := io.ReadAll(io.LimitReader(decoded, maxSampleBytes+1))
	if err != nil {
		return nil, fmt.Errorf("reading stdin: %w", err)
	}
	if bytes.HasPrefix(text, []byte("\x1f\x8b")) || bytes.HasPrefix(text, []byte("\x28\xb5\x2f\xfd")) {
		return nil, errors.New("stdin is compressed: pipe it through gunzip or unzstd")
	}
	d := &documents{rest: text, line: 1, cut: len(text) > maxSampleBytes}
	if d.cut {
		// Only a document of the top level begins without an indent.
		end := bytes.LastIndex(text, []byte("\n{"))
		if end < 0 || text[0] == '[' {
			return nil, fmt.Errorf("stdin is larger than %d MiB: provide fewer records", maxSampleBytes>>20)
		}
		d.rest = text[:end]
	}
	return d, nil
}

func firstLine(text []byte) []byte {
	line, _, _ := bytes.Cut(text, []byte("\n"))
	return line
}

func (d *documents) take(n int) []byte {
	taken := d.rest[:n]
	d.rest, d.line = d.rest[n:], d.line+bytes.Count(taken, []byte("\n"))
	return taken
}

// more skips blank lines, and tells whether anything follows.
func (d *documents) more() bool {
	text := bytes.TrimLeft(d.rest, " \t\r\n")
	d.take(bytes.LastIndexByte(d.rest[:len(d.rest)-len(text)], '\n') + 1)
	return len(text) > 0
}

// next follows a call of more. A broken document of several lines is an error, because its inner
// objects would pass as records.
func (d *documents) next() ([]byte, error) {
	if first := bytes.TrimLeft(d.rest, " \t\r")[0]; first == '{' || first == '[' {
		var document json.RawMessage
		decoder := json.NewDecoder(bytes.NewReader(d.rest))
		err := decoder.Decode(&document)
		end := int(decoder.InputOffset())
		after := bytes.TrimLeft(d.rest[end:], " \t\r")
		if err == nil && (len(after) == 0 || after[0] == '\n' || after[0] == '{') {
			return bytes.TrimSpace(d.take(end)), nil
		}
		if line := bytes.TrimSpace(firstLine(d.rest)); len(bytes.Trim(line, "[{ ")) == 0 {
			return nil, d.broken(err, end)
		}
	}
	return bytes.TrimSuffix(d.take(len(firstLine(d.rest))), []byte("\r")), nil
}

func (d *documents) broken(err error, end int) error {
	var syntax *json.SyntaxError
	switch {
	case err == nil:
		err = errors.New("unexpected text after the document")
	case errors.As(err, &syntax):
		end = min(max(int(syntax.Offset)-1, 0), len(d.rest))
	default:
		err = errors.New("the document that starts on this line is incomplete")
	}
	d.take(end)
	return fmt.Errorf("line %d of stdin is not valid JSON: %w", d.line, err)
}
