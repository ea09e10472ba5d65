package envelope

import (
	"bytes"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks"
)

// The fields in which ExtractNewRecordState keeps the operation, if it is told to.
const (
	deletedField = "__deleted"
	opField      = "__op"
)

// readFlattened reads a row that Debezium has taken out of its change event. The schema may be nil.
func (r *Reader) readFlattened(e *Event, schema *Schema) error {
	if err := r.fields(schema, r.outer); err != nil {
		return err
	}
	e.Op = sinks.OpUpdate // nothing else tells a new row from a changed one
	if op := Find(r.outer, opField); op != nil && !op.IsNil() {
		var err error
		if e.Op, err = parseOp(op.Bytes); err != nil {
			return err
		}
	}
	if deleted := Find(r.outer, deletedField); deleted != nil && isTrue(&deleted.Value) {
		e.Op = sinks.OpDelete
	}
	e.Row = slices.DeleteFunc(r.outer, func(f typed.Field) bool { return string(f.Name) == deletedField || string(f.Name) == opField })
	for i := range e.Row {
		// Those of add.fields are plain numbers and texts.
		if bytes.HasPrefix(e.Row[i].Name, []byte("__")) {
			e.Row[i].Connect = false
		}
	}
	return nil
}

func isTrue(v *typed.Value) bool {
	return (v.Class == typed.Bool && v.Int == 1) || string(v.Bytes) == "true"
}
