package connect

import (
	"cmp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

const (
	upsertModeKey = "iceberg.tables.upsert-mode-enabled"
	cdcFieldKey   = "iceberg.tables.cdc-field"
)

// upserts reports whether the connector replaces rows. Only Tabular's has these settings.
func (p *pipeline) upserts() bool { return p.text(cdcFieldKey) != "" || p.flag(upsertModeKey, false) }

// upsertInto completes a sink that upserts. own has the settings of its table.
func (p *pipeline) upsertInto(out *sink, own settings, to target) {
	key := p.list("iceberg.tables.default-id-columns")
	if own.has("id-columns") {
		key = own.list("id-columns")
	}
	out.keys.text("mode", "upsert")
	out.keys.list("key", key)
	out.keys.add(tomldoc.Text("absent", "reset").Because("each record replaces its row"))
	p.notef("Forebay does not read the connector's equality deletes, so it waits until you have removed them. After stopping the connector, run " +
		"rewrite_data_files with the option rewrite-all on each table. A table may then contain each key only once, even across partitions.")
	if to.nilWhen = p.deleteCondition(); to.nilWhen != "" {
		p.readKeyFromValue(key)
		out.keys.add(tomldoc.Bool("deleteOnNil", true))
	}
	out.mapping = p.mapping(to)
}

// deleteCondition returns the condition for a record that deletes its row, or "" if only change events do.
func (p *pipeline) deleteCondition() string {
	if p.isUnwrapped {
		p.require("value != nil")
	}
	if p.text(cdcFieldKey) == "" {
		if p.rewritesDeletes != nil {
			p.rewritesDeletes.refuse("type", "an upsert cannot rewrite a delete as a row: import the connector without that mode, and use Forebay's softDelete")
		}
		return ""
	}
	p.notef("A record that %s marks as an insert replaces the row with its key, whereas the connector added a second row.", cdcFieldKey)
	operation := p.nestedField(p.settings, cdcFieldKey)
	if !p.isUnwrapped {
		return `hasPrefix(upper(trim(string(` + operation.String() + `) ?? "")), "D")`
	}
	if !slices.Contains([]string{access(p.value.decoded(), []string{"op"}), cdcOperation}, operation.expression) {
		p.refuse(cdcFieldKey, "for change events, the import supports only the field that contains Debezium's operation")
	}
	return ""
}

// readKeyFromValue gives each column of the key an expression, because a sink finds a deleted row by the record's key otherwise.
func (p *pipeline) readKeyFromValue(key []string) {
	if len(key) == 0 {
		p.refuse(cdcFieldKey, "Forebay can delete rows by a field only if it knows the key: import a copy of the settings with the table's identifier fields in iceberg.tables.default-id-columns")
	}
	for _, name := range key {
		f := p.row.find(p.settings, cdcFieldKey, name)
		if f == nil {
			p.refuse(cdcFieldKey, "the records have no field %q after the transforms", name)
			continue
		}
		p.row.insert(name, f.value)
	}
}

const cdcOperation = `(op == "u" ? "U" : op == "d" ? "D" : "I")`

// debeziumTransform is Iceberg's own way to unwrap change events. It keeps a delete as a row, and describes the event in the field _cdc.
func (p *pipeline) debeziumTransform(s settings) {
	p.rewritesDeletes = &s
	p.unwrap(s, "type")
	p.isTouched = true
	for _, alias := range p.list("transforms") {
		if later := p.under("transforms." + alias + "."); transformClass(later) == "Flatten$Value" {
			later.refuse("type", "the import cannot flatten the field _cdc of DebeziumTransform")
		}
	}
	const database = "(source.schema ?? source.db)"
	parts := map[string]string{
		"op": cdcOperation, "ts": "formatTime(" + p.value.decoded() + ".ts_ms)", "offset": "offset", "source": database + ` + "." + source.table`,
		"target": concatenation(cmp.Or(s.text("cdc.target.pattern"), "{db}.{table}"), "{db}", database, "{table}", "source.table"),
	}
	names := []string{"op", "ts", "offset", "source", "target"}
	if p.key.format != plainJSON { // the transform omits a key without a schema
		p.usesKey()
		if p.keys.copies != nil || len(p.keys.renames) > 0 {
			s.refuse("type", "the import does not support it after ValueToKey or ReplaceField$Key")
		}
		names, parts["key"] = append(names, "key"), "key == nil ? nil : "+access(p.key.decoded(), p.keys.extracted)
	}
	var members []string
	for _, name := range names {
		members = append(members, quote(name)+": "+parts[name])
	}
	p.row.insert("_cdc", value{expression: "{" + strings.Join(members, ", ") + "}", kind: structKind})
	p.row.known("_cdc").members = parts
	p.require("value != nil")
}
