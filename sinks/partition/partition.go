// Package partition computes the folder in which a row is stored, from a path template such as
// "source={topic}/dt={day}".
// Folder names follow the Hive partitioning conventions, which Spark, Athena, DuckDB and pyarrow
// support. Regardless of a record's content, the resulting folder is always inside the sink's own
// folder, and never has a name that readers treat as hidden. A [Template] is immutable and safe for
// concurrent use.
package partition

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"forebay/sinks"
	"forebay/sinks/internal/placeholder"
	"forebay/sinks/internal/textform"
)

// Default is Hive's name for a missing value. Readers give NULL for it.
const Default = "__HIVE_DEFAULT_PARTITION__"

const (
	// maxName bounds the name of one folder, in bytes. It is the limit of most file systems.
	maxName = 255
	// MaxPath bounds a whole path, in bytes. It leaves room in the 1,024 bytes of an object's key.
	MaxPath = 700
	// The years 1 and 10000 begin at these Unix milliseconds.
	firstMilli, endMilli = -62_135_596_800_000, 253_402_300_800_000
)

// piece is literal text or one placeholder.
type piece struct {
	field placeholder.Field
	// text is the literal text, or the name of the column.
	text   string
	column int
}

// Template is a parsed path.
type Template struct {
	folders [][]piece
	zone    *time.Location
	columns []textform.Column
	// event is nil if times are those of the record.
	event *eventTime
	// escapesDots is set by EscapingTrailingDots.
	escapesDots bool
}

var (
	braces    = regexp.MustCompile(`\{[^{}]*\}`)
	plainText = regexp.MustCompile(`^[A-Za-z0-9._=-]*$`)
)

// NamedColumns lists the columns that a path names. The path need not be valid.
func NamedColumns(path string) (names []string) {
	for _, found := range braces.FindAllString(path, -1) {
		if f, name, _ := placeholder.Parse(strings.Trim(found, "{}")); f == placeholder.Column {
			names = append(names, name)
		}
	}
	return names
}

// Parse checks a path against the columns of the mapping. Times are those of zone.
func Parse(path string, columns []string, zone *time.Location) (*Template, error) {
	t := &Template{zone: zone, columns: make([]textform.Column, len(columns))}
	for name := range strings.SplitSeq(strings.TrimSuffix(path, "/"), "/") {
		pieces, err := parseFolder(name, columns)
		if err != nil {
			return nil, err
		}
		t.folders = append(t.folders, pieces)
	}
	if _, err := t.Append(nil, nil); err != nil {
		return nil, err
	}
	return t, nil
}

// For returns a Template that honours the types and units of a mapping's columns.
func (t *Template) For(m sinks.Mapper) *Template {
	with := *t
	if columns := textform.Of(m); len(columns) == len(t.columns) {
		with.columns = columns
	}
	return &with
}

// EscapingTrailingDots returns a Template that escapes a dot at the end of a folder's name. The
// limits count that dot as one byte, so both templates refuse the same rows.
func (t *Template) EscapingTrailingDots() *Template {
	with := *t
	with.escapesDots = true
	return &with
}

func parseFolder(name string, columns []string) (pieces []piece, err error) {
	switch {
	case name == "":
		return nil, errors.New(`contains an empty folder name: expected a relative path such as "source={topic}/dt={day}"`)
	case name[0] == '.' || name[0] == '_':
		return nil, fmt.Errorf("contains the folder %q, which query engines would skip as hidden: start the name with a letter", name)
	}
	holes := braces.FindAllString(name, -1)
	for i, text := range braces.Split(name, -1) {
		if !plainText.MatchString(text) {
			return nil, fmt.Errorf("contains the invalid text %q: use only letters, digits, the characters . _ = - and placeholders such as {day}", text)
		}
		pieces = append(pieces, piece{text: text})
		if i < len(holes) {
			p, err := parsePlaceholder(strings.Trim(holes[i], "{}"), columns)
			if err != nil {
				return nil, err
			}
			pieces = append(pieces, p)
		}
	}
	return pieces, nil
}

func parsePlaceholder(name string, columns []string) (piece, error) {
	f, column, err := placeholder.Parse(name)
	if f != placeholder.Column {
		return piece{field: f}, err
	}
	i := slices.Index(columns, column)
	if i < 0 {
		return piece{}, fmt.Errorf("refers to %q, which is not a column of the mapping", column)
	}
	return piece{field: f, text: column, column: i}, nil
}

// QuotesRecords tells whether the path contains record data: a column or the key.
func (t *Template) QuotesRecords() bool {
	return t.UsesColumns() || t.has(func(p piece) bool { return p.field == placeholder.Key })
}

// UsesColumns tells whether the path needs the mapping's columns.
func (t *Template) UsesColumns() bool {
	return t.event != nil || t.has(func(p piece) bool { return p.field == placeholder.Column })
}

