// Package format encodes a batch as JSON lines, CSV, raw lines, Parquet or Avro. If a path template is
// configured, it splits the batch into one file per partition. The file sink and the object store
// sinks use this package.
// The package is independent of the destination. It writes to the files that its caller creates,
// and the caller is responsible for making the files of a batch visible. Memory use is bounded
// regardless of the size of the batch and the number of partitions; sinks/file/DESIGN.md explains
// how.
package format

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"sync"

	"github.com/klauspost/compress/flate"

	"forebay/internal/base/budget"
	"forebay/internal/base/setting"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/avrorows"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/spare"
	"forebay/sinks/internal/textform"
	"forebay/sinks/lines"
	"forebay/sinks/mapping"
	"forebay/sinks/parquet"
	"forebay/sinks/partition"
)

// Parquet is a format that package lines does not define. The other one is "avro".
const Parquet lines.Format = "parquet"

// Compression is a compression method. It applies to a whole file of lines, to each page of a
// Parquet file, or to each block of an Avro file.
type Compression string

// The compressions. Snappy is only for Parquet and Avro. Avro has "deflate" in place of Gzip.
const (
	None   Compression = "none"
	Gzip   Compression = "gzip"
	Zstd   Compression = "zstd"
	Snappy Compression = "snappy"
)

const (
	mostPartitions = 10_000

	defaultRowGroup, leastRowGroup, mostRowGroup = 32 << 20, 1 << 20, 1 << 30
)

// Layout holds the keys for partitions and columns. A kind of sink embeds it in its table.
// The zero value gives one file for each batch.
type Layout struct {
	// Path names the folder of each record. Package partition has the placeholders.
	Path string `toml:"path,omitempty"`
	// TimeZone is the zone of the times in Path. The default is UTC.
	TimeZone string `toml:"timeZone,omitempty"`
	// TimeColumn names the column that gives those times. The default is the record's timestamp.
	TimeColumn string `toml:"timeColumn,omitempty" since:"0.4"`
	// MaxPartitions bounds the folders of one batch. 0 means 10,000.
	MaxPartitions int `toml:"maxPartitions,omitempty"`
	// Overflow applies to the records of further folders. Unset, it is OverflowDefault.
	Overflow Overflow `toml:"overflow,omitempty" since:"0.4"`
	// AddColumns adds a Parquet or Avro column for each field of the records' schemas, beside the mapping's
	// columns. A mapping without columns always gets them.
	AddColumns bool `toml:"addColumns,omitempty" since:"0.6"`
	// AddColumnsStated is true if the file has that key. With false, unstored fields are then intended.
	AddColumnsStated bool `toml:"-" json:"-" stated:"addColumns"`
	// Types states the types of columns in Parquet and Avro.
	Types map[string]string `toml:"types,omitempty"`
	// Nested gives the nested fields of a schema their own types in place of JSON.
	Nested bool `toml:"nested,omitempty" since:"0.4"`
	// FieldIDs states the ids of Parquet's fields. Without it they have none.
	FieldIDs map[string]int `toml:"fieldIDs,omitempty" since:"0.4"`
	// RowGroupBytes bounds the unwritten row groups of one batch together, before compression.
	// 0 means 32 MiB.
	RowGroupBytes setting.Size `toml:"rowGroupBytes,omitempty"`
	// Formulas applies to CSV. Unset, it keeps them, with a warning.
	Formulas lines.Formulas `toml:"formulas,omitempty" since:"0.4"`
}

// NamedColumns lists the columns that the keys name. See [sinks.ColumnSettings].
func (l Layout) NamedColumns() []string {
	return append(l.pathColumns(), slices.Sorted(maps.Keys(l.Types))...)
}

// WithColumnsOf returns l with the keys of other that change together with the mapping. See
// [sinks.ColumnSettings].
func (l Layout) WithColumnsOf(other Layout) Layout {
	l.Types, l.AddColumns, l.AddColumnsStated = other.Types, other.AddColumns, other.AddColumnsStated
	return l
}

// Config is the argument of [New].
type Config struct {
	// Format is jsonl by default, and Compression is none.
	Format      lines.Format
	Compression Compression
	// Encoding applies to key, value and header values. The default, base64, carries any bytes.
	// Parquet then stores them as bytes.
	Encoding lines.Encoding
	// Lines overrides the encoding for single parts of the record.
	Lines  lines.Options
	Layout Layout
	// EscapeTrailingDots is for a destination that drops a dot at the end of a folder's name.
	EscapeTrailingDots bool
	// Mapper transforms each record. Without one, records are written as they are.
	Mapper sinks.Mapper
	// Logger already carries the sink's name. It may be nil.
	Logger *slog.Logger
}

