package format

import (
	"context"
	"errors"
	"sync"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/avrorows"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/rest"
	"forebay/sinks/parquet"
)

// chunk holds encoded rows on their way into a file.
type chunk struct {
	// bytes holds lines, packed rows of Parquet, or the datums of Avro, each after its length.
	bytes []byte
	// columns takes the place of bytes for Parquet without a path.
	columns *parquet.Columns
	// folders and ends say where each row belongs, until the rows are sorted into their parts.
	folders []byte
	ends    []rowEnd

	// sealed is true once the chunk takes no more rows. It then has pages or deflated, if the
	// format needs them.
	sealed   bool
	pages    *parquet.Pages
	deflated []byte
}

// rowEnd is where a row ends in chunk.folders and in chunk.bytes.
type rowEnd struct {
	folder, row int
	// schema is nil unless each row has its own. The row's folder then ends with the schema's ID.
	schema *avrorows.Schema
}

const rowEndBytes = 24

// size returns the bytes of a chunk that is not sealed.
func (c *chunk) size() int {
	if c.columns != nil {
		return c.columns.Size()
	}
	return len(c.bytes) + len(c.folders) + len(c.ends)*rowEndBytes
}

// take moves the rows of other behind those of c. Neither has folders.
func (c *chunk) take(other *chunk) {
	c.bytes = append(c.bytes, other.bytes...)
	if c.columns == nil {
		c.columns = other.columns
	} else if other.columns != nil {
		c.columns.Take(other.columns)
	}
	other.reset()
}

// reset empties the chunk. It keeps buffers of the usual size.
func (c *chunk) reset() {
	if max(cap(c.bytes), cap(c.folders)) > keepBytes {
		*c = chunk{}
	}
	*c = chunk{bytes: c.bytes[:0], folders: c.folders[:0], ends: c.ends[:0], deflated: c.deflated[:0]}
}

// encoder maps records, and encodes their rows. One goroutine uses it at a time.
type encoder struct {
	*Format
	mapper sinks.Mapper
	// guard protects a mapper that cannot be cloned. It is nil for any other.
	guard *sync.Mutex
	rows  sinks.Rows
	// shaper is nil outside a table.
	shaper Shaper
	// filler is that of the shaper or of fileRest. Both are nil without a rest column.
	filler   *rest.Filler
	fileRest *fileRest
	// misfits counts the values that have gone there since begin. It is reported after a whole
	// reading, because a table that must grow gets the batch again.
	misfits record.Findings
	// unstored has the fields that have no column. It is reported together with misfits.
	unstored leftover.Fields
	// appendFolder is nil if the batch has no partitions.
	appendFolder func(dst []byte, row *sinks.Row) (_ []byte, refused error)
	// watch is nil unless the format has columns, and the batch is read for the first time.
	watch *typed.Watch
	// follower is nil unless the columns follow the records' schemas. found is also nil after the
	// first reading.
	follower *follower
	found    *foundColumns
	// avro takes the place of follower for Avro files, except in counting what it has found.
	avro *avroFollower
	reading
}

// reading is what the encoders know about one reading of a batch.
type reading struct {
	plan
	// wanted tells whether a later reading writes a folder. It is nil in the first one.
	wanted func(folder []byte) bool
}

// newRows tells the mapper whether the files have its columns, or whole values.
func (f *Format) newRows() sinks.Rows {
	hasOwnTypes := f.table == nil && f.following == nil && f.rest == nil
	return sinks.Rows{ColumnsOnly: f.watched != nil, StoresNil: f.watched == nil, FillsRest: true, IgnoresTaken: hasOwnTypes}
}

func (f *Format) newEncoder() *encoder {
	e := &encoder{Format: f, mapper: f.cfg.Mapper, rows: f.newRows()}
	switch {
	case f.clone == nil && e.mapper != nil:
		e.guard = &f.mapping
	case f.clone != nil && !f.followsAvro(): // the follower for Avro has its own clone
		e.mapper = f.clone()
	}
	if f.table != nil {
		e.shaper = f.table.NewShaper()
	}
	if shaper, ok := e.shaper.(restShaper); ok && f.rest != nil {
		e.filler = shaper.RestFiller()
	} else if f.table == nil && f.rest != nil {
		e.fileRest = f.newFileRest()
		e.filler = &e.fileRest.Filler
	}
	e.follower = f.newFollower(e.fileRest)
	if e.avro = f.newAvroFollower(e.follower); e.avro != nil {
		e.mapper = e.avro.mapper
	}
	e.rows.FillsRest = e.filler != nil
	if f.path != nil {
		e.appendFolder = f.path.Append
	} else if f.table != nil && f.Splits() {
		e.appendFolder = e.shaper.Append
	}
	return e
}

// begin prepares for some records of one reading.
func (e *encoder) begin(r reading) {
	e.reading, e.watch, e.found, e.unstored = r, nil, nil, nil
	if r.wanted == nil && e.watched != nil {
		e.watch = typed.NewWatch(e.watched)
	}
	if r.wanted == nil && e.follower != nil {
		e.found = &foundColumns{schemaless: map[string]bool{}}
	}
	if e.filler != nil {
		e.filler.Optimistic = e.avro == nil // that encodes while it maps, so no second attempt follows
		e.misfits = record.Findings{}
	}
}

// end reports what was noticed since begin.
func (e *encoder) end(ctx context.Context) {
	if e.watch != nil {
		e.watch.Report(ctx)
	}
	e.reading, e.watch, e.found = reading{}, nil, nil
}

