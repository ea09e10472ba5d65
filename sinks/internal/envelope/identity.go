package envelope

import (
	"bytes"
	"slices"

	"forebay/internal/typed"
)

// ErasableFields appends the names of the current event's fields that an update can erase. With
// PostgreSQL's default replica identity, Debezium sends null for such a field if its value is large
// and unchanged, because it has no placeholder for the field's type. Without a schema, only a list of
// fractions can be recognized.
func (e *Event) ErasableFields(dst []string) []string {
	if e.rowSchema == nil {
		for i := range e.Row {
			if isListOfFractions(&e.Row[i].Value) {
				dst = append(dst, string(e.Row[i].Name))
			}
		}
		return dst
	}
	for i := range e.rowSchema.Fields {
		if s := &e.rowSchema.Fields[i]; s.lacksPlaceholder() {
			dst = append(dst, s.Field)
		}
	}
	return dst
}

func (s *Schema) lacksPlaceholder() bool {
	if s.Type != "array" {
		return s.Name == DebeziumData+"SparseDoubleVector" || s.Name == DebeziumData+"SparseVector"
	}
	switch element := s.Items; element.Name {
	case "":
		return !slices.Contains([]string{"string", "bytes", "int32", "int64"}, element.Type)
	case DebeziumData + "Json", DebeziumData + "Uuid", DebeziumTime + "Date", ConnectData + "Date":
		return false
	}
	return true
}

func isListOfFractions(v *typed.Value) bool {
	if v.Class != typed.JSON || v.Bytes[0] != '[' {
		return false
	}
	first, _, _ := bytes.Cut(v.Bytes, []byte(","))
	return bytes.Contains(first, []byte(".")) && !bytes.Contains(first, []byte(`"`))
}

// HasWholeBefore reports whether the update that Read has just returned has previous values outside
// its key. PostgreSQL's default replica identity also sends "before" if the key itself is large, but
// only with the key.
func (r *Reader) HasWholeBefore(e *Event) bool {
	fields, _ := r.scanner.Object(r.members[:0], e.Before) // a missing object has no fields
	r.members = fields[:0]
	return slices.ContainsFunc(fields, func(f typed.Field) bool { return !isZero(&f.Value) && Find(e.Key, string(f.Name)) == nil })
}

// isZero recognizes the values that Debezium makes up for a column that it has not received.
func isZero(v *typed.Value) bool {
	switch string(v.Bytes) {
	case "", "0.0", "[]", "{}", "AA==":
		return v.Int == 0
	}
	return bytes.HasPrefix(v.Bytes, []byte("1970-01-01"))
}

// PostgresTableOf returns the source table of the event that Read has just returned. ok is false if
// the event does not come from PostgreSQL.
func (r *Reader) PostgresTableOf(e *Event) (schema, table []byte, ok bool) {
	fields, _ := r.scanner.Object(r.members[:0], e.Source) // a missing source has no fields
	r.members = fields[:0]
	text := func(name string) []byte {
		if f := Find(fields, name); f != nil {
			return f.Bytes
		}
		return nil
	}
	return text("schema"), text("table"), string(text("connector")) == "postgresql"
}
