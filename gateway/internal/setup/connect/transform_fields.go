package connect

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// findAll returns those of the listed fields that a record can have.
func (p *pipeline) findAll(s settings, key string) (fields []*field) {
	p.isTouched = true
	for _, name := range s.list(key) {
		if f := p.row.findAtAnyDepth(s, key, name); f != nil {
			fields = append(fields, f)
		}
	}
	return fields
}

func (p *pipeline) replaceField(s settings) {
	for _, key := range []string{"exclude", "blacklist"} {
		for _, f := range p.findAll(s, key) {
			p.row.remove(f)
		}
	}
	for _, key := range []string{"include", "whitelist"} {
		if kept := p.findAll(s, key); len(s.list(key)) > 0 {
			p.row.keepOnly(kept)
		}
	}
	names := map[*field]string{}
	for _, pair := range s.pairs("renames") {
		if f := p.row.find(s, "renames", pair[0]); f != nil {
			names[f] = pair[1]
		}
	}
	p.row.rename(s, "renames", names)
}

// emptyValues has what MaskField writes without a replacement.
var emptyValues = map[kind]string{
	integerKind: "0", floatKind: "0", decimalKind: "0", boolKind: "false",
	timestampKind: `"1970-01-01T00:00:00Z"`, dateKind: `"1970-01-01"`, clockKind: `"00:00:00"`,
}

func (p *pipeline) maskField(s settings) {
	replacement := s.text("replacement")
	for _, f := range p.findAll(s, "fields") {
		was := f.value
		masked := cmp.Or(replacement, emptyValues[was.kind])
		_, notNumber := strconv.ParseFloat(masked, 64)
		switch {
		case was.kind == textKind || was.kind == unknownKind:
			if was.kind == unknownKind && !f.isComputed {
				p.requireText(f)
			}
			f.value = was.compute("LITERAL", textKind, replacement)
			if !f.isComputed || f.mask != nil {
				f.mask = &replacement
			}
		case masked == "", replacement != "" && (!was.kind.isNumber() || notNumber != nil):
			s.refuse("fields", "the import cannot mask %q with this value, because of the field's type: exclude the field instead", f.name)
		default:
			f.value = was.compute("("+masked+")", was.kind)
			f.value.isNarrow = was.isNarrow
		}
		f.isComputed, f.isConverted = true, false
	}
}

// requireText refuses a record in which a field without a sample is not text, because the mask of any
// other field keeps that field's type.
func (p *pipeline) requireText(f *field) {
	v := f.value
	isText := v.typeInSchema + ` in ["string", nil]`
	if v.typeInSchema == "" {
		isText = "value == nil || " + p.value.decoded() + " == nil || type(" + v.expression + `) in ["string", "nil"]`
	}
	p.require("(" + isText + " || refuse(" + quote(wrongAssumption("MaskField", f.name)) + "))")
}

func (p *pipeline) flatten(s settings) {
	p.isTouched = true
	delimiter := "."
	if s.has("delimiter") {
		delimiter = s.required("delimiter")
	}
	p.row.flatten(s, delimiter)
}

func (p *pipeline) insertField(s settings) {
	p.isTouched = true
	timestamp := value{expression: "timestamp", kind: timestampKind, isMillis: true}
	if !p.value.hasSchema() {
		timestamp = value{expression: "timestamp", kind: integerKind}
	}
	for _, insert := range []struct {
		key   string
		value value
	}{
		{"topic.field", value{expression: p.topic.expression, kind: textKind}},
		{"partition.field", value{expression: "partition", kind: integerKind, isNarrow: true}},
		{"offset.field", value{expression: "offset", kind: integerKind}},
		{"timestamp.field", timestamp},
		{"static.field", value{expression: quote(s.text("static.value")), kind: textKind}},
	} {
		if name := strings.TrimRight(s.text(insert.key), "!?"); name != "" {
			p.row.insert(name, insert.value)
		}
	}
}

