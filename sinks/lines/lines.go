// Package lines encodes rows as lines of text, in one of three formats: JSON lines, CSV or raw
// values. It appends to the caller's buffer, and does not allocate memory per row.
// # JSON lines
//
//	{"topic":…,"partition":…,"offset":…,"timestamp":…,"key":…,"value":…,"headers":[["k",…],…]}
//
// Each line contains all of these fields in this order, and ends with LF. The timestamp is in Unix
// milliseconds. Header keys are always strings. The key, the value and the header values are each
// written in their configured encoding:
//   - The base64 and utf8 encodings write a string.
//   - The json encoding embeds the document itself, with white space removed. If json is the common
//     encoding, a key or header value that is not a JSON document is written as a string.
//   - Every encoding writes nil as null.
//
// Strings are escaped as JSON requires. U+2028 and U+2029 are also escaped, because some readers
// treat them as line breaks. No HTML escaping is applied.
// # CSV
// The output consists of a header row followed by the mapping's columns. It follows RFC 4180,
// except that lines end with LF. An empty string is quoted and nil is not, so that readers can
// distinguish them. If there is only one column, nil is also quoted, because the line would
// otherwise be blank. Byte columns use the value's encoding, and are written as base64 or as text.
// Spreadsheet formulas are escaped only if [Encoder.WithFormulas] requests it.
// # Raw
// Each line is the value followed by LF, so an empty value produces an empty line. A line break
// within a value is written unchanged, unless [Options.Newlines] specifies that such records are
// refused.
// # Refused records
// A record is refused if the format or the encoding cannot represent it:
//   - It contains invalid UTF-8 in data that is encoded as utf8 or json, in a header key, or in a
//     string column of CSV.
//   - Its value is not a JSON document, and the encoding is json.
//   - Its value is nil, and the format is raw.
//
// Any record data that is quoted in the reason for a refusal is marked as private.
package lines

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"unicode/utf8"

	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// Format is the form of a line. Its text is also the suffix of file names.
type Format string

// The formats.
const (
	JSONL Format = "jsonl"
	CSV   Format = "csv"
	Raw   Format = "raw"
)

// Encoding says how bytes are carried in a line of text.
type Encoding string

// The encodings.
const (
	Base64 Encoding = "base64"
	UTF8   Encoding = "utf8"
	JSON   Encoding = "json"
)

// jsonOrText is the encoding of keys and header values when the common encoding is JSON.
const jsonOrText Encoding = "json or text"

// Newlines says what the raw format does with a value that holds LF or CR.
type Newlines string

// The ways to treat line breaks.
const (
	KeepNewlines   Newlines = "keep"
	RefuseNewlines Newlines = "refuse"
)

// Options are the settings besides format and encoding. The zero value overrides nothing. A kind
// of sink embeds Options in its table.
type Options struct {
	// ValueEncoding, KeyEncoding and HeaderEncoding each replace the encoding for one part of
	// the record. A part that is set to JSON here must be a document.
	ValueEncoding  Encoding `toml:"valueEncoding,omitempty"`
	KeyEncoding    Encoding `toml:"keyEncoding,omitempty"`
	HeaderEncoding Encoding `toml:"headerEncoding,omitempty"`
	// Newlines applies to the raw format. The default is keep.
	Newlines Newlines `toml:"newlines,omitempty"`
}

// check returns an error for each setting that is unknown, or that the format would ignore.
func (o Options) check(format Format) (errs []error) {
	bad := func(key, text string, args ...any) {
		errs = append(errs, &sinks.SettingError{Key: key, Err: fmt.Errorf(text, args...)})
	}
	for _, part := range []struct {
		key      string
		encoding Encoding
		used     bool
	}{
		{"valueEncoding", o.ValueEncoding, format != Raw},
		{"keyEncoding", o.KeyEncoding, format != Raw && format != CSV},
		{"headerEncoding", o.HeaderEncoding, format != Raw && format != CSV},
	} {
		switch {
		case part.encoding == "":
		case !part.encoding.known():
			bad(part.key, `must be "base64", "utf8" or "json", not %q`, part.encoding)
		case !part.used:
			bad(part.key, `has no effect with format %q: remove it, or use format "jsonl"`, format)
		}
	}
	switch {
	case o.Newlines == "" || o.Newlines == KeepNewlines:
	case o.Newlines != RefuseNewlines:
		bad("newlines", `must be "keep" or "refuse", not %q`, o.Newlines)
	case format != Raw:
		bad("newlines", "has no effect with format %q, which escapes or quotes line breaks: remove it", format)
	}
	return errs
}

