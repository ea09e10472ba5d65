package scaffold

import (
	"cmp"
	"fmt"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/sinks"
)

// The values of --format.
const (
	formatLines   = "jsonl"
	formatParquet = "parquet"
	formatAvro    = "avro"
)

// configuration returns the file of one node.
func (p *plan) configuration(n node) tomldoc.Document {
	d := append(p.head(n), p.kafkaTable(), auditTable())
	if p.content.framed {
		d = append(d, p.registry.table())
	}
	return append(d, p.sinkTable(), p.mappingTable(), p.kindTable())
}

func (p *plan) kafkaTable() tomldoc.Table {
	t := tomldoc.Table{Name: "receiver.kafka"}
	t.Add(tomldoc.List("brokers", p.Brokers...))
	if p.TopicPattern != "" {
		t.Add(tomldoc.Text("topicsPattern", p.TopicPattern).Because("also selects the topics that are created later"))
	} else {
		t.Add(tomldoc.List("topics", p.Topic))
	}
	t.Add(tomldoc.Text("group", p.group).Because("must be unique to this gateway; do not change it after the first start"))
	if p.KafkaCA != "" {
		t.Add(tomldoc.Inline("tls", tomldoc.Text("ca", p.KafkaCA)))
	} else if p.KafkaTLS {
		t.Add(tomldoc.Inline("tls"))
	}
	if sasl := p.sasl(); sasl != nil {
		t.Add(*sasl)
	}
	return t
}

func (p *plan) sinkTable() tomldoc.Table {
	t := tomldoc.Table{Name: "sinks." + p.name}
	if p.Topic != "" {
		t.Add(tomldoc.List("topics", p.Topic).Because("without this key, the sink also receives the topics that you add later"))
	}
	if p.blocks() {
		t.Add(tomldoc.Text("refused", "block").Because("stop at a bad event, so that the copy never misses a change"))
	} else {
		t.Add(tomldoc.Text("refused", "park").Because("set bad records aside and continue; see `forebay parked list`"))
	}
	t.Add(p.recommended(p.to.kind, "gather")...)
	return t
}

// format is that of a directory or a bucket.
func (p *plan) format() string {
	if p.to.kind == "file" {
		return cmp.Or(p.Format, formatLines)
	}
	return cmp.Or(p.Format, formatParquet)
}

// upserts tells whether the sink keeps a copy of a source table.
func (p *plan) upserts() bool { return p.to.hasTables() && p.content.isChanges() && p.content.keyed }

// blocks tells whether a refused record stops the sink. One table must not stop the copies of the others.
func (p *plan) blocks() bool { return p.upserts() && !p.copiesDatabase() }

// copiesDatabase tells whether the sink writes the topics of a pattern into separate tables.
func (p *plan) copiesDatabase() bool { return p.TopicPattern != "" && p.hasManyTables() }

func (p *plan) hasManyTables() bool { return p.to.hasTables() && strings.Contains(p.table(), "{") }

// hasColumns tells whether the records' fields become columns. Files keep whole records where
// nothing says what the types are.
func (p *plan) hasColumns() bool {
	switch {
	case p.content.form == Raw:
		return false
	case p.to.hasTables():
		return true
	case p.format() == formatLines || p.content.schemaless:
		return false
	default:
		return p.content.form == Registry || p.content.hasValues
	}
}

// needsColumns tells whether the configuration must list the columns. Parquet and Avro files otherwise follow
// the records' schemas.
func (p *plan) needsColumns() bool {
	return p.hasColumns() && !p.to.hasTables() && p.content.form == JSON
}