const (
	needsColumns = "%s requires the same columns in every file: %v (`forebay mapping infer` proposes columns based on your records)"
	needsSchemas = `has no effect unless the records have schemas: set unwrap or fields = "registry" in the mapping, or remove this key`
	onlyParquet  = `has no effect with format %q: remove it, or use format "parquet"`
	onlyTyped    = `has no effect with format %q: remove it, or use format "parquet" or "avro"`
)

// isTyped tells whether the columns of the files have types.
func (c *Config) isTyped() bool { return c.Format == Parquet || c.Format == avro }

// hasColumns tells whether the files have the columns of a mapping, in place of its value.
func (c *Config) hasColumns() bool { return c.isTyped() || c.Format == lines.CSV }

// Validate reports the broken rules that show without the compiled mapping. [New] finds the rest.
func (c *Config) Validate(setup sinks.Setup, report setting.Report) {
	setting.OneOf(report, "format", c.Format, lines.JSONL, lines.CSV, lines.Raw, Parquet, avro)
	switch c.Format {
	case Parquet:
		setting.OneOf(report, "compression", c.Compression, None, Zstd, Snappy, Gzip)
	case avro:
		setting.OneOf(report, "compression", c.Compression, None, deflate, Snappy, Zstd)
	default:
		setting.OneOf(report, "compression", c.Compression, None, Gzip, Zstd)
	}
	setting.OneOf(report, "encoding", c.Encoding, lines.Base64, lines.UTF8, lines.JSON)
	if c.Format == lines.JSONL || c.Format == lines.Raw {
		rest.Forbid(setup, report.Under("format"))
	}
	m := &setup.Mapping
	follows := c.isTyped() && m.HasEvents() && (c.Layout.AddColumns || len(m.Columns) == 0)
	if c.Layout.Nested && m.Schema == nil && !follows {
		report("nested", `has no effect unless the columns come from a schema: declare the types instead, as in types = { user = "STRUCT<id: INT64>" }`)
	}
	switch {
	case follows:
	case len(m.Columns) > 0 && c.hasColumns() && mapping.HidesDeletes(m):
		report("format", `%s would write a delete like any other row: add { name = "_op" } to mapping.columns`, c.Format)
	case len(m.Columns) > 0 || m.Schema != nil:
	case m.HasFields() && c.hasColumns():
		report("format", needsColumns, c.Format, setting.ErrNoColumns)
	case c.Format == lines.CSV:
		report("format", "csv requires a mapping that defines columns: %v", setting.ErrNoColumns)
	}
}

// Format writes batches by one configuration. It is safe for concurrent use.
type Format struct {
	*shared
	// schema is nil unless the format is Parquet or Avro. If its columns follow the records' schemas, only a
	// Format with columns writes Parquet files, and that of the configuration has the mapping's alone.
	schema  *parquet.Schema
	columns *parquet.Union
	// chunkBytes is the size of a slice. sealBytes is the size from which an open file's rows are
	// sealed. It is no smaller.
	chunkBytes, sealBytes int
	// nestedParts is the result of countNestedParts.
	nestedParts int
	idleJobs    spare.Pool[job]

	mu   sync.Mutex
	idle []*tools
}

// shared is the part of a Format that does not depend on the columns of a batch.
type shared struct {
	cfg Config
	// lines is nil for Parquet and Avro.
	lines *lines.Encoder
	codec parquet.Codec
	// avroColumns is nil unless the files are Avro, and all have the same columns.
	avroColumns *avrorows.Columns
	// following is nil unless the columns follow the records' schemas.
	following *following
	// path is nil if a batch is one file.
	path *partition.Template
	// table is set for a [Table], which has no path.
	table *TableConfig
	// waitingBytes is the constant of that name. Tests lower it.
	waitingBytes int
	// maxOpen is the constant of that name, or maxSpools.
	maxOpen int
	// watched lists the mapping's columns. It is nil if the format does not write them.
	watched []typed.Watched
	// rest is the column of mapping.rest, or nil.
	rest *rest.Column
	// clone copies the mapper for another goroutine. It is nil if that cannot be done.
	clone func() sinks.Mapper
	// budget bounds the jobs, unless the context has one.
	budget    *budget.Budget
	deflaters spare.Pool[flate.Writer]

	// mapping is held around each call of a mapper that cannot be cloned.
	mapping sync.Mutex

	// leftover is nil unless a field without a column is a warning.
	leftover *leftover.Rule
	notices  notice.Set
}