// add appends all rows of a record to c, or none. Its results are those of [sinks.ApplyAll].
func (e *encoder) add(ctx context.Context, rec *record.Record, c *chunk) (refused, err error) {
	if len(e.refused) > 0 {
		if refused = e.refused[record.IDOf(rec)]; refused != nil {
			return refused, nil
		}
	}
	if e.guard != nil {
		e.guard.Lock()
		defer e.guard.Unlock()
	}
	if refused, err = e.mapRecord(ctx, rec); refused != nil || err != nil {
		return refused, err
	}
	refused = e.encode(c)
	if refused != nil && e.filler != nil && e.filler.Optimistic {
		// Misfits seldom come alone, so the following records are checked first too.
		e.filler.Optimistic = false
		if refused, err = e.mapRecord(ctx, rec); refused != nil || err != nil {
			return refused, err
		}
		refused = e.encode(c)
	}
	if refused != nil && errors.Is(refused, errOtherColumns) {
		return nil, refused
	}
	if e.watch != nil && !errors.Is(refused, sinks.ErrNoRoom) {
		e.observe()
	}
	if refused == nil && e.wanted == nil && len(e.rows.List) > 0 {
		e.noteAccepted()
	}
	return refused, e.checkFound()
}

// noteAccepted takes note of a record with rows, in the first reading.
func (e *encoder) noteAccepted() {
	if e.filler != nil {
		e.countMisfits()
	}
	for i := range e.rows.List {
		e.leftover.Collect(&e.unstored, e.rows.List[i].Fields)
	}
	if e.found != nil {
		if e.avro == nil {
			e.follower.addTo(&e.found.Union)
		}
		for _, column := range e.follower.schemaless {
			e.found.schemaless[column] = true
		}
		e.found.hasRows = true
	}
}

// mapRecord gives e.rows the rows of a record, with the cells of the files.
func (e *encoder) mapRecord(ctx context.Context, rec *record.Record) (refused, err error) {
	refused, err = sinks.ApplyAll(ctx, e.mapper, rec, &e.rows)
	switch {
	case len(e.rows.List) == 0:
		return refused, err
	case e.avro != nil:
		return e.avro.take(&e.rows), nil
	case e.follower != nil:
		return e.follower.take(e.rows.List), nil
	case e.fileRest != nil:
		return e.fileRest.fill(e.rows.List), nil
	case e.shaper == nil:
		return nil, nil
	case e.outgrowsRoom(&e.rows):
		return sinks.ErrNoRoom, nil
	}
	return e.shaper.Shape(e.rows.List)
}

// encode appends all of e.rows to c, or none.
func (e *encoder) encode(c *chunk) (refused error) {
	if len(e.rows.List) == 0 {
		return nil
	}
	rows := &e.rows
	if e.follower != nil && e.avro == nil {
		if rows, refused = e.follower.place(e.Format, rows.List[0].Record, rows.Room); refused != nil {
			return refused
		}
	}
	if refused = e.checkNestedSize(rows); refused != nil {
		return refused
	}
	if e.cfg.Format == Parquet && !e.Splits() {
		if c.columns == nil {
			c.columns = e.schema.NewColumns()
		}
		return c.columns.Add(rows.List)
	}
	bytes, folders, ends := len(c.bytes), len(c.folders), len(c.ends)
	wanted, refused := e.addFolders(c)
	for i := 0; i < len(rows.List) && wanted && refused == nil; i++ {
		if e.avro != nil {
			c.bytes = append(c.bytes, e.avro.rowAt(i)...)
		} else {
			c.bytes, refused = e.appendRow(c.bytes, &rows.List[i])
		}
		if refused != nil {
			refused = sinks.InRow(refused, i, len(rows.List))
		} else if e.Splits() {
			c.ends[ends+i].row = len(c.bytes)
		}
	}
	if !wanted || refused != nil {
		c.bytes, c.folders, c.ends = c.bytes[:bytes], c.folders[:folders], c.ends[:ends]
	}
	return refused
}

// addFolders appends the folder of each row. If this reading wants one of them, all rows must be
// encoded, because any of them can refuse the record.
func (e *encoder) addFolders(c *chunk) (wanted bool, refused error) {
	if !e.Splits() {
		return true, nil
	}
	for i := range e.rows.List {
		start := len(c.folders)
		if e.appendFolder != nil {
			if c.folders, refused = e.appendFolder(c.folders, &e.rows.List[i]); refused != nil {
				return false, sinks.InRow(refused, i, len(e.rows.List))
			}
		}
		var schema *avrorows.Schema
		if e.avro != nil {
			schema = e.avro.rowEnds[i].schema
			c.folders = appendSchemaKey(c.folders, schema)
		}
		c.ends = append(c.ends, rowEnd{folder: len(c.folders), schema: schema})
		wanted = wanted || e.wanted == nil || e.wanted(c.folders[start:])
	}
	return wanted, nil
}

func (e *encoder) observe() {
	for i := range e.rows.List {
		row := &e.rows.List[i]
		if len(row.Cells) == len(e.watched) && row.Op != sinks.OpDelete {
			e.watch.Row(row.Cells)
		}
		for k := range row.Fields {
			e.watch.Unused(row.Fields[k].Name)
		}
	}
}

func (e *encoder) countMisfits() {
	for _, column := range e.filler.Misfits {
		e.misfits.NoteColumn(e.watched[column].Name, record.ColumnUse{Misfits: 1})
	}
	if e.follower != nil {
		for _, column := range e.follower.misfits {
			e.misfits.NoteColumn(column, record.ColumnUse{Misfits: 1})
		}
	}
}

// appendRow appends a line, a packed row or a datum. After a refusal dst is unchanged.
func (f *Format) appendRow(dst []byte, row *sinks.Row) (_ []byte, refused error) {
	switch {
	case f.avroColumns != nil:
		return f.appendDatum(dst, row)
	case f.schema != nil:
		return f.schema.Append(dst, row)
	}
	return f.lines.Append(dst, row)
}
