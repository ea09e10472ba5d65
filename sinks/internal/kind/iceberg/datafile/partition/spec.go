package partition

import (
	"fmt"
	"regexp"

	"github.com/apache/iceberg-go"

	"forebay/sinks/parquet"
)

// Field is a field of a partition spec, bound to the column that supplies its source value.
type Field struct {
	iceberg.PartitionField
	// column is the index of the source's column. If the source is nested, members leads from the
	// column to the source.
	column  int
	members []member
	// path lists the same indexes, for [parquet.Schema.PlainAt].
	path       []int
	sourceType iceberg.Type
	// converter converts a source value exactly as the data file does. It is nil if the partition
	// value is always null.
	converter *parquet.Schema
}

// member selects one member of a struct, whose members have the given names.
type member struct {
	names []string
	index int
}

// RevealsData reports whether the field's value contains some of a record's data.
func (f Field) RevealsData() bool {
	_, truncates := f.Transform.(iceberg.TruncateTransform)
	return truncates || f.Transform.Equals(iceberg.IdentityTransform{})
}

// Columns describes the columns of the rows that will be partitioned.
type Columns struct {
	// Fields lists the columns in the order of a row's cells.
	Fields []iceberg.NestedField
	// Names returns the names by which a record's fields match the members of a struct.
	Names func(members []iceberg.NestedField) []string
	// Converter returns a schema with the single field source, which is a column or is nested in one.
	// The schema must convert values in the same way as the data file.
	Converter func(column int, source iceberg.NestedField) (*parquet.Schema, error)
}

// Bind finds the source of each field of a spec. It fails if the sink cannot write files for the spec.
func Bind(spec iceberg.PartitionSpec, schema *iceberg.Schema, columns Columns) ([]Field, error) {
	var fields []Field
	for _, f := range spec.Fields() {
		bound, err := columns.bind(f, schema)
		if err != nil {
			return nil, err
		}
		fields = append(fields, bound)
	}
	return fields, CheckDecimals(spec, schema)
}

func (c Columns) bind(f iceberg.PartitionField, schema *iceberg.Schema) (_ Field, err error) {
	bound := Field{PartitionField: f}
	if _, void := f.Transform.(iceberg.VoidTransform); void {
		return bound, nil
	}
	source, found := schema.FindFieldByID(f.SourceID())
	_, unknown := f.Transform.(iceberg.UnknownTransform)
	if unknown || !found || !f.Transform.CanTransform(source.Type) {
		return bound, fmt.Errorf("the sink cannot compute the transform %v for the table's partition field %q; "+
			"drop that partition field", f.Transform, f.Name)
	}
	for i, column := range c.Fields {
		members, found := c.pathTo(column, source.ID)
		if !found {
			continue
		}
		bound.column = i
		bound.members = members
		bound.sourceType = source.Type
		bound.path = []int{i}
		for _, m := range members {
			bound.path = append(bound.path, m.index)
		}
		if bound.converter, err = c.Converter(i, source); err != nil {
			return bound, err
		}
	}
	return bound, nil
}

// pathTo returns the members that lead from f to the field with the given ID.
func (c Columns) pathTo(f iceberg.NestedField, id int) (_ []member, found bool) {
	if t, ok := f.Type.(*iceberg.StructType); ok {
		for i, inner := range t.FieldList {
			if rest, ok := c.pathTo(inner, id); ok {
				return append([]member{{c.Names(t.FieldList), i}}, rest...), true
			}
		}
	}
	return nil, f.ID == id
}

// CheckDecimals rejects a spec with two decimal fields. The library cannot write a manifest for
// such a spec, because it gives every decimal type the same name in Avro.
func CheckDecimals(spec iceberg.PartitionSpec, schema *iceberg.Schema) error {
	var previous iceberg.NestedField
	for _, f := range spec.PartitionType(schema).FieldList {
		if _, decimal := f.Type.(iceberg.DecimalType); !decimal {
			continue
		}
		if previous.Type != nil {
			return fmt.Errorf("partition fields %q and %q are both decimals, but the sink supports only one decimal "+
				"partition field; drop one of them, or partition it with bucket", previous.Name, f.Name)
		}
		previous = f
	}
	return nil
}

// NotAvro matches the characters that Avro, and therefore a manifest, does not allow in a name.
var NotAvro = regexp.MustCompile(`^\d|\W`)

// ManifestSpec returns a copy of spec whose field names are valid in Avro. The library fails on
// other names, such as Spark's "address.city". Renaming is safe because readers match fields by ID.
func ManifestSpec(spec iceberg.PartitionSpec) iceberg.PartitionSpec {
	var fields []iceberg.PartitionField
	for _, f := range spec.Fields() {
		f.Name = NotAvro.ReplaceAllStringFunc(f.Name, func(c string) string { return fmt.Sprintf("_x%X", c) })
		fields = append(fields, f)
	}
	return iceberg.NewPartitionSpecID(spec.ID(), fields...)
}
