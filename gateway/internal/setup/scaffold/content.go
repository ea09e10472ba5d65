package scaffold

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/internal/record"
)

// content is what the sample tells about a topic.
type content struct {
	form Form
	// hasValues is false if the sample is empty, or has only tombstones.
	hasValues bool
	// framed is true if a registry decodes the values.
	framed bool
	// lacksFields is true for the form Registry if the sample has only lists or single values.
	lacksFields bool
	// schemaless is true for change events that do not state their types.
	schemaless bool
	// keyed is true if nine in ten records have a key, or any if there is a table for each topic. A truncate has none.
	keyed bool
	// debeziumTypes is true if a schema names a logical type of Debezium.
	debeziumTypes bool
	// outbox is set if nine in ten values are outbox events of the same shape.
	outbox outbox
	// These are true if such a part of some record is not UTF-8.
	binaryKeys, binaryValues, binaryHeaders bool
}

func (c content) isChanges() bool { return c.form == Debezium || c.form == DebeziumFlat }

func (c content) isOutbox() bool { return c.outbox != outbox{} }

func (c content) isEnvelope() bool { return c.isChanges() || c.form == Connect }

// encodings returns the keys by which files hold whole records.
func (c content) encodings() []tomldoc.Entry {
	value := "json"
	if c.form == Raw {
		// Nothing says that the values of an empty topic will be text.
		value = encodingOf(c.binaryValues || !c.hasValues)
	}
	keys := []tomldoc.Entry{tomldoc.Text("encoding", value)}
	if key := encodingOf(c.binaryKeys); key != value {
		keys = append(keys, tomldoc.Text("keyEncoding", key))
	}
	if header := encodingOf(c.binaryHeaders); header != value {
		keys = append(keys, tomldoc.Text("headerEncoding", header))
	}
	return keys
}

func encodingOf(binary bool) string {
	if binary {
		return "base64"
	}
	return "utf8"
}

// census counts the records of a sample.
type census struct {
	forms                                 map[Form]int
	outboxes                              map[outbox]int
	keys, values, withSchemas, tombstones int
	// lastFramed is the last record whose value names a schema of a registry, or nil.
	lastFramed *record.Record
}

func takeCensus(records []record.Record) (census, content) {
	n, c := census{forms: map[Form]int{}, outboxes: map[outbox]int{}}, content{}
	for i := range records {
		rec := &records[i]
		if len(rec.Key) > 0 {
			n.keys++
		}
		c.binaryKeys = c.binaryKeys || isBinary(rec.Key)
		c.binaryValues = c.binaryValues || isBinary(rec.Value)
		c.binaryHeaders = c.binaryHeaders || slices.ContainsFunc(rec.Headers, func(h record.Header) bool { return isBinary(h.Value) })
		if rec.Value == nil {
			n.tombstones++
			continue
		}
		form, hasSchema := formOf(rec)
		event := outboxOf(rec)
		if event.payload != "" {
			form = JSON
		}
		n.outboxes[event]++
		n.values++
		n.forms[form]++
		if hasSchema {
			n.withSchemas++
		}
		if form == Connect && bytes.Contains(rec.Value, []byte(`"`+debeziumPrefix)) {
			c.debeziumTypes = true
		}
		if form == Registry {
			n.lastFramed = rec
		}
	}
	c.hasValues = n.values > 0
	c.keyed = n.keys*10 >= len(records)*9
	return n, c
}

// isBinary counts a zero byte too: small numbers are valid UTF-8, and the next one may not be.
func isBinary(data []byte) bool { return !utf8.Valid(data) || slices.Contains(data, 0) }

// commonest returns the form of the most values, and whether nine in ten have it.
func (n census) commonest() (form Form, prevails bool) {
	form = slices.MaxFunc(append(slices.Clone(Forms), mongoDB), func(a, b Form) int { return cmp.Compare(n.forms[a], n.forms[b]) })
	return form, n.forms[form]*10 >= n.values*9
}

