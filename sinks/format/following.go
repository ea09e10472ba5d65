package format

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/textform"
	"forebay/sinks/parquet"
)

// These bound the columns that follow the records' schemas. Each member, element, key and value of a
// nested column counts too. A single record can use up only a part of a batch's columns.
const maxRecordColumns, maxBatchColumns = 2_000, 5_000

// listedPosition is the position of the mapping's first column, which comes after all fields.
const listedPosition = math.MaxInt32 / 2

// followsSchemas tells whether the fields of the records become columns of the files.
func (c *Config) followsSchemas() bool {
	m := mapped.Describe(c.Mapper)
	return c.isTyped() && m.Unwraps && (c.Layout.AddColumns || !m.ListsColumns)
}

// following holds the settings of files whose columns follow the records' schemas. The
// Format of the configuration shares it with those that [Format.withColumns] makes.
type following struct {
	// mapped has the columns of the mapping alone.
	mapped *parquet.Schema
	listed []listedColumn
	// op is the type of the column _op, or nil unless the sink adds that column.
	op *parquet.FieldType
	// types has the entries of "types" for other fields than the listed ones, by lower-case name.
	types map[string]*parquet.FieldType
	// reserved has the lower-case names of the mapping's columns and of the path's folders.
	reserved map[string]bool
	nested   bool
	isAvro   bool
	rules    typed.Rules
	// unwraps is true under mapping.unwrap, whose decoder refuses the members that a schema lacks.
	unwraps bool
	// maxSize is maxBatchColumns plus the size of the mapping's columns.
	maxSize int

	// last has the columns of the latest batch, which are the first guess for the next one.
	last  atomic.Pointer[Format]
	drift drift
}

// listedColumn is a column of the mapping.
type listedColumn struct {
	name string
	// typ is nil if the column has the type of its field.
	typ    *parquet.FieldType
	isRest bool
	inPath bool
}

// prepareFollowing sets f.following, and gives f.schema the columns of the mapping.
func (f *Format) prepareFollowing() (err error) {
	m, layout := f.cfg.Mapper, &f.cfg.Layout
	if len(layout.FieldIDs) > 0 {
		return badKey("fieldIDs", "cannot be used when the columns follow the records' schemas, because a new field would have no ID: "+
			"remove fieldIDs, or list all columns in mapping.columns without addColumns")
	}
	s := &following{types: map[string]*parquet.FieldType{}, reserved: map[string]bool{}, nested: layout.Nested, rules: sinks.RulesOf(m, -1)}
	d := mapped.Describe(m)
	s.unwraps, s.isAvro = d.IsCopy, f.cfg.Format == avro
	listedTypes, err := s.readTypes(layout.Types, m.Columns())
	if err != nil {
		return err
	}
	if s.mapped, err = parquet.OfMapping(m, parquet.Options{Types: listedTypes}); err != nil {
		return err
	}
	for i, column := range textform.Of(m) {
		listed := listedColumn{name: column.Name, isRest: i == d.Rest, inPath: slices.Contains(layout.pathColumns(), column.Name)}
		followsField := d.Columns[i].Expression == "" && slices.Contains(s.mapped.Guessed(), column.Name)
		if !followsField {
			listed.typ = s.mapped.TypeOfColumn(i)
		}
		s.listed, s.reserved[strings.ToLower(column.Name)] = append(s.listed, listed), true
	}
	if d.Changes && !s.reserved[sinks.OpColumn] {
		s.op = parquet.TypeOfField(sinks.OriginKind(sinks.OpColumn), nil, s.rules)
	}
	for _, name := range layout.folderNames() {
		s.reserved[strings.ToLower(name)] = true
	}
	s.maxSize = maxBatchColumns + len(s.mapped.Types())
	f.following, f.schema = s, s.mapped
	return nil
}

// readTypes fills s.types, and returns the entries that are for the mapping's columns.
func (s *following) readTypes(types map[string]string, columns []string) (listed map[string]string, _ error) {
	var errs []error
	listed = map[string]string{}
	seen := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(types)) {
		key := strings.ToLower(name)
		column := slices.IndexFunc(columns, func(column string) bool { return strings.ToLower(column) == key })
		switch other, repeated := seen[key]; {
		case repeated:
			errs = append(errs, badKey("types."+name, "refers to the same column as %q, because column names are case-insensitive: remove one of them", other))
		case column >= 0:
			listed[columns[column]] = types[name]
		case sinks.OriginKind(key) != "":
			errs = append(errs, badKey("types."+name, "%q is not a column of the mapping: add it to mapping.columns, and set addColumns = true", name))
		default:
			var err error
			if s.types[key], err = parquet.StatedType(types[name], s.rules); err != nil {
				errs = append(errs, &sinks.SettingError{Key: "types." + name, Err: err})
			}
		}
		seen[key] = name
	}
	return listed, errors.Join(errs...)
}

// followsField tells whether a column of the mapping has the type of its field. s may be nil.
func (s *following) followsField(name string) bool {
	return s != nil && slices.ContainsFunc(s.listed, func(c listedColumn) bool { return c.name == name && c.typ == nil })
}

// knownTypes is [parquet.Schema.Types] for the columns whose types do not depend on the records.
func (s *following) knownTypes(stated map[string]string) map[string]string {
	var known parquet.Union
	for name := range stated {
		if typ := s.types[strings.ToLower(name)]; typ != nil {
			known.Add(name, 0, typ)
		}
	}
	for _, column := range s.listed {
		if column.typ != nil {
			known.Add(column.name, 0, column.typ)
		}
	}
	if known.Size() == 0 {
		return nil
	}
	return known.Schema().Types()
}
