package format

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/avrorows"
	"forebay/sinks/internal/fileview"
	"forebay/sinks/lines"
	"forebay/sinks/parquet"
)

const (
	// maxLine bounds a line that is read back.
	maxLine = 1 << 30
	// wholeBytes is the size up to which a Parquet file is read in one piece.
	wholeBytes = 16 << 20
	// maxDamaged bounds the notes about files that cannot be decoded.
	maxDamaged = 10
)

// ReadBack returns the reader with which an audit compares the files of a folder.
func (f *Format) ReadBack(folder readback.Folder) readback.Reader {
	r := &fileReader{Format: f, mapper: f.cfg.Mapper, folder: folder, rows: f.newRows(), filler: f.newFileRest(), progress: func() {}}
	if f.following != nil {
		r.follower = f.newFollower(r.filler)
		if r.avro = f.newAvroFollower(r.follower); r.avro != nil {
			r.mapper = r.avro.mapper
		}
	} else if f.cfg.Format == Parquet {
		r.digester = f.schema.NewDigester()
	}
	if f.path != nil {
		r.notes = []string{"The names of the partition folders were not compared."}
	}
	return r
}

type fileReader struct {
	*Format
	mapper   sinks.Mapper
	folder   readback.Folder
	digester *parquet.Digester
	notes    []string
	rows     sinks.Rows
	scratch  []byte
	// filler is nil without a rest column.
	filler *fileRest
	// follower and byName take the place of digester if the columns follow the records' schemas.
	follower *follower
	byName   parquet.NameDigester
	// avro takes the place of both for Avro files.
	avro *avroFollower

	// last is the record of the last call of Expect.
	last expectedRecord
	// locator is nil if Scan lists the whole destination.
	locator  *locator
	progress func()
}

// Abilities implements [readback.Capable].
func (r *fileReader) Abilities() readback.Abilities {
	viewer := fileview.New(r.folder, r.writeAlone)
	return readback.Abilities{UseDeliveries: r.UseDeliveries, NoteDelivery: r.NoteDelivery, Viewer: viewer}
}

func (r *fileReader) UseDeliveries(progress func()) {
	r.progress = progress
	if findFiles := readback.AbilitiesOf(r.folder).FindFiles; findFiles != nil {
		r.locator = &locator{Format: r.Format, findFiles: findFiles, batches: map[record.BatchID]*locatedBatch{}}
	}
}

func (r *fileReader) NoteDelivery(d readback.Delivery) {
	if r.locator == nil {
		return
	}
	r.locator.add(d, &r.last)
	if r.locator.files > maxLocated {
		r.locator = nil
	}
}

func (r *fileReader) Close() { r.folder.Close() }

func (r *fileReader) Traits() readback.Traits {
	named := r.cfg.Format == lines.JSONL || (r.schema != nil && r.watched == nil)
	return readback.Traits{Files: true, Anonymous: !named, Notes: r.notes}
}

func (r *fileReader) Expect(ctx context.Context, rec *record.Record, into *readback.Expected) error {
	refused, err := sinks.ApplyAll(ctx, r.mapper, rec, &r.rows)
	digests := into.Digests[:0]
	r.last.folders = r.last.folders[:0]
	switch {
	case refused != nil:
	case r.avro != nil:
		digests, refused = r.avroDigests(digests)
	case r.follower != nil:
		digests, refused = r.digestsByName(digests)
	default:
		digests, refused = r.digests(digests)
	}
	r.last.rows, r.last.refused = len(digests), refused != nil
	*into = readback.Expected{
		Stream: readback.Stream{Topic: rec.Topic, Partition: rec.Partition}, Digests: digests, Refused: refused != nil,
	}
	return err
}

// digests fills an empty list for the rows of the current record. A refusal leaves it empty.
func (r *fileReader) digests(digests []uint64) (_ []uint64, refused error) {
	if r.filler != nil {
		refused = r.filler.fill(r.rows.List)
	}
	if refused == nil {
		refused = r.checkNestedSize(&r.rows)
	}
	for i := 0; i < len(r.rows.List) && refused == nil; i++ {
		digests, refused = r.appendDigests(digests, &r.rows.List[i])
	}
	return digests, refused
}