func newFormat(cfg Config) *Format {
	cfg.Format = cmp.Or(cfg.Format, lines.JSONL)
	cfg.Compression = cmp.Or(cfg.Compression, None)
	cfg.Encoding = cmp.Or(cfg.Encoding, lines.Base64)
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	common := &shared{cfg: cfg, waitingBytes: waitingBytes, maxOpen: maxOpen, clone: mapping.Cloner(cfg.Mapper), budget: budget.New(ownBudget)}
	return &Format{shared: common, chunkBytes: ChunkBytes, sealBytes: ChunkBytes}
}

// New checks that the settings fit each other and the mapping. It touches nothing outside the
// process.
func New(cfg Config) (*Format, error) {
	f := newFormat(cfg)
	lacksColumns := sinks.HasFields(cfg.Mapper) && len(cfg.Mapper.Columns()) == 0 && !cfg.followsSchemas()
	if lacksColumns && cfg.hasColumns() {
		return nil, badKey("format", needsColumns, cfg.Format, setting.ErrNoColumns)
	}
	prepare := f.prepareLines
	switch cfg.Format {
	case Parquet:
		prepare = f.prepareParquet
	case avro:
		prepare = f.prepareAvro
	}
	if err := errors.Join(prepare(), f.preparePath(), f.cfg.checkFormulas()); err != nil {
		return nil, err
	}
	f.prepareColumns()
	f.prepareLeftover()
	if err := f.prepareRest(); err != nil {
		return nil, err
	}
	f.nestedParts = f.countNestedParts()
	return f, nil
}

// prepareColumns applies the types and units of the mapping's columns.
func (f *Format) prepareColumns() {
	m := f.cfg.Mapper
	if f.path != nil {
		f.path = f.path.For(m)
	}
	switch {
	case f.schema != nil:
		if f.following != nil {
			f.watched = []typed.Watched{} // the files have columns, even if the mapping has none
		}
		for i, name := range sinks.Columns(m) {
			f.watched = append(f.watched, typed.Watched{Name: name, Class: f.schema.Class(i), Rules: sinks.RulesOf(m, i)})
			if f.path != nil && name == f.cfg.Layout.TimeColumn {
				f.path = f.path.StoredAs(f.schema.Class(i))
			}
		}
	case f.cfg.Format == lines.CSV:
		f.lines = f.lines.For(m).WithFormulas(f.cfg.Layout.Formulas)
		for _, column := range textform.Of(m) {
			f.watched = append(f.watched, column.Watched)
		}
	}
	columns := mapped.Describe(m).Columns
	for i := range f.watched {
		f.watched[i].Reads = columns[i].Reads
	}
}

func (c *Config) checkFormulas() error {
	switch f := c.Layout.Formulas; {
	case f == "":
	case f != lines.EscapeFormulas && f != lines.KeepFormulas:
		return badKey("formulas", `must be "escape" or "keep", not %q`, f)
	case c.Format != lines.CSV:
		return badKey("formulas", `has no effect with format %q: remove it, or use format "csv"`, c.Format)
	}
	return nil
}

func badKey(key, text string, args ...any) error {
	return &sinks.SettingError{Key: key, Err: fmt.Errorf(text, args...)}
}

func (f *Format) prepareLines() (err error) {
	c, columns := &f.cfg, sinks.Columns(f.cfg.Mapper)
	inPath := c.Layout.pathColumns()
	if c.Format != lines.CSV && !slices.ContainsFunc(columns, func(name string) bool { return !slices.Contains(inPath, name) }) {
		columns = nil // they only name folders
	}
	var errs []error
	format := c.Format
	if format != lines.JSONL && format != lines.CSV && format != lines.Raw {
		errs = append(errs, fmt.Errorf(`unknown format %q: expected "jsonl", "csv", "raw", "parquet" or "avro"`, format))
		format, columns = lines.JSONL, nil
	}
	f.lines, err = lines.New(format, c.Encoding, columns, c.Lines)
	errs = append(errs, err)
	if c.Compression != None && c.Compression != Gzip && c.Compression != Zstd {
		errs = append(errs, fmt.Errorf(`unsupported compression %q: expected "none", "gzip" or "zstd"`, c.Compression))
	}
	if c.Layout.AddColumns {
		errs = append(errs, badKey("addColumns", onlyTyped, c.Format))
	}
	if len(c.Layout.Types) > 0 {
		errs = append(errs, badKey("types", onlyTyped, c.Format))
	}
	if c.Layout.Nested {
		errs = append(errs, badKey("nested", onlyParquet, c.Format))
	}
	return errors.Join(append(errs, c.rejectParquetLayout()...)...)
}

