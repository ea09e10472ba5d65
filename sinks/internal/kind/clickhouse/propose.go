package clickhouse

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/tabular"
)

// The columns that a proposed ReplacingMergeTree has for the sink.
const (
	versionColumn = "_version"
	deletedColumn = "_is_deleted"
)

// TableOf implements a part of sqlsink.Proposer.
func (k *sink) TableOf() func(*sinks.Record) (string, error) {
	return func(*sinks.Record) (string, error) { return k.server.settings.Table, nil }
}

// ColumnOf implements a part of sqlsink.Proposer.
func (*sink) ColumnOf(field string) (string, error) {
	if isReserved(field) || field == versionColumn || field == deletedColumn {
		return field + "_", nil
	}
	return field, byname.CheckName(field)
}

// ProposeTable implements a part of sqlsink.Proposer. The table has the mapping's columns. It is a
// ReplacingMergeTree for change events that have a key.
func (k *sink) ProposeTable(name string, rows iter.Seq[*sinks.Row]) (string, error) {
	mapping := mapped.Describe(k.mapper)
	binder := tabular.NewBinder(tabular.Table{Sink: tabular.ClickHouse, Cells: cellsOf(mapping), IgnoresFields: true})
	survey := tabular.NewSurvey(binder, tabular.SurveyConfig[*widerType]{})
	for row := range rows {
		if err := binder.Place(nil, row); err != nil {
			return "", err
		}
		survey.NoteCells()
	}
	var lines, key []string
	for i := range mapping.Columns {
		cell := survey.Cell(i)
		c := columnOfCell(mapping.Columns[i], cell.Values)
		if c.values.Connect {
			return "", fmt.Errorf("column %q needs an explicit type, because %s", c.name, byname.WhyUntyped)
		}
		isKey := cell.Key && mapping.Changes
		if isKey {
			key = append(key, quote(c.name, "`"))
		}
		isFilledBySink := sinks.OriginKind(c.name) != "" || c.name == versionColumn || c.name == deletedColumn
		c.notNull = isKey || isFilledBySink
		lines = append(lines, c.String())
	}
	addOwn := func(name, sql string) {
		if !slices.Contains(k.mapper.Columns(), name) {
			lines = append(lines, quote(name, "`")+" "+sql)
		}
	}
	addOwn(sinks.TopicColumn, "LowCardinality(String)")
	addOwn(sinks.PartitionColumn, "Int32")
	addOwn(sinks.OffsetColumn, "Int64")

	engine, order := "MergeTree", "(_topic, _partition, _offset)  -- list first the columns that your queries filter on"
	if mapping.Changes {
		order = "(_topic, _partition, _offset)  -- the events have no key, so this table keeps every change"
	}
	if key != nil {
		addOwn(versionColumn, "UInt64")
		addOwn(deletedColumn, "UInt8")
		engine = "ReplacingMergeTree(" + versionColumn + ", " + deletedColumn + ")"
		order = "(" + strings.Join(key, ", ") + ")"
	}
	return fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (\n  %s\n)\nENGINE = %s\nORDER BY %s\nSETTINGS non_replicated_deduplication_window = 1000",
		parseTableName(name), strings.Join(lines, ",\n  "), engine, order), nil
}