// digestsByName is digests for columns that follow the records' schemas.
func (r *fileReader) digestsByName(digests []uint64) (_ []uint64, refused error) {
	refused = r.follower.take(r.rows.List)
	for i := 0; i < len(r.rows.List) && refused == nil; i++ {
		digests, refused = append(digests, 0), r.checkFolder(&r.rows.List[i], nil)
	}
	if refused == nil {
		refused = r.follower.eachPacked(func(row int, c *cell, packed []byte) {
			digests[row] += r.byName.Cell(c.field.column, c.field.typ, packed)
		})
	}
	if refused != nil {
		return digests[:0], refused
	}
	return digests, nil
}

// avroDigests is digests for Avro files that have the schemas of their records.
func (r *fileReader) avroDigests(digests []uint64) (_ []uint64, refused error) {
	refused = r.avro.take(&r.rows)
	for i := 0; i < len(r.rows.List) && refused == nil; i++ {
		schema := r.avro.rowEnds[i].schema
		digests, refused = append(digests, schema.Digest(r.avro.rowAt(i)[lengthBytes:])), r.checkFolder(&r.rows.List[i], schema)
	}
	if refused != nil {
		return digests[:0], refused
	}
	return digests, nil
}

// checkFolder notes the key of a row's file. schema is nil unless each row has its own.
func (r *fileReader) checkFolder(row *sinks.Row, schema *avrorows.Schema) (refused error) {
	if r.path != nil {
		r.last.folders, refused = r.path.Append(r.last.folders, row)
	}
	if schema != nil {
		r.last.folders = appendSchemaKey(r.last.folders, schema)
	}
	r.last.folders = append(r.last.folders, '\n')
	return refused
}

// appendDigests appends what a reader finds for a row. A refusal empties the list.
func (r *fileReader) appendDigests(digests []uint64, row *sinks.Row) (_ []uint64, refused error) {
	if refused = r.checkFolder(row, nil); refused != nil {
		return digests[:0], refused
	}
	switch r.scratch, refused = r.appendRow(r.scratch[:0], row); {
	case refused != nil:
		return digests[:0], refused
	case r.avroColumns != nil:
		return append(digests, r.avroColumns.Schema.Digest(r.scratch[lengthBytes:])), nil
	case r.schema != nil:
		return append(digests, r.digester.Packed(r.scratch)), nil
	case r.cfg.Format != lines.Raw:
		return append(digests, xxhash.Sum64(r.scratch)), nil
	}
	for line := range bytes.Lines(r.scratch) { // a reader cannot tell where a raw value ends
		digests = append(digests, xxhash.Sum64(line))
	}
	return digests, nil
}

// Scan lists the whole destination once, unless the locator finds the files.
func (r *fileReader) Scan(ctx context.Context, scope readback.Scope, each func(readback.Row) error) error {
	if r.locator == nil {
		return r.folder.Walk(ctx, func(name string) error { return r.readIfWanted(ctx, name, scope, each) })
	}
	counted := func(row readback.Row) error {
		r.locator.noteRead(row.Batch)
		return each(row)
	}
	// The names are in lower case, because a file system that ignores case shows one file in two folders.
	seen := map[string]bool{}
	readOnce := func(name string) error {
		id, _ := BatchOf(name)
		if lower := strings.ToLower(name); scope.Has(id) && !seen[lower] {
			seen[lower] = true
			return r.readIfWanted(ctx, name, scope, counted)
		}
		r.progress()
		return nil
	}
	if err := r.locator.find(ctx, r.progress, readOnce); err != nil || !r.locator.needsSearch(scope.Has) {
		return err
	}
	return r.folder.Walk(ctx, readOnce)
}

// readIfWanted ignores a file that belongs to no batch of the scope.
func (r *fileReader) readIfWanted(ctx context.Context, name string, scope readback.Scope, each func(readback.Row) error) error {
	r.progress()
	id, ok := BatchOf(name)
	if !ok || !scope.Has(id) {
		return nil
	}
	suffix := path.Ext(strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".zst"))
	if format := lines.Format(strings.TrimPrefix(suffix, ".")); format != r.cfg.Format {
		if slices.Contains([]lines.Format{lines.JSONL, lines.CSV, lines.Raw, Parquet, avro}, format) {
			scope.Skip(id)
		}
		return nil
	}
	err := r.readFile(ctx, name, func(row readback.Row) error {
		row.Batch = id
		return each(row)
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a consumer may have taken it
		return fmt.Errorf("reading %s: %w", name, err)
	}
	return nil
}

