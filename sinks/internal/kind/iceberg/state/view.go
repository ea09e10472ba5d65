package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile"
)

// Shape describes the table to package datafile. It returns nil while the table has no columns.
func (v *View) Shape() *datafile.Table {
	if v.LastColumnID == 0 {
		return nil
	}
	return &datafile.Table{
		UUID:         v.UUID,
		Schema:       v.Schema(),
		Schemas:      v.Schemas,
		Spec:         *v.Spec(),
		LastColumnID: v.LastColumnID,
		Properties:   v.Properties,
	}
}

// ShapeWithSpec is like [View.Shape], but uses the given partition spec instead of the default one.
func (v *View) ShapeWithSpec(specID int32) (*datafile.Table, error) {
	shape := v.Shape()
	spec := v.SpecByID(int(specID))
	if shape == nil || spec == nil {
		return nil, fmt.Errorf("the table has files with partition spec %d, which is missing from its metadata", specID)
	}
	shape.Spec = *spec
	return shape, nil
}

// Folder returns the table's "data" or "metadata" folder, with a trailing slash.
func (v *View) Folder(of string) string {
	usual := strings.TrimRight(v.Location, "/") + "/" + of
	return strings.TrimRight(cmp.Or(v.Properties["write."+of+".path"], usual), "/") + "/"
}

// AcceptsFilesOf reports whether data files that were written for an earlier view are valid for v.
// Files refer to columns by ID, so they remain valid if a column is renamed, widened, or added as
// optional.
func (v *View) AcceptsFilesOf(earlier *View) bool {
	if v.SpecByID(earlier.DefaultSpecID) == nil {
		return false
	}
	return v.CurrentSchemaID == earlier.CurrentSchemaID || covers(v.Schema().Fields(), earlier.Schema().Fields())
}

func covers(fields, written []iceberg.NestedField) bool {
	kept := 0
	for _, is := range fields {
		i := slices.IndexFunc(written, func(f iceberg.NestedField) bool { return f.ID == is.ID })
		if is.Required && (i < 0 || !written[i].Required) {
			return false
		}
		if i >= 0 && covers(members(is), members(written[i])) {
			kept++
		}
	}
	return kept == len(written)
}

func members(f iceberg.NestedField) []iceberg.NestedField {
	if nested, ok := f.Type.(iceberg.NestedType); ok {
		return nested.Fields()
	}
	return nil
}

// TableFormat is the version of the Iceberg table format that the sink writes.
const TableFormat = 2