func (c *Config) rejectParquetLayout() (errs []error) {
	if len(c.Layout.FieldIDs) > 0 {
		errs = append(errs, badKey("fieldIDs", onlyParquet, c.Format))
	}
	if c.Layout.RowGroupBytes != 0 {
		errs = append(errs, badKey("rowGroupBytes", onlyParquet, c.Format))
	}
	return errs
}

// preparePages chooses the codec and the sizes for Parquet.
func (f *Format) preparePages(columns int) error {
	c := &f.cfg
	var errs []error
	if !slices.Contains([]Compression{None, Zstd, Snappy, Gzip}, c.Compression) {
		errs = append(errs, fmt.Errorf(`unsupported compression %q: expected "none", "zstd", "snappy" or "gzip"`, c.Compression))
	}
	f.codec = parquet.NewCodec(string(c.Compression))
	c.Layout.RowGroupBytes = cmp.Or(c.Layout.RowGroupBytes, defaultRowGroup)
	if size := c.Layout.RowGroupBytes; size < leastRowGroup || size > mostRowGroup {
		errs = append(errs, badKey("rowGroupBytes", "must be between 1MiB and 1GiB, not %v", size))
	}
	f.sizePages(columns)
	return errors.Join(errs...)
}

func (f *Format) sizePages(columns int) {
	f.sealBytes = min(sealBytesOf(f.cfg.Compression, columns), int(f.cfg.Layout.RowGroupBytes)/maxOpen)
	f.chunkBytes = min(parquet.PagesBytes, f.sealBytes)
}

func (f *Format) prepareParquet() error {
	return errors.Join(f.preparePages(len(sinks.Columns(f.cfg.Mapper))), f.prepareSchema())
}

// prepareSchema sets f.schema, and f.following if the columns follow the records' schemas.
func (f *Format) prepareSchema() (err error) {
	c := &f.cfg
	var errs []error
	if c.Lines.Newlines != "" && c.Lines.Newlines != lines.KeepNewlines {
		errs = append(errs, badKey("newlines", "has no effect with format %q: remove it", c.Format))
	}
	hasColumns := len(sinks.Columns(c.Mapper)) > 0 || c.followsSchemas()
	types := map[lines.Encoding]parquet.Type{lines.Base64: parquet.Bytes, lines.UTF8: parquet.String, lines.JSON: parquet.JSON}
	typeOf := func(key string, own lines.Encoding, common parquet.Type) parquet.Type {
		switch {
		case own != "" && types[own] == "":
			errs = append(errs, badKey(key, `must be "base64", "utf8" or "json", not %q`, own))
		case own != "" && hasColumns:
			errs = append(errs, badKey(key, "has no effect when the mapping defines columns: remove it, and use types instead"))
		}
		return cmp.Or(types[own], common)
	}
	common := types[c.Encoding]
	beside := common
	switch common {
	case "":
		errs = append(errs, fmt.Errorf(`unknown encoding %q: expected "base64", "utf8" or "json"`, c.Encoding))
	case parquet.JSON:
		beside = parquet.String // keys and headers are seldom documents
	}
	key, value := typeOf("keyEncoding", c.Lines.KeyEncoding, beside), typeOf("valueEncoding", c.Lines.ValueEncoding, common)
	header := typeOf("headerEncoding", c.Lines.HeaderEncoding, beside)
	switch {
	case c.followsSchemas():
		err = f.prepareFollowing()
	case c.Layout.AddColumns:
		err = badKey("addColumns", needsSchemas)
	case hasColumns:
		f.schema, err = parquet.OfMapping(c.Mapper, parquet.Options{Types: c.Layout.Types, Nested: c.Layout.Nested, FieldIDs: c.Layout.FieldIDs})
	case len(c.Layout.FieldIDs) > 0:
		err = badKey("fieldIDs", "applies only to the columns of a mapping: add mapping.columns")
	case len(c.Layout.Types) > 0:
		err = badKey("types", "applies only to the columns of a mapping: add mapping.columns")
	default:
		f.schema = parquet.OfRecord(key, value, header)
	}
	return errors.Join(append(errs, err)...)
}