// prevailingOutbox returns the shape of outbox events that nine in ten values have, if there is one.
func (n census) prevailingOutbox() outbox {
	for shape, count := range n.outboxes {
		if count*10 >= n.values*9 {
			return shape
		}
	}
	return outbox{}
}

// chooseForm takes the stated form, or else that of the sample.
func (p *plan) chooseForm(ctx context.Context) error {
	n, c := takeCensus(p.records)
	found, prevails := n.commonest()
	switch {
	case p.Records != "":
		c.form = p.Records
	case !c.hasValues:
		return fmt.Errorf("cannot detect the record format, because %s has no records to sample: produce some records, or set --records to one of %v", p.selection(), Forms)
	case prevails:
		c.form = found
	default:
		c.form = Raw
		p.warn("only %d of %d sampled values share the most common format (%s), so all values will be stored unchanged. Use --records to choose a format", n.forms[found], n.values, found)
	}
	if c.form == JSON || c.form == Connect {
		c.outbox = n.prevailingOutbox()
	}
	isFromMongoDB := c.form == mongoDB || (c.form == Debezium && found == mongoDB)
	if isFromMongoDB {
		c.form = Debezium
	}
	if p.copiesDatabase() { // a table without a key must not turn the copies of the others into logs
		c.keyed = c.keyed || n.keys > 0
	}
	usesRegistry := found == Registry || (!c.hasValues && p.Registry != "")
	c.framed = c.form == Registry || (c.isEnvelope() && usesRegistry)
	c.schemaless = c.isChanges() && c.hasValues && n.withSchemas < n.values/2+1
	p.content = c
	if c.framed && p.Registry == "" {
		return errors.New("the records reference schemas in a schema registry: pass --registry URL, or pass --records raw to store their bytes unchanged")
	}
	if c.form == Registry {
		if err := p.askRegistry(ctx, n); err != nil {
			return err
		}
	}
	if p.content.form == mongoDB || (isFromMongoDB && p.hasColumns()) {
		return errMongoDB
	}
	// Parquet files would no longer follow the records' schemas if the mapping listed a column.
	if c.isOutbox() && (p.to.hasTables() || p.needsColumns()) {
		p.columns = c.outbox.columns()
	}
	p.warnOfContent(n)
	return nil
}

func (p *plan) warnOfContent(n census) {
	c := p.content
	if p.Registry != "" && !c.framed {
		p.warn("--registry is ignored, because the records are read as %s", c.form)
	}
	if p.Subject != "" {
		p.warn("--subject has no effect, because each record references its own schema")
	}
	if c.schemaless && p.to.hasTables() {
		p.warn("the events have no schemas, so the sink will wait until you create table %s. "+
			"Give its columns the same types, scales and precisions as in the source table", p.table())
	}
	if c.schemaless && !p.to.hasTables() {
		p.warn("the events have no schemas, so the files will contain undecoded values: decimals as base64, and times as numbers")
	}
	if p.upserts() && !p.blocks() {
		p.warn("the sink will park the events that a table refuses, so that the other tables continue. " +
			`Rows may be outdated until you redrive those events; set refused = "block" if you prefer that the sink stops`)
	}
	if c.isChanges() && !c.keyed && p.to.hasTables() {
		p.warn("%d of %d events have no key, so each change will be inserted as a new row, with its operation in the _op column", len(p.records)-n.keys, len(p.records))
	}
	const advice = "If these are flattened Debezium events, pass --records %s to decode their values and apply deletes"
	switch {
	case c.isChanges() || c.form == Raw || !p.hasColumns() || c.isOutbox():
	case n.tombstones > 0 && c.form == Registry && p.to.hasTables():
		p.warn(`the topic contains tombstones, which this sink will refuse. To keep one row per key, set mode = "upsert" and deleteOnNil = true. `+advice, DebeziumFlat)
	case n.tombstones > 0:
		p.warn("the topic contains tombstones. "+advice, DebeziumFlat)
	case c.debeziumTypes: // an unrecognized outbox has them too, and must not be kept by key
		p.warn("the schema uses Debezium types. "+advice, DebeziumFlat)
	}
}
