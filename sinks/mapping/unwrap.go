package mapping

import (
	"bytes"
	"errors"
	"fmt"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/sourcetable"
	"forebay/sinks/mapping/internal/reason"
)

// The values of "unwrap".
const (
	unwrapConnect  = "connect"
	unwrapDebezium = "debezium"
	unwrapFlat     = "debezium-flat"
)

// The values of "recordKey".
const (
	keyOverrides = "override"
	keyIsIgnored = "ignore"
)

func givesChanges(c *Config) bool { return c.Unwrap == unwrapDebezium || c.Unwrap == unwrapFlat }

// OfSameEvents compiles other columns for the records that m maps, with the same events and schema
// registries. If the columns read source, the result skips tombstones, as it would if "when" read
// source.
func OfSameEvents(m sinks.Mapper, columns []Column) (*Program, error) {
	p, ok := m.(*Program)
	if !ok {
		return Compile(Config{Columns: columns})
	}
	c := Config{Registry: p.config.Registry, Registries: p.config.Registries, Columns: columns}
	if withoutEvents, err := compileWith(c, p.run.schemas); err == nil || !p.Unwraps() {
		return withoutEvents, err // only columns that need the event pay for reading it again
	}
	c.Fields = p.config.Fields
	c.Unwrap = p.config.Unwrap
	c.RecordKey = p.config.RecordKey
	derived, err := compileWith(c, p.run.schemas)
	if err != nil || !derived.run.findings.Variables["source"] {
		return derived, err
	}
	if c.Unwrap != unwrapDebezium {
		return nil, errors.New(`source is available only with unwrap = "debezium"`)
	}
	c.When = "true || source == nil"
	return compileWith(c, p.run.schemas)
}

func checkUnwrap(c *Config, report setting.Report) {
	if c.Unwrap == "" {
		return
	}
	setting.OneOf(report, "unwrap", c.Unwrap, unwrapConnect, unwrapDebezium, unwrapFlat)
	if FileFormat(c) != "" {
		report("unwrap", "cannot be combined with fields = %q, because unwrap reads Avro only through a schema registry: remove one of them", c.Fields)
	}
	if c.Schema != nil {
		report("unwrap", "cannot be combined with schema, because unwrap decodes each Avro record with the record's own schema: remove schema")
	}
	if c.Registry == "" && len(c.Registries) > 1 {
		report("unwrap", "requires mapping.registry when several schema registries are configured: set it to the registry that has the Avro schemas")
	}
}

// ValueReplacesEvent reports whether the mapping has both events and "value". In that case, a
// row's fields come from the event instead of the row's value.
func (p *Program) ValueReplacesEvent() bool { return p.Unwraps() && p.value != nil }

// unwrapper is the part of a Program that reads events. An event is the fields of a record
// together with its key, taken from an envelope or decoded with a schema.
type unwrapper struct {
	program *Program
	reader  envelope.Reader
	// Event is the event in the current record.
	envelope.Event
	variables
	// decoder is nil under "unwrap".
	decoder *fieldDecoder
}

// newUnwrapper returns nil for a mapping without events. It must run after newShortcuts, because
// it replaces some shortcuts.
func newUnwrapper(p *Program) *unwrapper {
	if !p.Unwraps() {
		return nil
	}
	u := &unwrapper{program: p}
	if p.config.DecodesFields() {
		// With include, a renamed field is not stored either.
		u.decoder = &fieldDecoder{run: &p.run, hides: p.config.Hides() && len(p.config.Include) == 0}
		u.decoder.reader.Watcher = u.decoder
		u.reader.Decode = u.decoder.decode
	} else {
		u.reader = envelope.Reader{
			Debezium: p.config.Unwrap == unwrapDebezium, Flattened: p.config.Unwrap == unwrapFlat, Avro: p.run.connectAvro,
		}
	}
	u.reader.Types = p.run.schemas.Dialect().Types // a key may be Connect's JSON even if the value is not
	u.reader.KeyOverrides = p.config.RecordKey == keyOverrides
	u.variables = u.analyzeExpressions()
	return u
}