// UsesTime tells whether the path has a date or a time.
func (t *Template) UsesTime() bool { return t.has(func(p piece) bool { return p.field.IsTime() }) }

func (t *Template) has(is func(piece) bool) bool {
	return slices.ContainsFunc(t.folders, func(pieces []piece) bool { return slices.ContainsFunc(pieces, is) })
}

// Append appends the path of a row, without a slash at either end. A nil row gives the default
// partition, in which every placeholder is [Default]. An error is the reason to refuse the record.
func (t *Template) Append(dst []byte, row *sinks.Row) ([]byte, error) {
	at, err := t.momentOf(row)
	if err != nil {
		return dst, err
	}
	begin := len(dst)
	for i, pieces := range t.folders {
		if i > 0 {
			dst = append(dst, '/')
		}
		start := len(dst)
		for _, p := range pieces {
			if p.field != placeholder.Column || row == nil {
				dst = appendPiece(dst, p, row, at)
			} else if dst, err = t.appendColumn(dst, p.column, row); err != nil {
				return dst[:begin], fmt.Errorf("column %q: %w", p.text, err)
			}
		}
		if reserved(dst[start:]) {
			dst = slices.Replace(dst, start, start+1, appendEscape(nil, dst[start])...)
		}
		if n := len(dst) - start; n > maxName {
			return dst[:begin], fmt.Errorf("the name of folder %d in the path would be %d bytes long, which exceeds the limit of %d", i+1, n, maxName)
		}
	}
	if n := len(dst) - begin; n > MaxPath {
		return dst[:begin], fmt.Errorf("the path would be %d bytes long, which exceeds the limit of %d", n, MaxPath)
	}
	if t.escapesDots {
		dst = escapeTrailingDots(dst, begin)
	}
	return dst, nil
}

// escapeTrailingDots changes the path in dst[begin:].
func escapeTrailingDots(dst []byte, begin int) []byte {
	for end := len(dst); end > begin; end = bytes.LastIndexByte(dst[:end], '/') {
		if dst[end-1] == '.' {
			dst = slices.Replace(dst, end-1, end, []byte("%2E")...)
		}
	}
	return dst
}

// reserved tells whether readers would skip a folder, or take it for a file of the sink.
func reserved(name []byte) bool {
	numbered := func(prefix string) bool {
		rest, ok := bytes.CutPrefix(name, []byte(prefix))
		return ok && len(rest) > 0 && rest[0] >= '0' && rest[0] <= '9'
	}
	return name[0] == '.' || name[0] == '_' || numbered("batch-") || numbered("cursor-")
}

func appendPiece(dst []byte, p piece, row *sinks.Row, at moment) []byte {
	switch {
	case p.field == placeholder.None:
		return append(dst, p.text...)
	case row == nil:
		return append(dst, Default...)
	case !p.field.IsTime():
		var room [maxName + 1]byte
		text := p.field.Append(room[:0], row.Record)
		return appendText(dst, unsafe.String(unsafe.SliceData(text), len(text)))
	case at.zone == nil:
		return append(dst, Default...)
	}
	return appendTime(dst, p.field, at.milli, at.zone)
}

func appendTime(dst []byte, f placeholder.Field, milli int64, zone *time.Location) []byte {
	at := time.UnixMilli(min(max(milli, firstMilli-1), endMilli)).In(zone)
	y := at.Year()
	if milli < firstMilli || milli >= endMilli || y < 1 || y > 9999 {
		return append(dst, Default...)
	}
	return f.AppendTime(dst, at)
}

func (t *Template) appendColumn(dst []byte, column int, row *sinks.Row) ([]byte, error) {
	cells, err := row.Typed()
	if err != nil {
		return dst, err
	}
	form, v := &t.columns[column], cells[column]
	if err := form.Convert(&v); err != nil {
		return dst, err
	}
	var room [maxName + 1]byte
	text := form.Append(room[:0], &v)
	return appendText(dst, unsafe.String(unsafe.SliceData(text), len(text))), nil
}

// appendText escapes a value. Characters beyond ASCII stay, because Spark would decode each of
// their bytes as a character of its own.
func appendText(dst []byte, text string) []byte {
	if text == "" {
		return append(dst, Default...)
	}
	text = text[:min(len(text), maxName+1)] // enough to be refused
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		plain := (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') ||
			r == '.' || r == '_' || r == '-' || (r > 0xA0 && (r < utf8.RuneError || r > 0xFFFF))
		if plain {
			dst = append(dst, text[:size]...)
		} else {
			for i := range size {
				dst = appendEscape(dst, text[i])
			}
		}
		text = text[size:]
	}
	return dst
}

func appendEscape(dst []byte, c byte) []byte {
	const digits = "0123456789ABCDEF"
	return append(dst, '%', digits[c>>4], digits[c&0xF])
}