// extractedPath reads the setting field of ExtractField.
func extractedPath(s settings) []string {
	name := s.required("field")
	if s.choice("field.syntax.version", "V1", "V2") == "V1" {
		return []string{name}
	}
	if strings.Contains(name, "`") {
		s.refuse("field", "the import does not support backticks in a path")
	}
	return strings.Split(name, ".")
}

func (p *pipeline) extractField(s settings) {
	path := extractedPath(s)
	isChange := p.value.hasSchema() && (p.sample.isEnvelope || !p.sample.isEnvelopeKnown)
	switch {
	case isChange && !p.isUnwrapped && len(p.extracted) == 0 && slices.Equal(path, []string{"after"}):
		p.unwrap(s, "field")
	case p.isTouched || p.rewritesDeletes != nil:
		s.refuse("field", "a field can be extracted only before any other transform of the value")
	default:
		p.extracted = append(p.extracted, path...)
		p.resetRow()
	}
}

// extractNewRecordState leaves other records as they are, like the transform.
func (p *pipeline) extractNewRecordState(s settings) {
	if p.value.format == plainJSON || (p.sample.isEnvelopeKnown && !p.sample.isEnvelope) {
		reason := "the sampled records are not such events"
		if p.value.format == plainJSON {
			reason = "the value converter has schemas.enable=false"
		}
		s.notef("ExtractNewRecordState was left out, because it changes only Debezium's change events with schemas, and %s.", reason)
		if s.choice("drop.tombstones", "true", "false") == "true" && s.text("delete.tombstone.handling.mode") != "rewrite-with-tombstone" {
			p.require("value != nil")
		}
		return
	}
	switch deleteMode(s) {
	case "drop":
		p.skipsDeletes = true
	case "rewrite":
		p.rewritesDeletes = &s
	}
	p.unwrap(s, "type")
	if p.rewritesDeletes != nil {
		p.isTouched = true
		p.row.insert("__deleted", value{expression: `string(op == "d")`, kind: textKind})
	}
	prefix := "__"
	if s.has("add.fields.prefix") {
		prefix = s.text("add.fields.prefix")
	}
	for _, item := range s.list("add.fields") {
		p.addEventField(prefix, item)
	}
}

// deleteMode returns drop, tombstone or rewrite. Debezium 2.5 replaced two settings with one.
func deleteMode(s settings) string {
	if s.has("delete.handling.mode") && !s.has("delete.tombstone.handling.mode") {
		mode := s.choice("delete.handling.mode", "drop", "none", "rewrite")
		if keepsTombstones := !s.flag("drop.tombstones", true); mode == "none" || (mode == "drop" && keepsTombstones) {
			return "tombstone"
		}
		return mode
	}
	if !s.has("delete.tombstone.handling.mode") && s.flag("drop.tombstones", true) {
		s.notef("ExtractNewRecordState is assumed to turn deletes into tombstones, as it does by default in Debezium 3.3. Debezium 2 dropped them by default.")
	}
	mode := s.choice("delete.tombstone.handling.mode", "tombstone", "drop", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone")
	return strings.TrimPrefix(strings.TrimSuffix(mode, "-with-tombstone"), "delete-to-")
}

// addEventField adds an item of add.fields, such as op, table, source.lsn or ts_ms:received.
func (p *pipeline) addEventField(prefix, item string) {
	name, alias, _ := strings.Cut(item, ":")
	path := strings.Split(name, ".")
	isTopLevel := slices.Contains([]string{"op", "ts_ms", "ts_us", "ts_ns"}, name)
	switch {
	case len(path) > 1 || isTopLevel:
	case slices.Contains([]string{"id", "data_collection_order", "total_order"}, name):
		path = []string{"transaction", name}
	default:
		path = []string{"source", name}
	}
	v := value{expression: access(p.value.decoded(), path)}
	if s := p.sample.value.at(path); s != nil {
		v.kind, v.isNarrow = s.kind, s.isNarrow
	}
	v.origin, p.isTouched = v.expression, true
	p.row.insert(prefix+cmp.Or(alias, strings.ReplaceAll(name, ".", "_")), v)
}