// evaluate replaces [Program.evaluate] if the mapping has events.
func (u *unwrapper) evaluate(rec *record.Record, rows *sinks.Rows) error {
	p := u.program
	keyed := rows.Keyed || rows.DeleteOnNil
	if u.early {
		if keep, err := p.keeps(); !keep {
			return err
		}
	}
	if err := u.read(rec, keyed); err != nil {
		return u.wrapError(err)
	}
	if u.reader.KeyOverrides && keyed {
		u.overrideWithPlainKey(rows)
	}
	// Debezium's tombstone repeats the preceding delete event, so skipping it loses nothing. It has
	// no source, so a "when" that reads source could misjudge it.
	if u.Tombstone && u.reader.Debezium {
		lacksKeyColumns := p.config.RecordKey == keyIsIgnored && len(p.openKeyColumns(rows)) > 0
		canDelete := keyed && rec.Key != nil && !lacksKeyColumns
		if !canDelete || u.reads[p.when].Identifiers["source"] {
			return nil
		}
	}
	if !u.early {
		if keep, err := u.keeps(); !keep {
			return err
		}
	}
	if err := u.check(rows); err != nil {
		return u.wrapError(err)
	}
	if p.each != nil && !p.event.deletes && !u.Tombstone {
		return p.addItems(rows)
	}
	row := rows.Add(rec)
	row.Delete = p.event.deletes
	if row.Delete || u.passesTombstone(rows) {
		row.Value = nil
	}
	if err := p.fillRow(row, rows); err != nil {
		return err
	}
	if err := u.finish(row, rows); err != nil {
		return u.wrapError(err)
	}
	return nil
}

func (u *unwrapper) wrapError(err error) error {
	if u.program.config.DecodesFields() {
		return fmt.Errorf("mapping fields: %w", err)
	}
	return fmt.Errorf("mapping unwrap: %w", err)
}

func (u *unwrapper) read(rec *record.Record, keyed bool) (err error) {
	p := u.program
	key := rec.Key
	if needsKey := keyed || p.GivesChanges() || u.reader.KeyOverrides; !needsKey || p.config.RecordKey == keyIsIgnored {
		key = nil
	}
	if u.decoder != nil {
		u.decoder.reader.Reset()
	}
	if u.Event, err = u.reader.Read(key, rec.Value); err != nil {
		return err
	}
	p.event = event{unwrapped: true, fields: u.Row, op: u.Op, deletes: keyed && u.Op == sinks.OpDelete, typeName: u.Type}
	if p.event.deletes && len(u.Key) > 0 {
		// "before" may contain zeros in its other fields, which would identify the wrong row.
		p.event.fields = u.Key
	}
	p.sourceHolder = sourcetable.Hold(u.Source)
	u.bound = false
	u.source = typed.Value{Class: typed.JSON, Bytes: u.Source}
	if u.Source == nil {
		u.source.Bytes = typed.OfText("{}").Bytes
	}
	p.short.Source.Set(&u.source)
	return nil
}

// keeps evaluates "when". It refuses a delete if the condition reads a field that the delete
// lacks, because such a condition would silently drop deletes.
func (u *unwrapper) keeps() (bool, error) {
	p := u.program
	keep, err := p.keeps()
	if err != nil && u.Op == envelope.OpTruncate {
		return false, fmt.Errorf("%w: %w", err, &envelope.TruncateError{Source: bytes.Clone(u.Source), WhenFailed: true})
	}
	if keep || !p.event.deletes {
		return keep, err
	}
	for name := range u.reads[p.when].Fields {
		if envelope.Find(p.event.fields, name) == nil && u.whenNeedsRow() {
			return false, errors.New(`mapping when: the condition reads a field of row, but a delete event contains only its key: write op == "d" || … to keep deletes`)
		}
	}
	return false, err
}

// whenNeedsRow reports whether "when" reads row for the current event. It overwrites that
// variable, so the event cannot be evaluated afterwards.
func (u *unwrapper) whenNeedsRow() bool {
	p := u.program
	if p.bind(p.when) != nil {
		return false
	}
	p.env["row"] = false // reading a field of a bool fails, even with ?.
	_, err := p.interpret(p.when)
	return err != nil
}

// check refuses an event that "when" has kept, but that no row can represent.
func (u *unwrapper) check(rows *sinks.Rows) error {
	p := u.program
	switch {
	case u.Op == envelope.OpTruncate:
		return &envelope.TruncateError{Source: bytes.Clone(u.Source)}
	case u.Op == envelope.OpMessage:
		return errors.New(`the event is a message, which does not change a row: skip it with when = 'op != "m"'`)
	case u.passesTombstone(rows):
		return nil
	case u.Tombstone && !p.GivesChanges() && !rows.DeleteOnNil:
		return errors.New(`the record is a tombstone: skip it with when = 'op != "d"', or set deleteOnNil for an upsert table`)
	case (p.event.deletes || u.Tombstone) && len(p.event.fields) == 0:
		return u.nameKey(rows)
	}
	return nil
}

