package datafile

import (
	"encoding"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks/parquet"
)

// Stored returns the schema in which some columns are read from data files. Without ids it has all
// columns, also those that the mapping does not fill.
func (t *Table) Stored(ids ...int) (_ *parquet.Schema, err error) {
	all := t.Schema.Fields()
	var chosen []iceberg.NestedField
	for _, id := range ids {
		i := slices.IndexFunc(all, func(f iceberg.NestedField) bool { return f.ID == id })
		if i < 0 {
			return nil, fmt.Errorf("the table has no column with field ID %d", id)
		}
		chosen = append(chosen, all[i])
	}
	if len(ids) == 0 {
		chosen = all
	}
	fields := make([]parquet.Field, len(chosen))
	for i, f := range chosen {
		if fields[i], err = storedField(f, typed.Rules{}); err != nil {
			return nil, err
		}
	}
	return parquet.OfFields(fields)
}

// NameMappingKey is the table property that gives ids to the fields of imported files.
const NameMappingKey = "schema.name-mapping.default"

// NameMapping returns nil if the table has none.
func (t *Table) NameMapping() (names parquet.NameMapping, _ error) {
	text := t.Properties[NameMappingKey]
	if text == "" {
		return nil, nil
	}
	if err := json.Unmarshal([]byte(text), &names); err != nil {
		return nil, fmt.Errorf("cannot parse the table property %s: %w", NameMappingKey, err)
	}
	return names, nil
}

// Partition is the place of a file within a spec.
type Partition struct {
	// Values has the values by the ids of the spec's fields, as the library's manifests take them.
	Values map[int]any
	// Folder is that of [Create].
	Folder string
}

// Key is equal for equal values, whichever program has written them, and at whichever width.
func (p Partition) Key() (string, error) {
	var key []byte
	for _, id := range slices.Sorted(maps.Keys(p.Values)) {
		if p.Values[id] == nil {
			continue
		}
		value, err := widest(p.Values[id])
		if err != nil {
			return "", err
		}
		key = fmt.Appendf(key, "%d=%x,", id, value)
	}
	return string(key), nil
}

// Constants returns those of a [parquet.Source]. A file may leave out the columns that its
// partition tells.
func (t *Table) Constants(p Partition) (map[int][]byte, error) {
	constants := map[int][]byte{}
	for _, f := range t.Spec.Fields() {
		if !f.Transform.Equals(iceberg.IdentityTransform{}) || p.Values[f.FieldID] == nil {
			continue
		}
		value, err := widest(p.Values[f.FieldID])
		if err != nil {
			return nil, err
		}
		switch typ, _ := t.Schema.FindTypeByID(f.SourceID()); typ.(type) {
		case iceberg.Int32Type, iceberg.DateType:
			value = value[:4]
		case iceberg.Float32Type:
			wide := math.Float64frombits(binary.LittleEndian.Uint64(value))
			value = binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(wide)))
		}
		constants[f.SourceID()] = value
	}
	return constants, nil
}

// widest serializes a partition's value as Iceberg does, but with 8 bytes for an int and a float.
func widest(value any) ([]byte, error) {
	switch v := reflect.ValueOf(value); {
	case v.CanInt():
		return binary.LittleEndian.AppendUint64(nil, uint64(v.Int())), nil
	case v.CanFloat() && math.IsNaN(v.Float()): // Java has other bits for it
		return binary.LittleEndian.AppendUint64(nil, math.Float64bits(math.NaN())), nil
	case v.CanFloat():
		return binary.LittleEndian.AppendUint64(nil, math.Float64bits(v.Float())), nil
	}
	switch v := value.(type) {
	case string:
		return []byte(v), nil
	case []byte:
		return v, nil
	case bool:
		return iceberg.BoolLiteral(v).MarshalBinary()
	case iceberg.Decimal:
		return iceberg.DecimalLiteral(v).MarshalBinary()
	case encoding.BinaryMarshaler:
		return v.MarshalBinary()
	}
	return nil, fmt.Errorf("a partition value has unsupported type %T", value)
}
