package format

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/avrorows"
	"forebay/sinks/internal/provenance"
	"forebay/sinks/lines"
	"forebay/sinks/mapping"
)

const (
	avro lines.Format = "avro"
	// deflate is only for Avro.
	deflate Compression = "deflate"

	// maxSchemas bounds the Avro schemas of one batch, each of which needs its own files.
	maxSchemas = 1000
	// schemaMark separates the folder from the ID of the schema in the key of a part. No folder has it.
	schemaMark = '\x00'
	// lengthBytes is the size of the length that precedes each datum in a chunk.
	lengthBytes = 4
)

// avroCodecs has the names that Avro's specification gives the compressions.
var avroCodecs = map[Compression]string{None: "null", deflate: "deflate", Snappy: "snappy", Zstd: "zstandard"}

// recordColumns are the columns of a file that stores records as they are.
var recordColumns = []string{"topic", "partition", "offset", "timestamp", "key", "value", "headers"}

// prepareAvro gives the columns the types that they would have in Parquet.
func (f *Format) prepareAvro() (err error) {
	c := &f.cfg
	errs := c.rejectParquetLayout()
	if avroCodecs[c.Compression] == "" {
		errs = append(errs, fmt.Errorf(`unsupported compression %q: expected "none", "deflate", "snappy" or "zstd"`, c.Compression))
	}
	if c.Layout.Nested {
		errs = append(errs, badKey("nested", `has no effect with format "avro", which always keeps nested types: remove it`))
	}
	c.Layout.Nested, c.Layout.FieldIDs = true, nil
	if err = f.prepareSchema(); err == nil && f.following == nil {
		names := sinks.Columns(c.Mapper)
		if len(names) == 0 {
			names = recordColumns
		}
		f.avroColumns, err = avrorows.OfColumns(f.schema, names)
	}
	return errors.Join(append(errs, err)...)
}

// followsAvro tells whether each Avro file has the schema of its own records.
func (f *shared) followsAvro() bool { return f.following != nil && f.following.isAvro }

// fileOf returns the file for the key of a part.
func (f *shared) fileOf(key string, number int) File {
	if f.followsAvro() {
		key, _, _ = strings.Cut(key, string(schemaMark))
	}
	return File{Folder: key, Number: number}
}

// inFolder returns the key for the schema of another key, if that has one, in some folder.
func inFolder(folder, key []byte) []byte {
	if at := bytes.IndexByte(key, schemaMark); at >= 0 {
		return slices.Concat(folder, key[at:])
	}
	return folder
}

func appendSchemaKey(folder []byte, schema *avrorows.Schema) []byte {
	return append(append(folder, schemaMark), schema.ID...)
}

// exceedsSchemas tells whether the rows of c would bring the batch to more than maxSchemas.
func (s *files) exceedsSchemas(c *chunk) bool {
	room := maxSchemas - len(s.schemas)
	if !s.followsAvro() || len(c.ends) <= room {
		return false
	}
	missing := map[string]bool{}
	for _, end := range c.ends {
		if !s.schemas[end.schema.ID] {
			missing[end.schema.ID] = true
		}
	}
	return len(missing) > room
}

var errSchemas = fmt.Errorf("the batch would have more than %d Avro schemas, and a file for each of them: park the record and redrive it, "+
	`or set rest = "_rest" in the mapping if the records have fields that their schemas do not declare`, maxSchemas)

// appendDatum is appendRow for Avro files with fixed columns.
func (f *Format) appendDatum(dst []byte, row *sinks.Row) (_ []byte, refused error) {
	// The packed row is built behind dst, and then replaced by its datum.
	packed, refused := f.schema.Append(dst, row)
	if refused != nil {
		return dst, refused
	}
	out, refused := f.avroColumns.Append(beginDatum(packed), packed[len(dst):])
	if refused != nil {
		return dst, refused
	}
	endDatum(out[len(packed):])
	return append(out[:len(dst)], out[len(packed):]...), nil
}

func beginDatum(dst []byte) []byte { return binary.LittleEndian.AppendUint32(dst, 0) }

func endDatum(row []byte) { binary.LittleEndian.PutUint32(row, uint32(len(row)-lengthBytes)) }

// writeDatums passes the rows of a chunk to a container file.
func writeDatums(container io.Writer, rows []byte) error {
	for len(rows) > 0 {
		end := lengthBytes + int(binary.LittleEndian.Uint32(rows))
		if _, err := container.Write(rows[lengthBytes:end]); err != nil {
			return err
		}
		rows = rows[end:]
	}
	return nil
}

// avroFollower encodes the rows of a record, each with the schema that its own fields give it. One
// goroutine uses it at a time.
type avroFollower struct {
	*follower
	// mapper must map the records, because it fills from.
	mapper  sinks.Mapper
	from    provenance.Record
	encoder *avrorows.Encoder
	row     []avrorows.Cell
	// originals holds the fields of the current row that keep their Avro types.
	originals []originalField
	// rows holds the rows of the current record as a chunk does, and rowEnds says where each ends.
	rows    []byte
	rowEnds []rowEnd
}

// originalField is a value at some position of [provenance.Record.Fields].
type originalField struct {
	position int
	value    typed.Value
}