// Splits tells whether a batch can have several files: one for each partition, and for each Avro schema.
func (f *Format) Splits() bool {
	return f.path != nil || (f.table != nil && f.table.Partitioned) || f.followsAvro()
}

// Warnings implements [sinks.Warner].
func (f *Format) Warnings() (warnings []string) {
	hasListedColumns := f.watched != nil && f.following == nil
	if mapped.Describe(f.cfg.Mapper).Changes && hasListedColumns && !slices.Contains(f.cfg.Mapper.Columns(), sinks.OpColumn) {
		warnings = append(warnings, `the files do not include the operation, so a deleted row looks like a new one: add { name = "_op" } to mapping.columns`)
	}
	if f.cfg.Format == lines.CSV && f.cfg.Layout.Formulas == "" {
		warnings = append(warnings, "spreadsheets evaluate CSV text such as =1+1 as a formula: "+
			`in the same table as format, set formulas = "escape" if people open the files, or "keep" if only programs read them`)
	}
	if misusesDay(f.cfg.Layout.Path) {
		warnings = append(warnings, "{day} in path is the whole date, such as 2026-03-04. Next to a folder for the year or the month, you probably mean {dayOfMonth}, such as 04")
	}
	if f.schema == nil {
		return warnings
	}
	columns := mapped.Describe(f.cfg.Mapper).Columns
	for _, name := range f.schema.Guessed() {
		isMadeUp := func(c mapped.Column) bool { return c.Name == name && c.Expression == typed.Placeholder }
		if f.following.followsField(name) || slices.ContainsFunc(columns, isMadeUp) {
			continue
		}
		warnings = append(warnings, fmt.Sprintf(
			"the type of column %q depends on the record, so the column is written as STRING and stores numbers as text: set a type for the column", name))
	}
	return append(warnings, f.folderClashes()...)
}

var (
	dayFolder         = regexp.MustCompile(`(?i)(^|/)(day=|dd?=)?\{day\}`)
	yearOrMonthFolder = regexp.MustCompile(`(?i)(^|/)((year|month)=|\w*=?\{(year|month)\})`)
)

// misusesDay accepts a folder such as dt={day}, whose name announces a date.
func misusesDay(path string) bool {
	return dayFolder.MatchString(path) && yearOrMonthFolder.MatchString(path)
}

// Preview shows rows as [Format.Write] would write them. A line begins with its folder and a tab,
// if there is a path.
func (f *Format) Preview() sinks.Preview {
	p := sinks.Preview{Mapper: f.cfg.Mapper, Rows: new(f.newRows())}
	filler := f.newFileRest()
	switch {
	case f.followsAvro():
		a := f.newAvroFollower(f.newFollower(filler))
		p.Mapper, p.Line, p.Types = a.mapper, a.show, f.following.knownTypes(f.cfg.Layout.Types)
	case f.following != nil:
		p.Line, p.Types = f.newFollower(filler).show, f.following.knownTypes(f.cfg.Layout.Types)
	case f.schema != nil:
		p.Line, p.Types = f.schema.Show, f.schema.Types()
	default:
		p.Header, p.Line = f.lines.Header(nil), f.lines.Append
	}
	if filler != nil && f.following == nil {
		filler.addTo(&p)
	}
	line := p.Line
	if f.path != nil {
		p.Line = func(dst []byte, row *sinks.Row) ([]byte, error) {
			out, err := f.path.Append(dst, row)
			if err == nil {
				out, err = line(append(out, "/\t"...), row)
			}
			if err != nil {
				return dst, err
			}
			return out, nil
		}
	}
	return p
}

// Discreet marks a destination's error as private, if the names of files quote records.
// Such an error may name a file. Nil stays nil.
func (f *Format) Discreet(err error) error {
	if quotes := (f.path != nil && f.path.QuotesRecords()) || (f.table != nil && f.table.Private); err == nil || !quotes {
		return err
	}
	return &privateError{err}
}

type privateError struct{ err error }

func (e *privateError) Error() string { return record.Private(e.err.Error()) }
func (e *privateError) Unwrap() error { return e.err }
