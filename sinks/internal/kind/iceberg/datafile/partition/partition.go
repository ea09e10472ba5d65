// Package partition assigns rows to the partitions of an Iceberg table.
//
// [Bind] matches a partition spec to the columns of the rows. A [Partitioner] then computes a compact
// key for each row, and [FromKey] expands a key into the [Partition] that a manifest records.
// Partition values are computed from the bytes that the data file stores, so they always agree with
// the values that a reader computes from the row.
package partition

import (
	"bytes"
	"encoding"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
)

// maxFolderPart bounds the bytes of each name and each value in a folder's name.
const maxFolderPart = 64

// Partition identifies the partition of a file within one spec.
type Partition struct {
	// Values maps the ID of each partition field to its value, as the library's manifests expect it.
	Values map[int]any
	// Folder is the escaped path of the partition, or "" if the table is unpartitioned. It exists only
	// for people to read, so two partitions may share a folder.
	Folder string
}

// FromKey decodes a key that a [Partitioner] computed for the same fields.
func FromKey(fields []Field, key []byte) (Partition, error) {
	values := map[int]any{}
	var folders []string
	for _, f := range fields {
		size := int(binary.LittleEndian.Uint16(key)) - 1
		key = key[2:]
		values[f.FieldID] = nil
		text := "null"
		if size >= 0 {
			t := f.Transform.ResultType(f.sourceType)
			literal, err := iceberg.LiteralFromBytes(t, bytes.Clone(key[:size]))
			if err != nil {
				return Partition{}, fmt.Errorf("partition field %q: %w", f.Name, err)
			}
			key = key[size:]
			values[f.FieldID] = literal.Any()
			text = f.Transform.ToHumanStrType(t, literal.Any())
		}
		// Tools hide a folder that begins with a dot or an underscore, and some stores drop a final dot.
		folders = append(folders, strings.TrimLeft(sanitize(f.Name), "._")+"="+strings.TrimRight(sanitize(text), "."))
	}
	return Partition{Values: values, Folder: strings.Join(folders, "/")}, nil
}

// notInFolder matches the characters that have a special meaning for some store or reader.
var notInFolder = regexp.MustCompile(`[^\w.-]`)

func sanitize(text string) string {
	return notInFolder.ReplaceAllString(text[:min(len(text), maxFolderPart)], "_")
}

// Key returns a string that is equal for partitions with equal values, regardless of which program
// wrote them and of whether their source columns have been widened since.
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

// Constants returns the values of the columns that the partition determines, by field ID. A reader
// needs them because a data file may omit those columns.
func (p Partition) Constants(spec iceberg.PartitionSpec, schema *iceberg.Schema) (map[int][]byte, error) {
	constants := map[int][]byte{}
	for _, f := range spec.Fields() {
		if !f.Transform.Equals(iceberg.IdentityTransform{}) || p.Values[f.FieldID] == nil {
			continue
		}
		value, err := widest(p.Values[f.FieldID])
		if err != nil {
			return nil, err
		}
		switch typ, _ := schema.FindTypeByID(f.SourceID()); typ.(type) {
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

// widest serializes a partition value as Iceberg does, except that an int or a float takes 8 bytes.
func widest(value any) ([]byte, error) {
	switch v := reflect.ValueOf(value); {
	case v.CanInt():
		return binary.LittleEndian.AppendUint64(nil, uint64(v.Int())), nil
	case v.CanFloat() && math.IsNaN(v.Float()): // Java uses a different bit pattern for NaN.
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