// passesTombstone reports whether the current record is a tombstone that the sink stores as one.
func (u *unwrapper) passesTombstone(rows *sinks.Rows) bool {
	return u.Tombstone && rows.StoresNil && u.program.config.DecodesFields()
}

// nameKey assigns a key that is not a struct to the only column of the sink's key.
func (u *unwrapper) nameKey(rows *sinks.Rows) error {
	p := u.program
	open, key := p.openKeyColumns(rows), u.PlainKey
	switch {
	case len(open) == 0 && len(rows.KeyNames) > 0:
		return nil // expressions compute the whole key
	case p.config.RecordKey == keyIsIgnored:
		return errors.New(`the record is a delete, but recordKey = "ignore" leaves it without a key: remove that setting, or compute the key columns in mapping.columns`)
	case key.IsNil() && FileFormat(&p.config) != "" && p.run.rec.Key != nil:
		return errors.New("the record is a delete, but its key is neither JSON nor text: set mapping.keySchemaFile")
	case len(open) != 1 || key.IsNil():
		return errors.New("the record is a delete, but its key is not a struct: " +
			"set the sink's key to the single column that the record's key contains, or compute the key columns in mapping.columns")
	}
	p.event.fields = []typed.Field{u.plainKeyField(open[0])}
	p.event.hasPlainKey = true
	return nil
}

func (u *unwrapper) plainKeyField(column string) typed.Field {
	field := typed.Field{Name: []byte(column), Value: u.PlainKey, Key: true, Schema: u.PlainKeySchema}
	if field.Schema != nil {
		field.Kind = field.Schema.Column
	}
	return field
}

// overrideWithPlainKey lets a key that is a single value replace the field that fills the only
// column of the sink's key.
func (u *unwrapper) overrideWithPlainKey(rows *sinks.Rows) {
	p := u.program
	if len(u.Key) > 0 || u.PlainKey.IsNil() || u.Tombstone {
		return
	}
	open := p.openKeyColumns(rows)
	if len(open) != 1 {
		return
	}
	field := u.plainKeyField(open[0])
	if own := fieldFor(p.event.fields, open[0]); own != nil {
		field.Name = own.Name
		*own = field
	} else {
		p.event.fields = append(p.event.fields, field)
	}
}

// finish adapts a row for sinks that do not update rows by key, and for sinks that write the row's
// value.
func (u *unwrapper) finish(row *sinks.Row, rows *sinks.Rows) error {
	p := u.program
	for i := 0; i < len(row.Cells) && p.IsCopy(); i++ {
		if row.Cells[i].Class == typed.Unchanged && !rows.Keyed {
			return errUnchanged(p.names[i])
		}
		if err := u.decodeList(i, &row.Cells[i]); err != nil {
			return err
		}
	}
	isAlreadyBuilt := p.transforms != nil || p.value != nil
	needsNoValue := rows.ColumnsOnly || row.Delete || u.passesTombstone(rows)
	if isAlreadyBuilt || needsNoValue {
		return nil
	}
	return p.storeFlat(row)
}

// decodeList decodes a list of decimals or times that has no schema, using the stated type of its
// column. Otherwise a sink that stores lists as JSON would store base64 and bare numbers.
func (u *unwrapper) decodeList(column int, cell *typed.Value) error {
	p := u.program
	if !cell.Connect || cell.Class != typed.JSON {
		return nil
	}
	name := p.names[column]
	kind, isList := colkind.ElementOf(p.declared[name].kind)
	if !isList {
		return nil
	}
	element, rules := sinks.TypeOf(kind), p.Rules(column)
	if element.Class != typed.Decimal && !element.Class.IsTemporal() {
		return nil
	}
	items, err := p.short.Scanner.List(nil, cell.Bytes)
	list := []byte{'['}
	for i := 0; i < len(items) && err == nil; i++ {
		if i > 0 {
			list = append(list, ',')
		}
		items[i].Connect = true
		if !items[i].IsNil() {
			err = typed.Convert(&element, &rules, &items[i])
		}
		list = envelope.AppendJSON(list, &items[i])
	}
	if err != nil {
		return fmt.Errorf("column %q is %s[]: %w", name, element.SQL, err)
	}
	*cell = typed.Value{Class: typed.JSON, Checked: true, Bytes: append(list, ']')}
	return nil
}

func errUnchanged(name string) error {
	return fmt.Errorf("the event omits the unchanged value of %s: set REPLICA IDENTITY FULL on the source table", reason.Quote(name))
}
