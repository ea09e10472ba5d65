package mapping

import (
	"errors"
	"fmt"
	"slices"

	"github.com/expr-lang/expr/vm"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/provenance"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/schemaset"
)

var _ sinks.RowsMapper = (*Program)(nil)

// Map implements [sinks.Mapper]. It produces one row of plain Go values. A mapping with "each"
// requires MapRows, so Map returns a [sinks.Missing] for it instead of losing rows.
func (p *Program) Map(rec *record.Record, row *sinks.Row) (bool, error) {
	return p.MapOrDelete(rec, row, nil)
}

// MapOrDelete is Map for a sink in which a nil value deletes a key. key marks the columns of that
// key. If the record's value or the mapping's is nil, the row's value is nil, and only those
// columns are evaluated. The others are nil, because they would fail without a value.
// A nil key turns this off.
func (p *Program) MapOrDelete(rec *record.Record, row *sinks.Row, key []bool) (bool, error) {
	if p.each != nil {
		return false, schemaset.Unresolvable(errors.New("the sink supports only one row per record: remove mapping.each"))
	}
	if p.wouldKeep(rec) {
		return p.disposableClone().MapOrDelete(rec, row, key)
	}
	rows := &p.single
	rows.DeleteOnNil = key != nil
	rows.Key = key
	rows.List = rows.List[:0]
	*row = sinks.Row{Record: rec, Value: rec.Value, Columns: row.Columns[:0], Cells: row.Cells[:0]}
	if err := p.MapRows(rec, rows); err != nil || len(rows.List) == 0 {
		return false, err
	}
	row.Value = rows.List[0].Value
	for i := range rows.List[0].Cells {
		cell := &rows.List[0].Cells[i]
		v := cell.Plain()
		isSchemaDecimal := cell.Class == typed.Decimal && p.fields != nil
		if p.cells[i] != nil || cell.Class == typed.Float || isSchemaDecimal {
			var err error
			if v, err = released(cell, v); err != nil {
				return false, fmt.Errorf("mapping column %q: %w", p.names[i], err)
			}
		}
		row.Columns = append(row.Columns, v)
	}
	return true, nil
}

// MapRows implements [sinks.RowsMapper].
func (p *Program) MapRows(rec *record.Record, rows *sinks.Rows) error {
	if p.config.Schema != nil && p.fields == nil {
		return schemaset.Unresolvable(errors.New("the mapping's columns have not been fetched from the schema registry yet"))
	}
	p.sourceHolder = sourceHolder{}
	if p.wouldKeep(rec) {
		return p.disposableClone().MapRows(rec, rows)
	}
	if p.short == nil {
		p.short = newShortcuts(p)
		p.filler = newFiller(p)
		p.unwrapper = newUnwrapper(p)
		p.typedReads = findTypedReads(p)
	}
	p.flat = p.flat[:0]
	if cap(p.flat) > keepFlatBytes {
		p.flat = nil
	}
	p.run.reset(rec)
	p.run.describer.copiesUnions = provenance.Of(p) != nil && p.config.DecodesFields() && p.transforms == nil && p.each == nil
	p.short.Reset(rec)
	p.deletesOnNil = rows.DeleteOnNil
	p.event = event{}
	p.item = item{}
	p.bound = false
	err := p.evaluate(rec, rows)
	if p.run.missing != nil {
		return p.run.missing
	}
	return err
}

// event is what an envelope or a schema says about the current record. It is set before "when"
// runs.
type event struct {
	// unwrapped is true if fields replaces the fields of the record's value.
	unwrapped bool
	fields    []typed.Field
	op        sinks.Op
	deletes   bool
	// hasPlainKey is true if the record's key is a single value, which has become the row's only
	// field under the name of its column.
	hasPlainKey bool
	// typeName is the full name of the value's schema, or "".
	typeName string
}

func (p *Program) evaluate(rec *record.Record, rows *sinks.Rows) error {
	if p.unwrapper != nil {
		return p.unwrapper.evaluate(rec, rows)
	}
	if keep, err := p.keeps(); !keep {
		return err
	}
	deletes := rows.DeleteOnNil && rec.Value == nil
	if p.each != nil && !deletes {
		return p.addItems(rows)
	}
	row := rows.Add(rec)
	row.Delete = deletes
	return p.fillRow(row, rows)
}

// keeps evaluates "when".
func (p *Program) keeps() (bool, error) {
	if p.when == nil {
		return true, nil
	}
	if v := p.short.Try(p.short.when); v != nil && v.Class == typed.Bool {
		return v.Int == 1, nil
	}
	keep, err := p.interpret(p.when)
	if err != nil {
		return false, fmt.Errorf("mapping when: %w", p.run.reason(err))
	}
	return keep == true, nil
}

// fillRow evaluates "value", then the fields, then the columns.
func (p *Program) fillRow(row *sinks.Row, rows *sinks.Rows) error {
	row.Op = p.event.op
	if p.value != nil && !row.Delete {
		v, err := p.interpret(p.value)
		if err == nil {
			row.Value, err = bytesOf(v)
		}
		if err != nil {
			return fmt.Errorf("mapping value: %w", p.run.reason(err))
		}
		row.Delete = rows.DeleteOnNil && row.Value == nil
	}
	row.Cells = slices.Grow(row.Cells, len(p.cells))[:len(p.cells)]
	if p.filler != nil {
		if err := p.filler.take(row, rows); err != nil {
			return fmt.Errorf("mapping fields: %w", err)
		}
	}
	if p.transforms != nil {
		if err := p.transformValue(row, rows); err != nil {
			return fmt.Errorf("mapping: %w", err)
		}
	}
	for _, i := range p.short.computed {
		if row.Delete && (i >= len(rows.Key) || !rows.Key[i]) {
			row.Cells[i] = typed.Value{Class: typed.Absent}
		} else if short := p.short.cells[i]; short == nil || !short(&row.Cells[i]) {
			if err := p.interpretColumn(i, &row.Cells[i]); err != nil {
				return fmt.Errorf("mapping column %q: %w", p.names[i], p.run.reason(err))
			}
		}
	}
	if p.typedReads != nil {
		p.typeReads(row)
	}
	if p.config.Fractions != "" {
		for _, i := range p.short.computed {
			keepFraction(nil, &row.Cells[i])
		}
	}
	if p.unpinned != nil {
		return p.unpinned.take(row, rows)
	}
	return nil
}

func (p *Program) interpretColumn(i int, cell *typed.Value) error {
	if p.cells[i] == nil {
		return p.schemaCell(i, cell)
	}
	p.run.ambiguous = false
	v, err := p.interpret(p.cells[i])
	if err == nil {
		p.noticeAmbiguousNumber(i, v)
		*cell, err = p.run.cell(v)
	}
	if err == nil && cell.Class == typed.Int && p.run.inYearZero(cell.Int) {
		return errors.New(notation.YearAdvice)
	}
	return err
}

func (p *Program) interpret(program *vm.Program) (any, error) {
	if err := p.bind(program); err != nil {
		return nil, err
	}
	return p.vm.Run(program, p.env)
}

// bind sets the variables for an expression. Because that allocates, it is deferred until the
// interpreter is needed.
func (p *Program) bind(program *vm.Program) error {
	if !p.bound {
		p.bound = true
		p.bindRecord(p.run.rec)
	}
	if p.event.unwrapped {
		if err := p.unwrapper.bind(program); err != nil {
			return err
		}
	}
	return p.bindItem()
}

// bindRecord sets only those variables of the record that the expressions use.
func (p *Program) bindRecord(rec *record.Record) {
	for name := range p.run.findings.Variables {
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
