package connect

import (
	"cmp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/internal/typed"
	"forebay/sinks"
)

// target says how a connector stores values.
type target struct {
	// parsesJSON is true if text for a JSON column is a document, and dropsOffsets if the offset of
	// text for a column without a time zone is ignored.
	parsesJSON, dropsOffsets bool
	// writesJSON is true if the destination has JSON, and keepsUnions if it has Avro's unions.
	writesJSON, keepsUnions bool
	// timestampType is the mapping's type for a timestamp.
	timestampType string
	// hasNoColumns is true for a sink that writes the value as one line. It only accepts the columns in meta.
	hasNoColumns bool
	// meta has the columns that only fill placeholders and keys.
	meta []sinks.Column
	// declared lists fields that need an entry among the columns.
	declared []string
	// millis is the declared field whose number is read as a time, but stored as a number.
	millis   string
	timeZone string
	// nilWhen is the condition for a record that the sink receives as a tombstone, or "".
	nilWhen string
}

// mapping returns the keys that turn a record into the pipeline's row.
func (p *pipeline) mapping(to target) (keys entries) {
	p.noteDifferences()
	for _, f := range p.row.fields {
		p.refuseNamesakes(f)
	}
	columns, conversions := p.columns(to)
	columns = slices.Concat(to.meta, columns)
	m := sinks.Mapping{When: p.when(), Columns: columns}
	p.decode(&m, to)
	if to.nilWhen != "" {
		m.Value = to.nilWhen + " ? nil : " + cmp.Or(m.Value, "value")
	}
	keys.text("fields", m.Fields)
	keys.text("unwrap", m.Unwrap)
	if p.value.usesRegistry() {
		keys.text("registry", p.value.registryName())
	} else if slices.ContainsFunc(columns, func(c sinks.Column) bool { return strings.Contains(c.Value, "decode(key)") }) {
		keys.text("registry", p.key.registryName())
	}
	keys.add(p.conventions(&m, to)...)
	keys.text("when", m.When)
	keys.text("value", m.Value)
	keys.text("each", m.Each)
	keys.add(p.transformKeys()...)
	if m.Fields+m.Unwrap == "" && len(columns) > 0 {
		keys.text("nils", "pass")
	}
	keys.text("timeZone", to.timeZone)
	if len(columns) > 0 {
		keys.add(columnList("columns", columns))
	}
	if len(conversions) > 0 {
		keys.add(columnList("convert", conversions))
	}
	return keys
}

// decode chooses how the mapping finds the row.
func (p *pipeline) decode(m *sinks.Mapping, to target) {
	switch root := access(p.value.decoded(), p.rootPath()); {
	case !p.value.hasFields():
		return
	case p.writesDocuments():
		if !to.hasNoColumns {
			m.Fields = sinks.FieldsJSON
		}
		if root != "json(value)" || to.hasNoColumns {
			m.Value = "value == nil || " + root + " == nil ? nil : toJSON(" + root + ")"
		}
		if m.Value != "" && p.skipsDeletes {
			m.Value = "toJSON(" + root + ")"
		}
		return
	case p.isUnwrapped:
		m.Unwrap = "debezium"
	case p.value.format == schemaJSON:
		m.Unwrap = "connect"
	default:
		m.Fields = sinks.FieldsRegistry
	}
	if m.Unwrap == "connect" && p.sample.isEnvelope {
		p.refuse("value.converter", "the records are Debezium's change events, which Forebay stores only unwrapped: add ExtractNewRecordState, or configure this sink yourself")
	}
	if len(p.extracted) > 0 {
		m.Each = "[" + access("row", p.extracted) + "]"
	}
}

// stored returns a field's value in the form in which the connector stores it.
func (p *pipeline) stored(f *field) (_ value, needsColumn bool) {
	v := f.value
	switch {
	case p.types == timesAsMillis && v.kind == dateKind:
		v = v.millis()
	case p.types == timesAsMillis && v.typeInSchema != "":
		v = v.compute(`(TYPE == "date" ? X * 86400000 : X)`, unknownKind)
	case p.types.storesNumbers():
		v = v.plain()
	}
	return v, f.isMoved() || (f.isComputed && f.mask == nil)
}

