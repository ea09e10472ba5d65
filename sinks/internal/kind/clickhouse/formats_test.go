package clickhouse

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/internal/crosstest"
)

func (d *database) acrossFormats(t *testing.T) {
	sink := crosstest.Sink{Upserts: true, MergesLater: true, NoNullLists: true, CopiesAsBase64: true}
	sink.New = func(t *testing.T, table crosstest.Table) crosstest.Destination {
		columns, engine, final := "_topic String, _partition Int32, _offset Int64", heeding, ""
		if key := quote(table.KeyColumn, "`"); table.Upsert {
			columns += ", _version UInt64, _is_deleted UInt8, " + key + " String"
			engine, final = "ReplacingMergeTree(_version, _is_deleted) ORDER BY "+key, "FINAL"
		}
		s := d.create(t, columns, engine)
		s.AddColumns, s.Nulls = true, defaultNulls
		return crosstest.Destination{NewSink: s.New, Read: func() crosstest.Content {
			return crosstest.Content{Rows: d.cells(t, s.Table, final), Raw: [][]byte{fmt.Append(nil, d.cells(t, s.Table, ""))}}
		}}
	}
	crosstest.Run(t, crosstest.Seeds{First: 8000, Count: 8}, sink)
}

// cells reads a table. It asks for hex, because a String may have any bytes.
func (d *database) cells(t *testing.T, table, modifier string) (rows []crosstest.Row) {
	var names, selected []string
	for line := range strings.Lines(d.sql(t, "DESCRIBE %s FORMAT JSONEachRow", table)) {
		var column struct{ Name, Type string }
		bulktest.Check(t, json.Unmarshal([]byte(line), &column))
		inHex := "hex(toString(%s))"
		if strings.HasPrefix(column.Type, "Array(") {
			inHex = "arrayMap(x -> hex(toString(x)), %s)"
		}
		names, selected = append(names, column.Name), append(selected, fmt.Sprintf(inHex, quote(column.Name, "`")))
	}
	for line := range strings.Lines(d.sql(t, "SELECT %s FROM %s %s FORMAT JSONCompactEachRow", strings.Join(selected, ", "), table, modifier)) {
		var cells []crosstest.Cell
		bulktest.Check(t, json.Unmarshal([]byte(line), &cells))
		row := crosstest.Row{}
		for i, name := range names {
			row[name] = fromHex(t, cells[i])
		}
		rows = append(rows, row)
	}
	return rows
}

func fromHex(t *testing.T, inHex crosstest.Cell) crosstest.Cell {
	text, err := hex.DecodeString(inHex.Text)
	bulktest.Check(t, err)
	cell := crosstest.Cell{Form: inHex.Form, Text: string(text)}
	for _, element := range inHex.Elements {
		cell.Elements = append(cell.Elements, fromHex(t, element))
	}
	return cell
}
