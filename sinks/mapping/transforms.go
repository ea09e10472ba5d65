package mapping

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/expr-lang/expr/ast"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/transform"
	"forebay/sinks/mapping/internal/syntax"
)

// keepFlatBytes bounds the buffer of flat values that is kept for the next record.
const keepFlatBytes = 1 << 20

// HashKeyCheck returns a short text with which nodes can compare their values of hashKey without
// revealing them. It returns "" for a mapping that has no hashKey.
func HashKeyCheck(c *Config) string {
	if c.HashKey == "" {
		return ""
	}
	return transform.KeyCheck(c.HashKey)
}

// declareTransforms compiles the settings that hide, rename or flatten fields.
func (c *compiler) declareTransforms() {
	p := c.program
	config := &p.config
	p.transforms = transform.Compile(config, c.report)
	if p.transforms != nil {
		if config.Schema != nil {
			c.report("schema", `cannot be combined with include, exclude, mask, hash, rename or flatten: replace it with fields = "registry"`)
		}
		p.run.transformer = p.transforms.New()
	}
	p.run.unwrap = config.Unwrap
	hasTypedFields := config.HasFields() && (config.Decodes() || config.HasEvents())
	p.run.tracksOrigins = p.transforms != nil || hasTypedFields
}

// transformFields applies the transforms to the fields of the current row.
func (p *Program) transformFields(fields []typed.Field, rows *sinks.Rows) (_ []typed.Field, err error) {
	t := p.run.transformer
	t.KeepsKey = rows.Keyed || rows.DeleteOnNil
	if p.event.hasPlainKey {
		t.Column(&fields[0])
	} else if fields, err = t.Fields(p.rowPlace(), fields); err != nil {
		return nil, err
	}
	if err = p.convertFields(fields); err != nil {
		return nil, err
	}
	if t.KeepsKey {
		err = p.checkKey(fields, rows)
	}
	return fields, err
}

// checkKey refuses a row whose key no longer identifies it after the transforms.
func (p *Program) checkKey(fields []typed.Field, rows *sinks.Rows) error {
	deletesByDecodedKey := p.config.DecodesFields() && rows.DeleteOnNil
	hasPlainKey := deletesByDecodedKey && len(p.unwrapper.Key) == 0 && p.run.rec.Key != nil
	if !slices.ContainsFunc(fields, func(f typed.Field) bool { return f.Masked || (f.Hashed && hasPlainKey) }) {
		return nil
	}
	columns := p.openKeyColumns(rows)
	fillsWholeKey := hasPlainKey && len(columns) == 1
	for _, column := range columns {
		f := fieldFor(fields, column)
		if f == nil {
			continue
		}
		if f.Masked {
			return transform.MaskedKey(column)
		}
		if f.Hashed && fillsWholeKey && !p.hashesPlainKey(column) {
			return fmt.Errorf("key column %q is hashed under another name of its field, so a tombstone, which has no field names, would not match its row: "+
				"list the field in mapping.hash under the name that fills this column", column)
		}
	}
	return nil
}

// hashesPlainKey reports whether a key that is a single value is hashed for a column.
func (p *Program) hashesPlainKey(column string) bool {
	key := typed.Field{Name: []byte(column)}
	p.run.transformer.Column(&key)
	return key.Hashed
}

// fieldFor returns the field that fills a column, or nil. A field's own name takes precedence.
func fieldFor(fields []typed.Field, column string) *typed.Field {
	folded := typed.Fold(column)
	matches := func(name string) bool { return typed.Fold(name) == folded }
	for _, fills := range []func(f typed.Field) bool{
		func(f typed.Field) bool { return string(f.Name) == column },
		func(f typed.Field) bool { return matches(string(f.Name)) },
		func(f typed.Field) bool { return slices.ContainsFunc(f.Schema.OtherNames(), matches) },
	} {
		if at := slices.IndexFunc(fields, fills); at >= 0 {
			return &fields[at]
		}
	}
	return nil
}

// rowPlace returns the place in the record of the object from which the current row is built. An
// object that an expression has built counts as a record of its own.
func (p *Program) rowPlace() *transform.Place {
	if place := p.itemOrigin().place; place != nil && p.value == nil {
		return place
	}
	return p.run.transformer.Root()
}

// transformValue applies the transforms to the value of a row, for a sink that writes it whole.
func (p *Program) transformValue(row *sinks.Row, rows *sinks.Rows) (err error) {
	isOwnValue := p.value == nil || bytes.Equal(row.Value, row.Record.Value)
	fieldsAreOfValue := isOwnValue || !p.event.unwrapped || p.item.exists
	switch {
	case row.Value == nil:
		return nil
	case rows.ColumnsOnly:
		row.Value = []byte{}
		return nil
	case p.HasFields() && fieldsAreOfValue:
		return p.storeFlat(row)
	}
	if row.Value, err = p.run.transformer.Document(p.rowPlace(), row.Value); err == nil {
		return nil
	}
	if !p.HasFields() && p.value == nil && isFramed(row.Record.Value) {
		return fmt.Errorf(`the value starts with a schema ID: set fields = "registry" to decode it; %w`, err)
	}
	return fmt.Errorf("cannot hide or rename fields of the value: %w", err)
}

// storeFlat replaces the value of a row with one JSON object of its fields.
func (p *Program) storeFlat(row *sinks.Row) error {
	start := len(p.flat)
	p.flat = append(p.flat, '{')
	for i := range p.stored {
		f := &p.stored[i]
		if f.Class == typed.Unchanged {
			return errUnchanged(string(f.Name))
		}
		if row.Op == "" || string(f.Name) != sinks.OpColumn {
			p.flat = envelope.AppendFields(p.flat, p.stored[i:i+1])
		}
	}
	if row.Op != "" {
		p.flat = typed.AppendQuoted(envelope.AppendName(p.flat, []byte(sinks.OpColumn)), []byte(row.Op))
	}
	p.flat = append(p.flat, '}')
	row.Value = slices.Clip(p.flat[start:])
	for i, c := range row.Value {
		if c == '\n' || c == '\r' { // between the tokens of a nested value
			row.Value[i] = ' '
		}
	}
	return nil
}

// rawValueWarnings returns a warning for each expression that uses the undecoded value, if the
// mapping hides fields.
func rawValueWarnings(c *Config) (warnings []string) {
	if !c.Hides() {
		return nil
	}
	const advice = "%s uses the undecoded value, which still contains the hidden fields: decode the value first, as in toJSON(json(value)) or toJSON(row)"
	for _, column := range slices.Concat(c.Columns, c.Convert) {
		if syntax.UsesRawValue(syntax.Parse(column.Value)) {
			warnings = append(warnings, fmt.Sprintf(advice, fmt.Sprintf("column %q", column.Name)))
		}
	}
	if slices.ContainsFunc(syntax.Branches(syntax.Parse(c.Value)), func(n ast.Node) bool { return syntax.NameOf(n) != "value" && syntax.UsesRawValue(n) }) {
		warnings = append(warnings, fmt.Sprintf(advice, "mapping.value"))
	}
	return warnings
}