// newAvroFollower returns nil unless followsAvro. r must not be used otherwise.
func (f *Format) newAvroFollower(r *follower) *avroFollower {
	if !f.followsAvro() {
		return nil
	}
	a := &avroFollower{follower: r, mapper: f.cfg.Mapper, encoder: avrorows.NewEncoder(f.following.rules)}
	if program, ok := a.mapper.(*mapping.Program); ok {
		program = program.Clone()
		provenance.Ask(program, &a.from)
		a.mapper = program
	}
	return a
}

// take is [follower.take] followed by the encoding. Its error may also be [sinks.ErrNoRoom].
func (a *avroFollower) take(rows *sinks.Rows) (refused error) {
	a.reset()
	a.rows, a.rowEnds = a.rows[:0], a.rowEnds[:0]
	for i := range rows.List {
		if refused = a.takeRow(&rows.List[i]); refused != nil {
			return sinks.InRow(refused, i, len(rows.List))
		}
		switch isList := len(rows.List) > 1; {
		case isList && rows.Room > 0 && len(a.rows) > rows.Room:
			return sinks.ErrNoRoom
		case isList && len(a.rows) > mapping.MaxGrowth:
			return fmt.Errorf("%w: the rows require more than %d MiB: send fewer items per record", mapping.ErrBudget, mapping.MaxGrowth>>20)
		}
	}
	return nil
}

func (a *avroFollower) takeRow(row *sinks.Row) (refused error) {
	a.cells, a.ends, a.row = a.cells[:0], a.ends[:0], a.row[:0]
	var declared []provenance.Field
	if a.from.Avro != nil {
		declared = a.from.Fields
		a.takeOriginals(declared, row)
	}
	if refused = a.follower.takeRow(row); refused != nil {
		return refused
	}
	for i := range a.cells {
		a.row = append(a.row, avrorows.Cell{Column: a.columnOf(&a.cells[i], declared, row), Value: &a.cells[i].value})
	}
	start := len(a.rows)
	rows, schema, refused := a.encoder.Append(beginDatum(a.rows), &a.from, a.row)
	if refused != nil {
		return refused
	}
	endDatum(rows[start:])
	a.rows, a.rowEnds = rows, append(a.rowEnds, rowEnd{row: len(rows), schema: schema})
	return nil
}

// takeOriginals moves the fields that keep their Avro types from the row to a.row. The row's fields are in
// the order of the declared ones.
func (a *avroFollower) takeOriginals(declared []provenance.Field, row *sinks.Row) {
	a.originals = a.originals[:0]
	left, next := 0, 0
	for i := range row.Fields {
		f := &row.Fields[i]
		for next < len(declared) && declared[next].Schema.Name != string(f.Name) {
			next++
		}
		hasStatedType := len(a.types) > 0 && a.types[strings.ToLower(string(f.Name))] != nil
		if next < len(declared) && !hasStatedType && isOfPayload(f) {
			a.originals = append(a.originals, originalField{next, f.Value})
		} else {
			row.Fields[left] = *f
			left++
		}
	}
	row.Fields = row.Fields[:left]
	for i := range a.originals {
		own := &a.originals[i]
		column := avrorows.Column{Name: declared[own.position].Schema.Name, Position: own.position, Original: &declared[own.position]}
		a.row = append(a.row, avrorows.Cell{Column: column, Value: &own.value})
	}
}

// isOfPayload is false for a field that the record's key has replaced, or that the row does not have.
func isOfPayload(f *typed.Field) bool { return !f.Key && f.Class != typed.Absent }

// columnOf describes a cell of the follower. A column that stands for a declared field of an Avro record
// keeps the place of that field, and also its type unless the configuration gives one.
func (a *avroFollower) columnOf(c *cell, declared []provenance.Field, row *sinks.Row) avrorows.Column {
	column := avrorows.Column{Name: c.field.column, Position: len(declared) + c.position, Type: c.field.typ, Declared: c.field.schema}
	name, followsField := column.Name, false
	if i := c.position - listedPosition; i >= 0 && i < min(len(a.listed), len(row.Taken)) && row.Taken[i].Name != nil {
		name, followsField = nameOf(&row.Taken[i]), a.listed[i].typ == nil && isOfPayload(&row.Taken[i])
	}
	if at := slices.IndexFunc(declared, func(f provenance.Field) bool { return f.Schema.Name == name }); at >= 0 {
		column.Position = at
		if followsField {
			column.Original = &declared[at]
		}
	}
	return column
}

// rowAt returns a row of the current record as a chunk holds it.
func (a *avroFollower) rowAt(i int) []byte {
	start := 0
	if i > 0 {
		start = a.rowEnds[i-1].row
	}
	return a.rows[start:a.rowEnds[i].row]
}

// show appends the fields of the datum that a file would have for a row.
func (a *avroFollower) show(dst []byte, row *sinks.Row) ([]byte, error) {
	a.reset()
	a.rows, a.rowEnds = a.rows[:0], a.rowEnds[:0]
	if refused := a.takeRow(row); refused != nil {
		return dst, refused
	}
	fields, err := a.rowEnds[0].schema.Fields(a.rows[lengthBytes:])
	if err != nil {
		return dst, err
	}
	for i, field := range fields {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst = fmt.Appendf(dst, "%s=%s", field.Name, field.Text)
	}
	return append(dst, '\n'), nil
}
