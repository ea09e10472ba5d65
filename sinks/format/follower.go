package format

import (
	"errors"
	"slices"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/textform"
	"forebay/sinks/parquet"
)

// errOtherColumns ends the writing of a batch that needs other columns than were guessed.
var errOtherColumns = errors.New("the batch's columns differ from the columns of its files: please report this bug")

// cell is one value of a row, with the column and the type that its own record gives it.
type cell struct {
	field    *followedField
	position int
	value    typed.Value
}

// follower turns the fields of a record into cells, and places those in the columns of a file. A
// value is always judged by its own record's type, so no refusal depends on the rest of the batch.
// One goroutine uses it at a time.
type follower struct {
	namer
	// rest is nil without a rest column. takesMisfits is that of the column.
	rest         *fileRest
	takesMisfits bool
	// listedFields has one item for each column of the mapping, and opField is for _op.
	listedFields []*followedField
	opField      *followedField

	// cells holds all rows of the current record, and ends says where each row ends.
	cells []cell
	ends  []int
	// misfits names the column of each value of the record that has gone into the rest column.
	misfits []string
	// moved holds those values for the current row.
	moved []typed.Field
	// schemaless names the column of each value of a change event that has no schema.
	schemaless []string

	placed       sinks.Rows
	packed, text []byte
}

// newFollower returns nil unless the columns follow the records' schemas. rest may be nil.
func (f *Format) newFollower(rest *fileRest) *follower {
	s := f.following
	if s == nil {
		return nil
	}
	r := &follower{namer: newNamer(s, rest != nil), rest: rest, takesMisfits: rest != nil && f.rest.TakesMisfits}
	for _, column := range s.listed {
		r.listedFields = append(r.listedFields, newFollowedField(column.name, column.typ))
	}
	if s.op != nil {
		r.opField = newFollowedField(sinks.OpColumn, s.op)
	}
	return r
}

// take makes the cells of a record. It fills the rest column, and leaves in each row's Fields those
// that have no column.
func (r *follower) take(rows []sinks.Row) (refused error) {
	r.reset()
	for i := range rows {
		if refused = r.takeRow(&rows[i]); refused != nil {
			return sinks.InRow(refused, i, len(rows))
		}
	}
	return nil
}

func (r *follower) reset() {
	r.cells, r.ends, r.misfits, r.schemaless = r.cells[:0], r.ends[:0], r.misfits[:0], r.schemaless[:0]
	if r.rest != nil {
		r.rest.Reset()
	}
}

func (r *follower) takeRow(row *sinks.Row) (refused error) {
	r.moved = r.moved[:0]
	left := 0
	namings := r.name(row.Fields)
	for i := range namings {
		switch f := &row.Fields[i]; {
		case namings[i].field != nil:
			r.addField(namings[i].field, i, f, r.takesMisfits)
		case r.rest == nil:
			return namings[i].refusal()
		default:
			row.Fields[left] = *f
			left++
		}
	}
	row.Fields = row.Fields[:left]
	for i := range r.listed {
		if r.listed[i].typ == nil {
			r.addListedField(row, i)
		}
	}
	if r.rest != nil {
		row.Fields = append(row.Fields, r.moved...)
		refused = r.rest.fillRow(row)
		row.Fields = row.Fields[:left]
	}
	r.addStated(row)
	r.ends = append(r.ends, len(r.cells))
	return refused
}

// addListedField adds the cell for a column of the mapping that has the type of its field.
func (r *follower) addListedField(row *sinks.Row, i int) {
	column := &r.listed[i]
	f := typed.Field{Name: typed.OfText(column.name).Bytes, Value: row.Cells[i]}
	if i < len(row.Taken) && row.Taken[i].Name != nil {
		f = row.Taken[i]
	}
	r.addField(r.field(column.name, f.Kind, r.schemaOf(&f)), listedPosition+i, &f, r.takesMisfits && !column.inPath)
}

// addStated adds the cells whose types do not depend on the record. The rest column comes last.
func (r *follower) addStated(row *sinks.Row) {
	opPosition := listedPosition + len(r.listed)
	for i := range r.listed {
		position := listedPosition + i
		if r.listed[i].isRest {
			position = opPosition + 1
		}
		if r.listed[i].typ != nil {
			r.cells = append(r.cells, cell{r.listedFields[i], position, row.Cells[i]})
		}
	}
	if r.opField != nil {
		r.cells = append(r.cells, cell{r.opField, opPosition, row.Origin(sinks.OpColumn)})
	}
}