// readFile fails if the file cannot be read. If it cannot be decoded, its last row is garbled.
func (r *fileReader) readFile(ctx context.Context, name string, each func(readback.Row) error) error {
	content, size, err := r.folder.OpenFile(ctx, name)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	in := &watched{content: content}
	take := func(row readback.Row) error { return in.note(each(row)) }
	switch r.cfg.Format {
	case Parquet:
		err = r.readParquet(in, size, take)
	case avro:
		err = r.readAvro(in, take)
	default:
		err = r.readCompressed(in, name, take)
	}
	if in.failure != nil || err == nil {
		return in.failure
	}
	if len(r.notes) < maxDamaged {
		r.notes = append(r.notes, fmt.Sprintf("%s cannot be decoded: %v.", name, err))
	}
	return each(readback.Row{Garbled: true})
}

func (r *fileReader) readParquet(in *watched, size int64, each func(readback.Row) error) error {
	read := r.byName.Read
	if r.digester != nil {
		read = r.digester.Read
	}
	if size > wholeBytes {
		return read(in, size, each)
	}
	r.scratch = slices.Grow(r.scratch[:0], int(size))[:size]
	if _, err := io.ReadFull(in, r.scratch); err != nil {
		return err
	}
	return read(bytes.NewReader(r.scratch), size, each)
}

func (r *fileReader) readAvro(in io.Reader, each func(readback.Row) error) error {
	storesRecords := r.watched == nil
	return avrorows.Read(in, func(schema *avrorows.Schema, datum []byte) error {
		row := readback.Row{Digest: schema.Digest(datum)}
		if storesRecords && schema.DecodesLike(r.avroColumns.Schema) {
			row.Stream.Topic, row.Stream.Partition, row.Offset = avrorows.Origin(datum)
		}
		return each(row)
	})
}

// readCompressed goes by the file's name, because the compression may have been changed.
func (r *fileReader) readCompressed(in io.Reader, name string, each func(readback.Row) error) (err error) {
	switch path.Ext(name) {
	case ".gz":
		if in, err = gzip.NewReader(in); err != nil {
			return err
		}
	case ".zst":
		decoder, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return err
		}
		defer decoder.Close()
		in = decoder
	}
	scanner := bufio.NewScanner(in)
	r.scratch = slices.Grow(r.scratch[:0], ChunkBytes)
	scanner.Buffer(r.scratch, maxLine)
	scanner.Split(r.splitLine)
	for header := r.lines.Header(nil); scanner.Scan(); header = nil {
		if bytes.Equal(scanner.Bytes(), header) {
			continue
		}
		if err := each(r.rowOf(scanner.Bytes())); err != nil {
			return err
		}
	}
	return scanner.Err()
}

// splitLine is a bufio.SplitFunc that keeps the line's end. In CSV no line ends within quotes.
func (r *fileReader) splitLine(data []byte, atEOF bool) (int, []byte, error) {
	end, quotes := 0, 0
	for line := range bytes.Lines(data) {
		end += len(line)
		if r.cfg.Format == lines.CSV {
			quotes += bytes.Count(line, []byte{'"'})
		}
		if (data[end-1] == '\n' && quotes%2 == 0) || (atEOF && end == len(data)) {
			return end, data[:end], nil
		}
	}
	return 0, nil, nil
}

func (r *fileReader) rowOf(line []byte) readback.Row {
	row := readback.Row{Digest: xxhash.Sum64(line)}
	if r.cfg.Format != lines.JSONL {
		return row
	}
	var origin struct {
		Receiver, Topic string
		Partition       int32
		Offset          int64
	}
	head, _, found := bytes.Cut(line, []byte(`,"timestamp":`))
	if !found || json.Unmarshal(append(slices.Clip(head), '}'), &origin) != nil {
		return readback.Row{Garbled: true}
	}
	row.Stream = readback.Stream{Topic: record.LogTopic(origin.Receiver, origin.Topic), Partition: origin.Partition}
	row.Offset = origin.Offset
	return row
}

// watched remembers an error that says nothing about a file's content. A decoder would report a
// broken connection like a truncated file.
type watched struct {
	content readback.Content
	failure error
}

func (w *watched) note(err error) error {
	if err != nil && err != io.EOF { //nolint:errorlint // a wrapped EOF is a broken connection
		w.failure = err
	}
	return err
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.content.Read(p)
	return n, w.note(err)
}

func (w *watched) ReadAt(p []byte, at int64) (int, error) {
	n, err := w.content.ReadAt(p, at)
	return n, w.note(err)
}
