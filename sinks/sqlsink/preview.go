package sqlsink

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/tablename"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// PreviewBy returns a preview whose lines are JSON objects of the columns. Bytes are written as in
// SQL: x'00ff'. A delete is {"delete":{key}}, and a soft delete also has the columns that it sets.
// If an expression names the table, the line is {"table":name,"row":{columns}} or
// {"table":name,"delete":{key}}.
//
// If try is not nil, it is called with each row, and may refuse the row by returning an error. If
// the mapping uses fields, try is not called, and each row is shown in the table that the sink
// would create from that row alone.
func (s *Sink) PreviewBy(try func(*Row) error) sinks.Preview {
	f := planning.NewFiller(s.layout, s.Table())
	names := s.layout.Pattern.Clone()
	c := new(planning.Chunk)
	line := func(dst []byte, from *sinks.Row) ([]byte, error) {
		if s.layout.DeleteVersion.Skips(from.Record) {
			return dst, nil
		}
		if s.layout.HasFields {
			var err error
			if f, err = planning.PreviewFiller(s.layout, from); err != nil {
				return dst, err
			}
		}
		c.Reset()
		c.Add(f, from, 0)
		row := &c.Rows[0]
		if row.Refused == nil && try != nil && !s.layout.HasFields {
			if err := try(row); err != nil {
				return dst, err
			}
		}
		if row.Refused != nil {
			return dst, row.Refused
		}
		columns, err := appendRow(nil, f.Table(), row)
		if err != nil {
			return dst, err
		}
		var table []byte
		if names != nil {
			name, err := names.Of(from.Record)
			if errors.Is(err, tablename.ErrTombstone) {
				return dst, nil
			}
			if err != nil {
				return dst, err
			}
			if err := s.layout.CheckTableName(string(name)); err != nil {
				return dst, sqlmodel.ErrTable(string(name), err)
			}
			table = append(typed.AppendQuoted([]byte(`"table":`), name), ',')
		}
		switch {
		case row.Delete:
			return fmt.Appendf(dst, "{%s\"delete\":%s}\n", table, columns), nil
		case table != nil:
			return fmt.Appendf(dst, "{%s\"row\":%s}\n", table, columns), nil
		}
		return append(append(dst, columns...), '\n'), nil
	}
	preview := sinks.Preview{Mapper: s.layout.OwnMapper(), Line: line, Rows: s.layout.NewRows(nil)}
	if s.layout.HasFields {
		preview.Caveat = "the destination table was not queried, so each row is shown as a new table would store it. " +
			"The actual table may omit fields, apply defaults, and convert or reject values"
		if s.layout.Target.Mode == Upsert && len(s.layout.Target.Key) == 0 {
			preview.Rows.KeyNames = []string{"(primary key)"}
		}
	}
	return withTruncates(s.layout, preview)
}

func appendRow(dst []byte, t *Table, row *Row) ([]byte, error) {
	dst = append(dst, '{')
	removes := row.Delete && t.FlagColumn() < 0
	for i, v := range row.Values {
		c := &t.Columns[i]
		isNonKeyOfDelete := row.Delete && !c.Key
		isUnusedByDelete := isNonKeyOfDelete && (removes || v.IsNil())
		if isUnusedByDelete || v.Class == typed.Unchanged {
			continue
		}
		if len(dst) > 1 {
			dst = append(dst, ',')
		}
		if c.Rules == (sinks.Rules{}) && (v.Class == typed.Local || v.Class == typed.Date) {
			// These values are shown as timestamps, as in version 0.3. An infinite value is
			// unchanged.
			if moment := v; typed.Convert(&Type{Class: Time, Places: 6}, &c.Rules, &moment) == nil {
				v = moment
			}
		}
		var err error
		if dst, err = appendValue(append(typed.AppendQuoted(dst, []byte(c.Name)), ':'), &v); err != nil {
			return nil, fmt.Errorf("column %q does not contain a valid number: %s", c.Name, record.Private(err.Error()))
		}
	}
	return append(dst, '}'), nil
}

func appendValue(dst []byte, v *Value) ([]byte, error) {
	switch v.Class {
	case Null:
		return append(dst, "null"...), nil
	case Bool:
		return strconv.AppendBool(dst, v.Int == 1), nil
	case Int:
		return strconv.AppendInt(dst, v.Int, 10), nil
	case Float:
		if math.IsNaN(v.Float) || math.IsInf(v.Float, 0) {
			break
		}
		number, err := json.Marshal(v.Float)
		return append(dst, number...), err
	case Bytes:
		return fmt.Appendf(dst, `"x'%x'"`, v.Bytes), nil
	case JSON:
		out := bytes.NewBuffer(dst)
		err := json.Compact(out, v.Bytes)
		return out.Bytes(), err
	}
	return typed.AppendQuoted(dst, v.AppendText(nil)), nil
}
