package datafile

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/parquet"
)

// term is an entry of partitionBy.
type term struct {
	column    string
	transform iceberg.Transform
	// suffix ends the name of its partition field.
	suffix string
}

var errTerm = errors.New("expected a column name, years(column), months(column), days(column), hours(column), bucket(count, column) or truncate(width, column)")

func parseTerm(text string) (term, error) {
	name, rest, isCall := strings.Cut(strings.TrimSpace(text), "(")
	if !isCall || strings.HasPrefix(name, "`") {
		name, rest = "identity", text+")"
	}
	rest, closed := strings.CutSuffix(rest, ")")
	args, size := splitMembers(rest), 0
	for i := 0; len(args) == 2 && i < 2; i++ { // Spark accepts the number as either argument
		if n, err := strconv.ParseInt(strings.TrimSpace(args[i]), 10, 32); err == nil && n > 0 {
			args, size = []string{args[1-i]}, int(n)
		}
	}
	t, sized := term{column: unquote(args[0])}, false
	switch strings.ToLower(strings.TrimSpace(name)) {
	case "identity":
		t.transform = iceberg.IdentityTransform{}
	case "year", "years":
		t.transform, t.suffix = iceberg.YearTransform{}, "_year"
	case "month", "months":
		t.transform, t.suffix = iceberg.MonthTransform{}, "_month"
	case "day", "days", "date":
		t.transform, t.suffix = iceberg.DayTransform{}, "_day"
	case "hour", "hours", "date_hour":
		t.transform, t.suffix = iceberg.HourTransform{}, "_hour"
	case "bucket":
		t.transform, t.suffix, sized = iceberg.BucketTransform{NumBuckets: size}, "_bucket", true
	case "truncate":
		t.transform, t.suffix, sized = iceberg.TruncateTransform{Width: size}, "_trunc", true
	}
	namesOneColumn := closed && len(args) == 1 && t.column != ""
	if !namesOneColumn || t.transform == nil || sized != (size > 0) {
		return t, errTerm
	}
	return t, nil
}

func (t term) ofTime() bool {
	_, ok := t.transform.(iceberg.TimeTransform)
	return ok
}

// repeats reports whether Iceberg would reject one of the two terms as redundant.
func (t term) repeats(other term) bool {
	isSameColumn := byname.LookUp([]string{t.column}, other.column) == 0
	isSameFamily := t.suffix == other.suffix || (t.ofTime() && other.ofTime())
	return isSameColumn && isSameFamily
}

// source finds the field that a term reads.
func (t term) source(fields []iceberg.NestedField) (iceberg.NestedField, error) {
	f, found := findField(fields, t.column)
	switch {
	case !found:
		return f, fmt.Errorf("%q is not a column or a struct member; the columns are %s", t.column, strings.Join(namesOf(fields), ", "))
	case !t.transform.CanTransform(f.Type):
		return f, fmt.Errorf("column %q has type %v, which the transform %v does not support; specify a different type for the column in types", t.column, f.Type, t.transform)
	}
	return f, nil
}

// findField finds a column by name, or the member of a struct by its dotted path.
func findField(fields []iceberg.NestedField, name string) (_ iceberg.NestedField, found bool) {
	if outer, inner, dotted := strings.Cut(name, "."); dotted && !slices.Contains(namesOf(fields), name) {
		f, _ := findField(fields, outer)
		if members, ok := f.Type.(*iceberg.StructType); ok {
			if member, found := findField(members.FieldList, inner); found {
				return member, true
			}
		}
	}
	if i := lookUp(namesOf(fields), name); i >= 0 {
		return fields[i], true
	}
	return iceberg.NestedField{}, false
}

func newSpec(terms []term, fields []iceberg.NestedField) (iceberg.PartitionSpec, error) {
	var parts []iceberg.PartitionField
	taken := namesOf(fields)
	for i, t := range terms {
		from, err := t.source(fields)
		if err != nil {
			return iceberg.PartitionSpec{}, badKey(fmt.Sprintf("partitionBy[%d]", i), "%w", err)
		}
		name := partition.NotAvro.ReplaceAllString(from.Name, "_") + t.suffix
		if !slices.ContainsFunc(fields, func(f iceberg.NestedField) bool { return f.ID == from.ID && f.Name == name }) {
			name = byname.FreeName(taken, name)
		}
		taken = append(taken, name)
		parts = append(parts, iceberg.PartitionField{
			SourceIDs: []int{from.ID}, FieldID: iceberg.PartitionDataIDStart + i, Name: name, Transform: t.transform,
		})
	}
	return iceberg.NewPartitionSpec(parts...), nil
}

// follows reports whether a table is partitioned by exactly these terms.
func (t *Table) follows(terms []term) bool {
	fields, active := t.Schema.Fields(), 0
	for _, p := range t.Spec.Fields() {
		if p.Transform.Equals(iceberg.VoidTransform{}) {
			continue
		}
		active++
		if !slices.ContainsFunc(terms, func(t term) bool {
			f, _ := findField(fields, t.column)
			return f.ID == p.SourceID() && t.transform.Equals(p.Transform)
		}) {
			return false
		}
	}
	return active == len(terms)
}

func (b *binding) bindPartitions() (err error) {
	b.partitions, err = partition.Bind(b.table.Spec, b.table.Schema, partition.Columns{
		Fields: b.columnFields(),
		Names:  namesOf,
		Converter: func(column int, source iceberg.NestedField) (*parquet.Schema, error) {
			return storedAlone(source.Name, source.Type, b.columns[column].rules)
		},
	})
	return err
}

// columnFields returns the table's field for each bound column.
func (b *binding) columnFields() []iceberg.NestedField {
	fields := make([]iceberg.NestedField, len(b.columns))
	for i, c := range b.columns {
		fields[i] = c.field
	}
	return fields
}
