// Package icebergrows reads an Iceberg table for tests, without using any of the sink's code. The
// catalog must not require authentication, and the table must be stored on the file system.
package icebergrows

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
)

// Table is a table as it was at one moment.
type Table struct {
	// Manifests and Entries are those of the current snapshot. The oldest entry comes first.
	Manifests []iceberg.ManifestFile
	Entries   []iceberg.ManifestEntry
	schema    *iceberg.Schema
}

// Row holds the values of each leaf under its present name, such as "headers.element.key". Only a
// leaf in a list or a map has several. A column that is newer than the row is missing.
type Row map[string][]parquet.Value

// Get returns the value of a flat column, which is null if the row lacks it.
func (r Row) Get(column string) parquet.Value {
	if len(r[column]) == 0 {
		return parquet.NullValue()
	}
	return r[column][0]
}

// Load reads the metadata of a table such as "db.events". A missing table has no rows.
func Load(tb testing.TB, catalogURL, name string) *Table {
	tb.Helper()
	var config struct{ Overrides struct{ Prefix string } }
	get(tb, catalogURL+"/v1/config", &config)
	var answer struct {
		Metadata struct {
			SchemaID   int   `json:"current-schema-id"`
			SnapshotID int64 `json:"current-snapshot-id"`
			Schemas    []*iceberg.Schema
			Snapshots  []struct {
				ID   int64  `json:"snapshot-id"`
				List string `json:"manifest-list"`
			}
		}
	}
	namespace, table, _ := strings.Cut(name, ".")
	get(tb, catalogURL+path.Join("/v1", config.Overrides.Prefix, "namespaces", namespace, "tables", table), &answer)
	t, m := &Table{}, answer.Metadata
	for _, schema := range m.Schemas {
		if schema.ID == m.SchemaID {
			t.schema = schema
		}
	}
	for _, s := range m.Snapshots {
		if s.ID == m.SnapshotID {
			t.Manifests, t.Entries = Snapshot(tb, s.List)
		}
	}
	return t
}

// Schema is nil for a missing table.
func (t *Table) Schema() *iceberg.Schema { return t.schema }

// Snapshot reads a manifest list, and the live entries of its manifests.
func Snapshot(tb testing.TB, list string) (manifests []iceberg.ManifestFile, entries []iceberg.ManifestEntry) {
	tb.Helper()
	manifests, err := iceberg.ReadManifestList(read(tb, list))
	check(tb, err)
	for _, m := range manifests {
		live, err := iceberg.ReadManifest(m, read(tb, m.FilePath()), true)
		check(tb, err)
		entries = append(entries, live...)
	}
	slices.SortStableFunc(entries, func(a, b iceberg.ManifestEntry) int { return cmp.Compare(a.SequenceNum(), b.SequenceNum()) })
	return manifests, entries
}

// Rows yields the rows in the order of their commits. It applies position deletes, and fails the
// test at equality deletes.
func (t *Table) Rows(tb testing.TB) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		deleted := t.deletedRows(tb)
		for _, entry := range t.Entries {
			f := entry.DataFile()
			at := position{Path: f.FilePath(), Row: -1}
			unlessDeleted := func(row Row) bool {
				at.Row++
				return deleted[at] || yield(row)
			}
			if f.ContentType() == iceberg.EntryContentData && !t.yieldFile(tb, f, unlessDeleted) {
				return
			}
		}
	}
}

func (t *Table) yieldFile(tb testing.TB, f iceberg.DataFile, yield func(Row) bool) bool {
	tb.Helper()
	file, err := parquet.OpenFile(read(tb, f.FilePath()), f.FileSizeBytes())
	check(tb, err)
	if file.NumRows() != f.Count() {
		tb.Fatalf("%s has %d rows, and its manifest says %d", f.FilePath(), file.NumRows(), f.Count())
	}
	names, reader := t.leafNames(file.Root()), parquet.NewReader(file)
	defer func() { _ = reader.Close() }()
	some := make([]parquet.Row, 64)
	for {
		n, err := reader.ReadRows(some)
		for _, values := range some[:n] {
			row := Row{}
			for _, v := range values {
				row[names[v.Column()]] = append(row[names[v.Column()]], v.Clone())
			}
			delete(row, "")
			if !yield(row) {
				return false
			}
		}
		if errors.Is(err, io.EOF) {
			return true
		}
		check(tb, err)
	}
}

// leafNames finds each leaf by its field id. A dropped one gets "".
func (t *Table) leafNames(c *parquet.Column) (names []string) {
	if c.Leaf() {
		name, _ := t.schema.FindColumnName(c.ID())
		return []string{name}
	}
	for _, member := range c.Columns() {
		names = append(names, t.leafNames(member)...)
	}
	return names
}

// Path returns the path of a location on the file system.
func Path(location string) string { return path.Clean(strings.TrimPrefix(location, "file:")) }

func read(tb testing.TB, location string) *bytes.Reader {
	tb.Helper()
	content, err := os.ReadFile(Path(location))
	check(tb, err)
	return bytes.NewReader(content)
}

func get[T any](tb testing.TB, url string, into *T) {
	tb.Helper()
	request, err := http.NewRequestWithContext(tb.Context(), http.MethodGet, url, nil)
	check(tb, err)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	check(tb, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNotFound {
		tb.Fatalf("GET %s: %s", url, response.Status)
	}
	check(tb, json.NewDecoder(response.Body).Decode(into))
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
