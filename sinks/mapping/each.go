package mapping

import (
	"errors"
	"fmt"

	"forebay/internal/typed"
	"forebay/sinks"
)

// These are the charges for a row and for each of its values. They approximate the sizes in
// memory.
const (
	rowBytes   = 128
	valueBytes = 64
)

// item is the current element of the list that "each" has returned.
type item struct {
	// exists is false outside the list, and for a record that deletes.
	exists bool
	index  int
	// raw is the element exactly as it appears in the record. It is nil if the interpreter produced
	// value.
	raw   *typed.Value
	value any
	bound bool
}

// itemOrigin is zero unless the current item is an object of the record.
func (p *Program) itemOrigin() origin {
	if object, isMap := p.item.value.(map[string]any); isMap {
		return p.run.origins[addressOf(object)]
	}
	return origin{}
}

// addItems adds a row for each element of the list.
func (p *Program) addItems(rows *sinks.Rows) error {
	n, at, err := p.items()
	if err != nil {
		return fmt.Errorf("mapping each: %w", p.run.reason(err))
	}
	if n > MaxRows {
		return fmt.Errorf("mapping each: %w", errRows)
	}
	size := 0
	for i := range n {
		p.item = item{exists: true, index: i}
		if at != nil {
			p.item.value = at(i)
		} else {
			p.item.raw = &p.short.Items[i]
		}
		p.short.Item.Set(p.item.raw)
		added, err := p.addItem(rows)
		if err != nil {
			return sinks.InRow(err, i, n)
		}
		size += added
		if rows.Room > 0 && size > rows.Room {
			return sinks.ErrNoRoom
		}
	}
	return nil
}

// items evaluates "each". If at is nil, the elements are in p.short.Items.
func (p *Program) items() (n int, at func(int) any, err error) {
	s := p.short
	// Only the interpreter knows where in the record an item comes from.
	if v := s.Try(s.each); v != nil && v.Class == typed.JSON && p.transforms == nil {
		if s.Items, err = s.Scanner.List(s.Items[:0], v.Bytes); err == nil {
			return len(s.Items), nil, nil
		}
	}
	list, err := p.interpret(p.each)
	if err != nil {
		return 0, nil, err
	}
	if list == nil {
		return 0, nil, errors.New("the result is nil, but must be a list: append ?? [] to the expression to skip such records")
	}
	if n, at, err = elements(list); err != nil {
		return 0, nil, fmt.Errorf("the result is %s, but must be a list", typeName(list))
	}
	return n, at, nil
}

// addItem adds the row of the current item, and returns its size.
func (p *Program) addItem(rows *sinks.Rows) (size int, err error) {
	row := rows.Add(p.run.rec)
	if _, isMap := p.item.value.(map[string]any); p.value != nil || (rows.ColumnsOnly && isMap) {
		row.Value = []byte{}
	} else if row.Value, err = p.itemValue(); err != nil {
		return 0, fmt.Errorf("mapping each: %w", err)
	}
	if err := p.fillRow(row, rows); err != nil {
		return 0, err
	}
	size = sizeOf(row)
	if err := p.run.account.PayBytes(size); err != nil {
		return 0, fmt.Errorf("mapping each: the rows are too large: %w", err)
	}
	return size, nil
}

// itemValue returns text and bytes as they are, and any other item as JSON. It never returns nil,
// which would delete the record's key.
func (p *Program) itemValue() (value []byte, err error) {
	var v typed.Value
	if p.item.raw != nil {
		v = *p.item.raw
	} else if v, err = p.run.cell(p.item.value); err != nil {
		return nil, err
	}
	switch {
	case v.Class == typed.Null:
		return []byte("null"), nil
	case v.Bytes != nil:
		return v.Bytes, nil
	}
	return v.AppendText([]byte{}), nil
}

// sizeOf returns how much a row counts against the record's budget. That includes the bytes that
// rows share, because a sink copies them for each row.
func sizeOf(row *sinks.Row) int {
	size := rowBytes + len(row.Value) + len(row.Record.Key)
	size += len(row.Taken) * valueBytes
	for _, h := range row.Record.Headers {
		size += valueBytes + len(h.Key) + len(h.Value)
	}
	for i := range row.Cells {
		size += valueBytes + len(row.Cells[i].Bytes)
	}
	for i := range row.Fields {
		size += valueBytes + len(row.Fields[i].Bytes)
	}
	return size
}

// bindItem sets the variables item and index.
func (p *Program) bindItem() (err error) {
	it := &p.item
	if p.each == nil || it.bound {
		return nil
	}
	it.bound = true
	p.env["index"] = nil
	p.env["item"] = it.value
	if it.exists {
		p.env["index"] = it.index
	}
	if it.raw != nil && p.run.findings.Variables["item"] {
		p.env["item"], err = p.run.variable(it.raw)
	}
	return err
}