// columns returns the entries of mapping.columns and mapping.convert.
func (p *pipeline) columns(to target) (columns, conversions []sinks.Column) {
	for _, f := range p.row.fields {
		v, needsColumn := p.stored(f)
		canConvert := f.isConverted && !f.isMoved() && (!to.hasNoColumns || !p.writesDocuments())
		switch {
		case canConvert:
			conversions = append(conversions, p.conversion(f, v, to))
			needsColumn = false
		case needsColumn && to.hasNoColumns:
			p.refuse("transforms", "the field %q needs a computed column, but lines of JSON have no columns", f.name)
		case needsColumn && !f.isComputed && p.hidesPlainForm(f.shape):
			columns = append(columns, sinks.Column{Name: f.name, Value: access("row", slices.Concat(p.extracted, f.path))})
		case needsColumn:
			columns = append(columns, v.column(f.name, to))
		}
		if !needsColumn && slices.Contains(to.declared, f.name) {
			declared := sinks.Column{Name: f.name}
			if f.name == to.millis {
				declared.Unit = "ms"
			}
			columns = append(columns, declared)
		}
	}
	return columns, conversions
}

func (p *pipeline) conversion(f *field, v value, to target) sinks.Column {
	c := v.column(f.name, to)
	if c.Type == "datetime" { // a local time is ambiguous when the clocks go back
		c.Type = "timestamp"
	}
	if !p.hidesPlainForm(f.shape) {
		c.Value = strings.ReplaceAll(c.Value, v.origin, "field")
	}
	return c
}

var columnTypes = map[kind]string{textKind: "string", integerKind: "int", floatKind: "float", boolKind: "bool", dateKind: "date", clockKind: "time"}

func (v value) column(name string, to target) sinks.Column {
	c := sinks.Column{Name: name, Value: v.String(), Type: columnTypes[v.kind]}
	switch {
	case v.kind == timestampKind:
		c.Type = to.timestampType
	case v.kind == integerKind && v.isNarrow:
		c.Type = "int32"
	}
	if v.isMillis {
		c.Unit = "ms"
	}
	return c
}

func columnList(key string, columns []sinks.Column) tomldoc.Entry {
	lines := "[\n"
	for _, c := range columns {
		var keys entries
		keys.text("name", c.Name)
		keys.text("value", c.Value)
		keys.text("type", c.Type)
		keys.text("unit", string(c.Unit))
		lines += "  " + tomldoc.Inline("", keys...).Value + ",\n"
	}
	return tomldoc.Literal(key, lines+"]")
}

// pathsOf returns a field's possible paths as the mapping's transforms expect them, the likely one first.
func (p *pipeline) pathsOf(f *field) (paths []string) {
	for _, path := range slices.Concat([][]string{f.path}, f.otherPaths) {
		if !p.writesDocuments() {
			path = slices.Concat(p.extracted, path)
		}
		paths = append(paths, strings.Join(path, "."))
	}
	return paths
}

func (p *pipeline) pathOf(f *field) string { return p.pathsOf(f)[0] }

// transformKeys returns include, exclude, mask, rename and flatten. A column replaces the field of its name.
func (p *pipeline) transformKeys() (keys entries) {
	r := p.row
	var included, excluded []string
	var masks, renames entries
	for _, f := range r.included {
		included = append(included, p.pathsOf(f)...)
	}
	for _, f := range r.removed {
		excluded = append(excluded, p.pathsOf(f)...)
	}
	for _, f := range slices.Concat(r.renamedGroups, r.fields) {
		_, needsColumn := p.stored(f)
		switch {
		case f.path == nil:
		case f.isMoved():
			excluded = append(excluded, p.pathOf(f))
		case len(f.path) == 1 && f.name != f.path[0]:
			renames.text(tomldoc.Key(p.pathOf(f)), f.name)
		}
		if f.mask != nil && !needsColumn {
			for _, path := range p.pathsOf(f) {
				masks.add(tomldoc.Text(tomldoc.Key(path), *f.mask))
			}
		}
	}
	if r.included != nil && len(included) == 0 {
		p.refuse("transforms", "none of the record's own fields is left")
	}
	keys.list("include", included)
	keys.list("exclude", excluded)
	keys.table("mask", masks)
	keys.table("rename", renames)
	keys.text("flatten", r.delimiter)
	return keys
}

// refuseNamesakes finds a field that the mapping would hide or replace with another one, because it ignores case and underscores.
func (p *pipeline) refuseNamesakes(f *field) {
	if f.path == nil {
		return
	}
	for _, other := range slices.Concat(p.row.removed, p.row.fields) {
		_, needsColumn := p.stored(other)
		isKept := slices.Contains(p.row.fields, other)
		isHidden := other.path != nil && (!isKept || other.mask != nil) && typed.Fold(p.pathOf(other)) == typed.Fold(p.pathOf(f))
		isReplaced := isKept && needsColumn && other.path == nil && typed.Fold(other.name) == typed.Fold(f.name)
		if other != f && ((isHidden && f.mask == nil) || isReplaced) {
			p.refuse("transforms", "a mapping cannot treat %q and %q differently, because the names differ only in case and underscores", other.name, f.name)
		}
	}
}
