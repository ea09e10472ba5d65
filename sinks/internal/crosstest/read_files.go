package crosstest

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/twmb/avro/ocf"

	"forebay/internal/test/typetable"
)

// Files returns the content of each file below a directory, by its path.
func Files(t *testing.T, dir string) map[string][]byte {
	files, root := map[string][]byte{}, os.DirFS(dir)
	must(t, fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[path], err = fs.ReadFile(root, path)
		}
		return err
	}))
	return files
}

// CSVRows reads a file with a header. An empty field is null unless it has quotes.
func CSVRows(t *testing.T, file []byte) (rows []Row) {
	reader, lines := csv.NewReader(bytes.NewReader(file)), bytes.SplitAfter(file, []byte("\n"))
	header, err := reader.Read()
	must(t, err)
	for {
		fields, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return rows
		}
		must(t, err)
		row := Row{}
		for i, name := range header {
			row[name] = Cell{}
			if line, column := reader.FieldPos(i); fields[i] != "" || lines[line-1][column-1] == '"' {
				row[name] = Text(fields[i])
			}
		}
		rows = append(rows, row)
	}
}

// ParquetRows reads a file, with its lists, maps and structs.
func ParquetRows(t *testing.T, content []byte) (rows []Row) {
	file, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)))
	must(t, err)
	reader, next := parquet.NewReader(file), make([]parquet.Row, 1)
	defer func() { _ = reader.Close() }()
	for range file.NumRows() {
		if n, err := reader.ReadRows(next); n != 1 {
			t.Fatal(err)
		}
		rows = append(rows, parquetCell(file.Root(), next[0]).Members)
	}
	return rows
}

// AvroRows reads a container file with the Avro library.
func AvroRows(t *testing.T, content []byte) (rows []Row) {
	reader, err := ocf.NewReader(bytes.NewReader(content))
	must(t, err)
	for {
		var datum any
		if err = reader.Decode(&datum); errors.Is(err, io.EOF) {
			return rows
		}
		must(t, err)
		rows = append(rows, avroCell(datum).Members)
	}
}

func avroCell(decoded any) Cell {
	switch v := decoded.(type) {
	case nil:
		return Cell{}
	case []any:
		list := Cell{Form: List}
		for _, element := range v {
			list.Elements = append(list.Elements, avroCell(element))
		}
		return list
	case map[string]any:
		object := Cell{Form: Object, Members: map[string]Cell{}}
		for name, member := range v {
			object.Members[name] = avroCell(member)
		}
		return object
	case []byte:
		return Text(string(v))
	case time.Time:
		return Text(v.Format(time.RFC3339Nano))
	case time.Duration:
		return Text(time.Time{}.Add(v).Format("15:04:05.000000"))
	case *big.Rat:
		places, _ := v.FloatPrec()
		return Text(v.FloatString(places))
	}
	return Text(fmt.Sprint(decoded))
}

// parquetCell assembles one value of a column from leaves, which may include those of other columns.
func parquetCell(c *parquet.Column, leaves parquet.Row) Cell {
	leaves = slices.DeleteFunc(slices.Clone(leaves), func(v parquet.Value) bool { return !hasLeaf(c, v.Column()) })
	switch parts := c.Columns(); {
	case leaves[0].DefinitionLevel() < c.MaxDefinitionLevel():
		return Cell{}
	case c.Leaf():
		return Text(spellLeaf(c.Type().String(), leaves[0]))
	case parts[0].Repeated():
		return parquetCollection(parts[0], leaves)
	}
	object := Cell{Form: Object, Members: map[string]Cell{}}
	for _, part := range c.Columns() {
		object.Members[part.Name()] = parquetCell(part, leaves)
	}
	return object
}

func hasLeaf(c *parquet.Column, index int) bool {
	return (c.Leaf() && c.Index() == index) || slices.ContainsFunc(c.Columns(), func(part *parquet.Column) bool { return hasLeaf(part, index) })
}

// parquetCollection takes the repeated group of a list or a map.
func parquetCollection(group *parquet.Column, leaves parquet.Row) Cell {
	var entries []parquet.Row
	counts := map[int]int{}
	for _, v := range leaves {
		if v.DefinitionLevel() < group.MaxDefinitionLevel() {
			continue // the collection is empty
		}
		if v.RepetitionLevel() <= group.MaxRepetitionLevel() {
			counts[v.Column()]++
		}
		at := counts[v.Column()] - 1
		if at == len(entries) {
			entries = append(entries, nil)
		}
		entries[at] = append(entries[at], v)
	}
	parts := group.Columns()
	if len(parts) == 1 {
		elements := Cell{Form: List}
		for _, entry := range entries {
			elements.Elements = append(elements.Elements, parquetCell(parts[0], entry))
		}
		return elements
	}
	object := Cell{Form: Object, Members: map[string]Cell{}}
	for _, entry := range entries {
		object.Members[parquetCell(parts[0], entry).Text] = parquetCell(parts[1], entry)
	}
	return object
}

// spellLeaf takes a type as parquet-go prints it.
func spellLeaf(typ string, v parquet.Value) string {
	name, _, _ := strings.Cut(strings.ToLower(typ), "(")
	switch {
	case name == "uuid":
		id := v.ByteArray()
		return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	case name == "decimal":
		name = strings.ToLower(typ)
	case name == "double":
		name = "float"
	case name == "float":
		name = "float32"
	case strings.Contains(typ, "MILLIS"):
		v = parquet.Int64Value(v.Int64() * 1000)
	}
	return typetable.ShowParquet(name, parquet.Row{v}, v.Column())
}