func (e Encoding) known() bool { return e == Base64 || e == UTF8 || e == JSON }

// The reasons of refusals.
var (
	ErrNotUTF8 = errors.New("not valid UTF-8")
	ErrNotJSON = errors.New("not a JSON document")
	ErrNil     = errors.New(`format "raw" cannot distinguish nil from an empty value`)
	ErrNewline = errors.New(`format "raw" cannot distinguish a line break from the end of a record`)
)

// Encoder appends rows as lines. It is immutable, and safe for concurrent use.
type Encoder struct {
	format             Format
	value, key, header Encoding
	newlines           Newlines
	escapes            bool // formulas
	columns            []string
	forms              []textform.Column
}

// New checks that format, encoding, options and the mapping's columns fit together.
// A wrong option gives a [sinks.SettingError].
func New(format Format, encoding Encoding, columns []string, o Options) (*Encoder, error) {
	errs := o.check(format)
	switch format {
	case JSONL, Raw:
		if len(columns) > 0 {
			errs = append(errs, fmt.Errorf(`format %q does not write columns: set mapping.value instead of mapping.columns, or use format "csv"`, format))
		}
	case CSV:
		if len(columns) == 0 {
			errs = append(errs, errors.New(`format "csv" requires a mapping that defines columns`))
		}
		for _, c := range columns {
			if !utf8.ValidString(c) {
				errs = append(errs, fmt.Errorf("column %q: %w", c, ErrNotUTF8))
			}
		}
	default:
		errs = append(errs, fmt.Errorf(`unknown format %q: expected "jsonl", "csv" or "raw"`, format))
	}
	if !encoding.known() {
		errs = append(errs, fmt.Errorf(`unknown encoding %q: expected "base64", "utf8" or "json"`, encoding))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	beside := encoding
	if encoding == JSON {
		beside = jsonOrText
	}
	return &Encoder{
		format: format, columns: columns, forms: make([]textform.Column, len(columns)), newlines: o.Newlines,
		value: cmp.Or(o.ValueEncoding, encoding), key: cmp.Or(o.KeyEncoding, beside), header: cmp.Or(o.HeaderEncoding, beside),
	}, nil
}

// Header appends the header row of CSV. The other formats have none.
func (e *Encoder) Header(dst []byte) []byte {
	if e.format != CSV {
		return dst
	}
	for i, c := range e.columns {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = e.appendText(dst, []byte(c))
	}
	return append(dst, '\n')
}

// Append appends the line of a row to dst. An error is the reason to refuse the record. dst is
// then returned unchanged.
func (e *Encoder) Append(dst []byte, row *sinks.Row) ([]byte, error) {
	var (
		out []byte
		err error
	)
	switch e.format {
	case CSV:
		out, err = e.appendCSV(dst, row)
	case Raw:
		out, err = e.appendRaw(dst, row.Value)
	default:
		out, err = e.appendJSONL(dst, row)
	}
	if err != nil {
		return dst, err
	}
	return out, nil
}

func (e *Encoder) appendRaw(dst, value []byte) ([]byte, error) {
	if value == nil {
		return nil, fmt.Errorf("value: %w", ErrNil)
	}
	// Spark, Python and Java end a line at a lone CR, too.
	if e.newlines == RefuseNewlines && (bytes.IndexByte(value, '\n') >= 0 || bytes.IndexByte(value, '\r') >= 0) {
		return nil, fmt.Errorf(`value: line break at byte %d: %w; use format "jsonl" to store such values`, bytes.IndexAny(value, "\r\n"), ErrNewline)
	}
	return append(append(dst, value...), '\n'), nil
}
