package mapping

import (
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
)

var _ sinks.RowsMapper = (*Program)(nil)

// Map implements [sinks.Mapper].
func (p *Program) Map(rec *record.Record, row *sinks.Row) (bool, error) {
	return p.MapOrDelete(rec, row, nil)
}

// MapOrDelete is Map for a sink in which a nil value deletes a key. key marks the columns of that
// key. If the record's value or the mapping's is nil, the row's value is nil, and only those
// columns are evaluated. The others are nil, because they would fail without a value.
// A nil key turns this off.
func (p *Program) MapOrDelete(rec *record.Record, row *sinks.Row, key []bool) (bool, error) {
	rows := &p.single
	rows.DeleteOnNil, rows.Key, rows.List = key != nil, key, rows.List[:0]
	*row = sinks.Row{Record: rec, Value: rec.Value, Columns: row.Columns[:0], Cells: row.Cells[:0]}
	if err := p.MapRows(rec, rows); err != nil || len(rows.List) == 0 {
		return false, err
	}
	row.Value = rows.List[0].Value
	for i := range rows.List[0].Cells {
		row.Columns = append(row.Columns, rows.List[0].Cells[i].Plain())
	}
	return true, nil
}

// MapRows implements [sinks.RowsMapper].
func (p *Program) MapRows(rec *record.Record, rows *sinks.Rows) error {
	if p.config.Schema != nil && p.fields == nil {
		return lacking(errors.New("the mapping has not got the columns of its schema"))
	}
	p.run.reset(rec)
	err := p.evaluate(rec, rows)
	if p.run.missing != nil {
		return p.run.missing
	}
	return err
}

func (p *Program) evaluate(rec *record.Record, rows *sinks.Rows) error {
	p.fill(rec)
	if p.when != nil {
		keep, err := p.vm.Run(p.when, p.env)
		if err != nil {
			return fmt.Errorf("mapping when: %w", p.run.reason(err))
		}
		if keep != true {
			return nil
		}
	}
	row := rows.Add(rec)
	if p.value != nil && (!rows.DeleteOnNil || rec.Value != nil) {
		v, err := p.vm.Run(p.value, p.env)
		if err == nil {
			row.Value, err = bytesOf(v)
		}
		if err != nil {
			return fmt.Errorf("mapping value: %w", p.run.reason(err))
		}
	}
	row.Delete = rows.DeleteOnNil && row.Value == nil
	for range p.cells {
		row.Cells = append(row.Cells, typed.Value{Class: typed.Absent})
	}
	if p.HasFields() {
		if err := p.takeFields(row); err != nil {
			return fmt.Errorf("mapping fields: %w", err)
		}
	}
	for i, cell := range p.cells {
		if row.Delete && !rows.Key[i] || cell == nil && i >= len(p.fields) {
			continue
		}
		v, err := p.column(i)
		if err == nil {
			v, err = scalar(v)
		}
		if err != nil {
			return fmt.Errorf("mapping column %q: %w", p.names[i], p.run.reason(err))
		}
		row.Cells[i], _ = typed.Of(v)
	}
	return nil
}

// fill sets the names that the expressions use, and no others.
func (p *Program) fill(rec *record.Record) {
	for name := range p.uses {
		switch name {
		case "topic":
			p.env[name] = rec.SourceTopic()
		case "receiver":
			p.env[name] = rec.Receiver()
		case "partition":
			p.env[name] = int(rec.Partition)
		case "offset":
			p.env[name] = int(rec.Offset)
		case "timestamp":
			p.env[name] = int(rec.Timestamp)
		case "key":
			p.env[name] = text(rec.Key)
		case "value":
			p.env[name] = text(rec.Value)
		case "headers":
			p.env[name] = headers(rec)
		}
	}
}