func (p *plan) mappingTable() tomldoc.Table {
	t := tomldoc.Table{Name: "sinks." + p.name + ".mapping"}
	taggedUnions := tomldoc.Text("unions", "tagged").Because("store which branch of an Avro union a value has")
	switch c := p.content; {
	case c.form == Registry && c.lacksFields && !p.hasColumns():
		t.Add(tomldoc.Text("value", "toJSON(decode(value))").Because("the values of this topic have no fields"))
		t.Add(taggedUnions)
	case c.form == Registry:
		t.Add(tomldoc.Text("fields", sinks.FieldsRegistry).Because("decode each record with its own schema"))
		t.Add(taggedUnions)
	case c.form == JSON && p.hasColumns():
		t.Add(p.recommended("postgres", "fields")...)
	case c.isEnvelope() && (p.hasColumns() || c.framed):
		t.Add(tomldoc.Text("unwrap", string(c.form)))
	}
	if payload := p.content.outbox.payload; payload != "" {
		t.Add(tomldoc.Text("value", payload).Because("an outbox event contains its JSON as a string"))
	}
	keepsSchema := p.Format == formatAvro && p.content.form == Registry
	if isCopy := p.to.hasTables() && p.content.isEnvelope(); p.hasColumns() && !isCopy && !keepsSchema {
		t.Add(p.recommended("postgres", "rest")...)
	}
	if p.columns != "" {
		t.Add(tomldoc.Literal("columns", p.columns))
	}
	return t
}

func (p *plan) kindTable() tomldoc.Table {
	t := tomldoc.Table{Name: "sinks." + p.name + "." + p.to.kind}
	t.Add(p.to.keys...)
	if p.to.hasTables() {
		t.Add(p.tableKeys()...)
	} else {
		t.Add(p.fileKeys()...)
	}
	if p.to.path != "" && len(p.nodes) > 1 {
		t.Add(tomldoc.Literal("shared", "true").Because("all nodes must see the same files"))
	}
	return t
}

func (p *plan) table() string {
	if p.TopicPattern != "" {
		return p.to.qualified(cmp.Or(p.Table, p.tablePattern()))
	}
	return p.to.qualified(cmp.Or(p.Table, p.name))
}

func (p *plan) tableKeys() []tomldoc.Entry {
	keys := []tomldoc.Entry{tomldoc.Text("table", p.table())}
	if p.hasColumns() {
		keys = append(keys, p.recommended(p.to.kind, "addColumns")...)
	}
	if p.upserts() {
		keys = append(keys, tomldoc.Text("mode", "upsert").Because("match rows by the key of each event"))
		keys = append(keys, tomldoc.Text("absent", "keep").Because("an event updates only the columns that it contains"))
	}
	if p.upsertsIntoSQL() {
		keys = append(keys, p.replicaKeys()...)
	}
	if p.to.kind == kindIceberg {
		keys = append(keys, p.recommended(kindIceberg, "keepSnapshots", "compact")...)
	}
	return keys
}

func (p *plan) fileKeys() []tomldoc.Entry {
	keys := []tomldoc.Entry{tomldoc.Text("format", p.format())}
	switch {
	case p.format() == formatAvro: // not every reader of Avro supports zstd
		keys = append(keys, tomldoc.Text("compression", "deflate"))
	case p.to.kind != "file" || p.format() == formatParquet:
		keys = append(keys, tomldoc.Text("compression", "zstd"))
	}
	if !p.hasColumns() {
		keys = append(keys, p.content.encodings()...)
	}
	if p.TopicPattern != "" {
		keys = append(keys, tomldoc.Text("path", "source={topic}/dt={day}").Because("a folder for each topic and day"))
		return append(keys, p.recommended(p.to.kind, "credentials", "hideState")...)
	}
	return append(keys, p.recommended(p.to.kind, "credentials", "path", "hideState")...)
}

// describe says what the sink makes, and where.
func (p *plan) describe() string {
	switch {
	case p.upserts():
		return fmt.Sprintf("a copy to table %s in %s", p.table(), p.to.place)
	case p.to.hasTables():
		return fmt.Sprintf("to table %s in %s", p.table(), p.to.place)
	case p.format() == formatParquet:
		return "Parquet to " + p.to.place
	case p.format() == formatAvro:
		return "Avro to " + p.to.place
	default:
		return "JSON lines to " + p.to.place
	}
}
