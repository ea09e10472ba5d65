package iceberg

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"forebay/internal/readback/readbacktest"
	"forebay/internal/test/icebergrows"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/mapping"
)

// fill delivers a batch, and returns it.
func (l *lake) fill(s *Sink, seq uint64, values ...string) sinks.Batch {
	l.t.Helper()
	l.deliver(s, seq, values...)
	return batch(s, seq, values...)
}

func (l *lake) finds(want string, batches ...sinks.Batch) (unproved []string) {
	l.t.Helper()
	return readbacktest.Finds(l.t, l.sink(), want, batches...).Unproved
}

// addFile commits a data file or a delete file as another program.
func (l *lake) addFile(content iceberg.ManifestContent, f iceberg.DataFile) {
	manifests, _ := icebergrows.Snapshot(l.t, l.metadata().Main().ManifestList)
	l.foreign("overwrite", func(s *catalog.Snapshot) []iceberg.ManifestFile {
		return append(manifests, l.foreignManifest(s, content, func(w *iceberg.ManifestWriter) {
			check(l.t, w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, &s.ID, nil, nil, f)))
		}))
	})
}

// deleteFile writes a file that names one row of a data file.
func (l *lake) deleteFile(content iceberg.ManifestEntryContent, of iceberg.DataFile, position int64) *iceberg.DataFileBuilder {
	type row struct {
		Path     string `parquet:"file_path,id(2147483546)"`
		Position int64  `parquet:"pos,id(2147483545)"`
	}
	var file bytes.Buffer
	check(l.t, parquet.Write(&file, []row{{of.FilePath(), position}}))
	location := of.FilePath() + rand.Text()
	check(l.t, l.other.files.Put(l.t.Context(), location, file.Bytes()))
	f, err := iceberg.NewDataFileBuilder(*l.metadata().Spec(), content, location, iceberg.ParquetFile, nil, nil, nil, 1, int64(file.Len()))
	check(l.t, err)
	return f
}

// alterFields changes the columns as another program. One new field may have the id next.
func (l *lake) alterFields(edit func(fields []iceberg.NestedField, next int) []iceberg.NestedField) {
	m := l.metadata()
	next := m.LastColumnID + 1
	l.update(catalog.SetSchema(iceberg.NewSchema(len(m.Schemas), edit(m.Schema().Fields(), next)...), next)...)
}

func auditDifferences(t *testing.T, l *lake) {
	s := l.open(at(0, 1))
	first := l.fill(s, 1, "a", "", "c")
	file := l.read().Entries[0].DataFile()
	second := l.fill(s, 2, "d")
	l.compact()
	l.expire()
	if unproved := l.finds("equal", first, second); len(unproved) > 0 {
		t.Errorf("unproved: %q", unproved)
	}
	l.finds("101 changed", batch(s, 1, "a", "b", "c"))

	l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentPosDeletes, file, 1).Build())
	l.finds("101 absent", first, second)
	l.addFile(iceberg.ManifestContentData, file) // it is newer than the delete
	l.finds("100 extra, 102 extra", first, second)

	check(t, os.Truncate(icebergrows.Path(file.FilePath()), 20))
	l.finds("!reading", first)
	check(t, os.Remove(icebergrows.Path(file.FilePath())))
	l.finds("!does not exist. If its snapshot has just expired", first)
	l.finds("equal", second)

	l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentEqDeletes, file, 0).EqualityFieldIDs([]int{3}).Build())
	l.finds("!equality deletes", second)
	l.finds("equal", l.fill(s, 3, "e"))
}