// addField adds the cell of a field. A nil without a type says nothing about its column, so it adds
// none to Parquet. Avro keeps it, because a row without the field would need another file.
// With movesMisfits, a value that its type cannot hold goes into the rest column.
func (r *follower) addField(field *followedField, position int, f *typed.Field, movesMisfits bool) {
	if field.untyped && f.IsNil() && !r.isAvro {
		return
	}
	r.cells = slices.Grow(r.cells, 1)[:len(r.cells)+1] // an append would build the cell aside, and copy it
	c := &r.cells[len(r.cells)-1]
	c.field, c.position, c.value = field, position, f.Value
	v := &c.value
	switch {
	case field.untyped:
		r.keepAsWritten(field, v)
	case movesMisfits && !textform.IsNil(v):
		if field.checker == nil {
			field.checker = field.typ.NewChecker()
		}
		if held, whole := r.rest.Fit(field.checker, 0, v); !whole {
			*v, r.moved, r.misfits = held, append(r.moved, *f), append(r.misfits, field.column)
		}
	}
}

// keepAsWritten prepares a value without a type for a JSON column, which must not interpret it.
func (r *follower) keepAsWritten(field *followedField, v *typed.Value) {
	if v.Connect && !v.IsNil() {
		r.schemaless = append(r.schemaless, field.column)
	}
	v.Connect = false
	if v.Class == typed.Bytes || v.Class == typed.Float {
		*v = typed.Value{Class: typed.JSON, Checked: true, Bytes: envelope.AppendJSON(nil, v)}
	}
}

// eachPacked packs each cell of the current record by its own type, and passes it on with the index
// of its row. A packed cell is valid only during the call.
func (r *follower) eachPacked(use func(row int, c *cell, packed []byte)) (refused error) {
	start := 0
	for row, end := range r.ends {
		for i := start; i < end; i++ {
			if refused = r.pack(&r.cells[i]); refused != nil {
				return sinks.InRow(refused, row, len(r.ends))
			}
			use(row, &r.cells[i], r.packed)
		}
		start = end
	}
	return nil
}

func (r *follower) pack(c *cell) (refused error) {
	r.packed, refused = c.field.typ.Pack(r.packed[:0], c.field.column, &c.value)
	return refused
}

// place returns the rows of the current record with the columns of a file. Besides a reason to refuse
// the record, its error may be errOtherColumns, or [sinks.ErrNoRoom] for a room other than 0.
func (r *follower) place(f *Format, rec *record.Record, room int) (*sinks.Rows, error) {
	if byname.CheckSize(len(r.ends), f.columns.Size()) != nil {
		return nil, errOtherColumns
	}
	width := f.schema.Width()
	if room > 0 && len(r.ends)*width*valueBytes > room {
		return nil, sinks.ErrNoRoom
	}
	r.placed.List, r.placed.Room, r.text = r.placed.List[:0], room, r.text[:0]
	start := 0
	for i, end := range r.ends {
		row := r.placed.Add(rec)
		row.Cells = slices.Grow(row.Cells, width)[:width]
		if end-start < width {
			clear(row.Cells)
		}
		if err := r.placeRow(f.schema, r.cells[start:end], row.Cells); err != nil {
			return nil, sinks.InRow(err, i, len(r.ends))
		}
		start = end
	}
	return &r.placed, nil
}

func (r *follower) placeRow(schema *parquet.Schema, cells []cell, into []typed.Value) error {
	for i := range cells {
		c, field := &cells[i], cells[i].field
		if !field.found {
			field.index, field.fit = schema.Find(field.column, field.typ)
			field.found = true
		}
		if field.fit == parquet.Same {
			into[field.index] = c.value
			continue
		}
		if refused := r.pack(c); refused != nil {
			return refused
		}
		fits := field.fit == parquet.Wider
		if fits {
			into[field.index], r.text, fits = field.typ.Widen(r.text, r.packed, schema, field.index)
		}
		if !fits {
			return errOtherColumns
		}
	}
	return nil
}

// addTo adds the fields of the current record to a union, once the record is accepted.
func (r *follower) addTo(u *parquet.Union) {
	for i := range r.cells {
		c, field := &r.cells[i], r.cells[i].field
		if field.addedTo != u || c.position > field.addedAt {
			u.Add(field.column, c.position, field.typ)
			field.addedTo, field.addedAt = u, c.position
		}
		if field.fit != parquet.Same && r.pack(c) == nil {
			u.Observe(field.column, field.typ, r.packed)
		}
	}
}

// sizeWith returns the size that a union would have with the fields of the current record.
func (r *follower) sizeWith(u *parquet.Union) int {
	var added parquet.Union
	for i := range r.cells {
		if field := r.cells[i].field; field.addedTo != u {
			added.Add(field.column, 0, field.typ)
		}
	}
	return u.SizeWith(&added)
}

// show is [parquet.Schema.Show] for a row with its own columns.
func (r *follower) show(dst []byte, row *sinks.Row) ([]byte, error) {
	r.reset()
	refused := r.takeRow(row)
	if refused != nil {
		return dst, refused
	}
	slices.SortFunc(r.cells, func(a, b cell) int { return a.position - b.position })
	line := dst
	refused = r.eachPacked(func(_ int, c *cell, packed []byte) {
		if len(line) > len(dst) {
			line = append(line, ' ')
		}
		line = c.field.typ.Show(append(append(line, c.field.column...), '='), packed)
	})
	if refused != nil {
		return dst, refused
	}
	return append(line, '\n'), nil
}
