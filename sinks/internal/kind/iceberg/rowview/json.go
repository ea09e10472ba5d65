package rowview

import (
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks/parquet"
)

// TextOf returns a cell as the text of [readback.StoredTable.Scan].
func TextOf(row *parquet.StoredRow, column int, t iceberg.Type, stored *parquet.FieldType) []byte {
	if row.IsNull(column) {
		return nil
	}
	if _, isNested := t.(iceberg.NestedType); !isNested {
		plain, _ := row.Plain(column)
		return append([]byte{}, plain...)
	}
	text, _ := appendJSON(nil, string(stored.Show(nil, row.Cell(column))), t)
	return text
}

// appendJSON converts the first value of a text from [parquet.FieldType.Show]. Each scalar becomes a string.
func appendJSON(dst []byte, shown string, t iceberg.Type) (_ []byte, rest string) {
	if rest, isNull := strings.CutPrefix(shown, "null"); isNull || shown == "" {
		return append(dst, "null"...), rest
	}
	switch t := t.(type) {
	case *iceberg.StructType:
		dst, shown = append(dst, '{'), shown[1:]
		for i, f := range t.FieldList {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = append(typed.AppendQuoted(dst, []byte(f.Name)), ':')
			dst, shown = appendJSON(dst, strings.TrimPrefix(strings.TrimPrefix(shown, " "), f.Name+"="), f.Type)
		}
		return append(dst, '}'), strings.TrimPrefix(shown, "}")
	case *iceberg.ListType:
		return appendEntries(dst, shown, "]", func(dst []byte, shown string) ([]byte, string) { return appendJSON(dst, shown, t.Element) })
	case *iceberg.MapType:
		return appendEntries(dst, shown, "}", func(dst []byte, shown string) ([]byte, string) {
			dst, shown = appendScalar(dst, shown, ":")
			return appendJSON(append(dst, ':'), strings.TrimPrefix(shown, ":"), t.ValueType)
		})
	}
	return appendScalar(dst, shown, " ,]}")
}

func appendEntries(dst []byte, shown, end string, entry func([]byte, string) ([]byte, string)) (_ []byte, rest string) {
	dst, shown = append(dst, shown[0]), shown[1:]
	for hasMore := !strings.HasPrefix(shown, end); hasMore; {
		dst, shown = entry(dst, shown)
		if shown, hasMore = strings.CutPrefix(shown, ","); hasMore {
			dst = append(dst, ',')
		}
	}
	return append(dst, end...), strings.TrimPrefix(shown, end)
}

func appendScalar(dst []byte, shown, ends string) (_ []byte, rest string) {
	if quoted, err := strconv.QuotedPrefix(shown); err == nil {
		text, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		return typed.AppendQuoted(dst, []byte(strings.ToValidUTF8(text, ""))), shown[len(quoted):]
	}
	n := strings.IndexAny(shown+ends, ends)
	return typed.AppendQuoted(dst, []byte(shown[:n])), shown[n:]
}