func auditColumns(t *testing.T, l *lake) {
	l.settings.AddColumns = true
	l.mapping = &mapping.Config{Fields: "json"}
	l.settings.Types = map[string]string{"n": "int", "f": "float", "d": "decimal(5,2)"}
	first := l.fill(l.open(at(0, 1)), 1, `{"n":-1,"f":0.1,"d":-1.28,"name":"a","gone":1,"later":null}`, `{"d":1.28}`, `{"n":"refused"}`)
	l.settings.Types = nil
	second := l.fill(l.open(at(0, 2)), 2, `{"n":5000000000,"f":1e300,"d":123456789012345678901.5,"later":true}`)
	l.finds("equal", first, second)

	l.alterFields(func(fields []iceberg.NestedField, _ int) []iceberg.NestedField {
		fields = slices.DeleteFunc(fields, func(f iceberg.NestedField) bool { return f.Name == "gone" })
		slices.Reverse(fields)
		for i := range fields {
			fields[i].Name = "renamed" + fields[i].Name
		}
		return fields
	})
	if got := l.finds("equal", first, second); !slices.Equal(got, []string{"values that cannot be compared", "fields that are not stored"}) {
		t.Errorf("unproved: %q", got)
	}
}

// The column "code" is replaced as a refusal advises, but its values are not copied.
func auditReplaced(t *testing.T, l *lake) {
	l.mapping = &mapping.Config{Fields: "json"}
	s := l.open(at(0, 1))
	first := l.fill(s, 1, `{"code":1}`)
	l.alterFields(func(fields []iceberg.NestedField, next int) []iceberg.NestedField {
		fields[0].Name = "code_old"
		return append(fields, iceberg.NestedField{ID: next, Name: "code", Type: iceberg.StringType{}})
	})
	notes := readbacktest.Finds(t, l.sink(), "100 changed", first, l.fill(s, 2, `{"code":"01"}`)).Notes
	if len(notes) != 2 || !strings.Contains(notes[0], `"code_old" was not compared`) || !strings.Contains(notes[1], `"code" is empty`) {
		t.Errorf("the notes are %q", notes)
	}
}

func auditNested(_ *testing.T, l *lake) {
	l.mapping = &mapping.Config{Fields: "json", Rest: "_rest"}
	l.settings.Types = map[string]string{"s": "struct<a:int,b:list<list<int>>,m:map<string,int>>"}
	values := []string{
		`{"s":null}`, `{"s":{}}`, `{"s":{"a":0}}`, `{"s":{"a":"misfit"}}`, `{"s":{"b":[]}}`, `{"s":{"b":[null]}}`, `{"s":{"b":[[]]}}`,
		`{"s":{"b":[[null]]}}`, `{"s":{"b":[[1,2]]}}`, `{"s":{"b":[[2,1]]}}`, `{"s":{"b":[[2],[1]]}}`, `{"s":{"m":{"k":null}}}`, `{"s":{"m":{"k":1}}}`,
	}
	s := l.open(at(0, 1))
	first := l.fill(s, 1, values...)
	l.alterFields(func(fields []iceberg.NestedField, next int) []iceberg.NestedField {
		members := fields[0].Type.(*iceberg.StructType).FieldList
		added := iceberg.NestedField{ID: next, Name: "added", Type: iceberg.StringType{}}
		fields[0].Type = &iceberg.StructType{FieldList: append([]iceberg.NestedField{added}, members...)}
		return fields
	})
	l.finds("equal", first)
	for i := 1; i < len(values); i++ {
		others := slices.Clone(values)
		others[i] = values[i-1]
		l.finds(fmt.Sprint(100+i, " changed"), batch(s, 1, others...))
	}
}

func auditOrigin(_ *testing.T, l *lake) {
	l.settings.AddColumns = true
	l.mapping = &mapping.Config{Each: "json(value)", Columns: []sinks.Column{{Name: "v", Value: "string(item)"}}}
	first := l.fill(l.open(at(0, 1)), 1, `["a"]`)
	l.finds("!do not identify their source records", first)
	l.mapping.Columns = append(l.mapping.Columns, sinks.Column{Name: "p", Value: "partition"}, sinks.Column{Name: "o", Value: "offset"})
	l.finds("!missing columns of the current mapping", first)
	second := l.fill(l.open(at(0, 2)), 2, `["b","b","c"]`, `[]`)
	l.finds("!written before the columns", first, second)
	l.finds("equal", second)
}
