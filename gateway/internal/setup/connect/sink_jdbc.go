package connect

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// jdbcTable is what the JDBC connectors have in common.
type jdbcTable struct {
	database
	to target
	// name is the table's, and nameKey the setting that it comes from.
	name, nameKey string
	upserts       bool
	// keyMode is none, kafka, record_key or record_value. keyFieldsKey is the setting that lists the key's fields.
	keyMode, keyFieldsKey     string
	deletes, creates, evolves bool
	// namesKafkaKey is true if keyFieldsKey can name the columns of the key mode "kafka".
	namesKafkaKey bool
}

var notInAivenName = regexp.MustCompile(`[^a-zA-Z0-9_]`)

// jdbc translates the connectors of Confluent and Aiven.
func (p *pipeline) jdbc() []sink {
	s := p.settings
	t := jdbcTable{
		database: p.database("connection.user"), to: target{timestampType: "datetime"}, nameKey: "table.name.format",
		upserts: s.choice("insert.mode", "insert", "upsert", "multi") == "upsert",
		keyMode: s.choice("pk.mode", "none", "kafka", "record_key", "record_value"), keyFieldsKey: "pk.fields", namesKafkaKey: true,
		deletes: s.flag("delete.enabled", false), creates: s.flag("auto.create", false), evolves: s.flag("auto.evolve", false),
	}
	if zone := s.text("db.timezone"); zone != "" && zone != "UTC" {
		t.to.timeZone = zone
		hasDates := slices.ContainsFunc(p.row.fields, func(f *field) bool { return f.value.kind == dateKind || f.value.kind == clockKind })
		s.notef("The connector applied db.timezone to dates and times of day too, whereas Forebay applies it only to timestamps.")
		if p.parsesTime || hasDates {
			s.refuse("db.timezone", "the connector shifts dates and times of day by this zone, and parses text in UTC, which a mapping cannot do")
		}
	}
	isQuoted := s.choice("quote.sql.identifiers", "always", "never") == "always" && s.flag("sql.quote.identifiers", true)
	t.name = p.jdbcTableName(t.kind == "postgres" && !isQuoted)
	if len(s.list("fields.whitelist")) > 0 {
		p.keepWithKey(t, p.findAll(s, "fields.whitelist"))
	}
	if !p.value.hasFields() {
		p.row.insert(cmp.Or(s.text("string.output.value.column.name"), "record_value"), value{expression: "value", kind: textKind})
	}
	if !t.deletes {
		p.skipsDeletes = true
	}
	return p.tableSink(t)
}

func (p *pipeline) jdbcTableName(foldsCase bool) string {
	s, topic := p.settings, p.topic
	template := cmp.Or(s.text("table.name.format"), "${topic}")
	if s.flag("table.name.normalize", false) {
		topic = topic.replaceAll(notInAivenName, "_")
		parts := strings.Split(template, "${topic}")
		for i := range parts {
			parts[i] = notInAivenName.ReplaceAllString(parts[i], "_")
		}
		template = strings.Join(parts, "${topic}")
	}
	if pairs := s.pairs("topics.to.tables.mapping"); len(pairs) > 0 {
		i := slices.IndexFunc(pairs, func(pair [2]string) bool { return pair[0] == p.topic.text })
		if i < 0 || topic.isVariable {
			s.refuse("topics.to.tables.mapping", "does not name one table for topic %s", p.topic.text)
			return ""
		}
		template = pairs[i][1]
	}
	if foldsCase {
		topic, template = topic.lower(), strings.ToLower(template)
	}
	if topic.isVariable && strings.Contains(template, "${topic}") && strings.Contains(topic.text, ".") {
		s.refuse("table.name.format", "the connector takes the dots in %s for a schema's name", topic.text)
	}
	return topic.in(template)
}

var (
	dot               = regexp.MustCompile(`\.`)
	sourcePlaceholder = regexp.MustCompile(`\$\{(source\.\w+)\}`)
)

func (p *pipeline) debeziumJDBC() []sink {
	s := p.settings
	evolves := s.choice("schema.evolution", "none", "basic") == "basic"
	t := jdbcTable{
		database: p.database("connection.username"), to: target{timestampType: "datetime"}, nameKey: "collection.name.format",
		upserts: s.choice("insert.mode", "insert", "upsert") == "upsert",
		keyMode: s.choice("primary.key.mode", "none", "kafka", "record_key", "record_value"), keyFieldsKey: "primary.key.fields",
		deletes: s.flag("delete.enabled", false), creates: evolves, evolves: evolves,
	}
	mayBeEnvelope := p.sample.isEnvelope || (!p.sample.isEnvelopeKnown && !p.isTouched && len(p.extracted) == 0)
	if mayBeEnvelope && !p.isUnwrapped {
		p.unwrap(s, "transforms")
		if !p.sample.isEnvelopeKnown {
			s.notef(`The records are assumed to be Debezium's change events. If they are flat, the sink refuses them: replace unwrap = "debezium" with "connect".`)
		}
		if p.blocksAtTruncate = s.flag("truncate.enabled", false); p.blocksAtTruncate {
			s.notef("The connector empties the table at a truncate event. Forebay refuses that event instead, because it is not ordered relative to other partitions.")
		}
	}
	t.name = p.debeziumTableName(t.kind == "postgres" && !s.flag("quote.identifiers", false))
	for _, f := range p.filteredFields("field.exclude.list") {
		p.row.remove(f)
	}
	// The list applies to every topic, even if all of its items name other topics.
	if kept := p.filteredFields("field.include.list"); len(kept) > 0 {
		p.row.keepOnly(kept)
	} else if len(s.list("field.include.list")) > 0 {
		s.refuse("field.include.list", "it leaves no field of topic %s", p.topic.text)
	}
	if !t.deletes {
		p.skipsDeletes = true
	}
	return p.tableSink(t)
}

func (p *pipeline) debeziumTableName(foldsCase bool) string {
	s, topic, placeholder := p.settings, p.topic.replaceAll(dot, "_"), "{$1}"
	template := cmp.Or(s.text("collection.name.format"), s.text("table.name.format"), "${topic}")
	if foldsCase {
		topic, template, placeholder = topic.lower(), strings.ToLower(template), "{lower($1)}"
	}
	return topic.in(sourcePlaceholder.ReplaceAllString(template, placeholder))
}

// filteredFields reads a list whose items are FIELD or TOPIC:FIELD.
func (p *pipeline) filteredFields(key string) (fields []*field) {
	for _, item := range p.list(key) {
		topic, name, isForOneTopic := strings.Cut(item, ":")
		switch {
		case !isForOneTopic:
			name = item
		case p.topic.isVariable:
			p.refuse(key, "it differs from topic to topic")
		case topic != p.topic.text:
			continue
		}
		if f := p.row.findAtAnyDepth(p.settings, key, name); f != nil {
			fields = append(fields, f)
		}
	}
	return fields
}

// keepWithKey is fields.whitelist, which does not apply to the key's fields.
func (p *pipeline) keepWithKey(t jdbcTable, kept []*field) {
	names := p.list(t.keyFieldsKey)
	if len(names) == 0 && t.keyMode == "record_key" {
		names = p.keyFieldNames()
	}
	if len(names) == 0 && strings.HasPrefix(t.keyMode, "record_") {
		p.refuse("fields.whitelist", "the key's fields are not known: list them in pk.fields")
	}
	for _, name := range names {
		if f := p.row.known(name); f != nil || t.keyMode == "record_value" || p.row.sample == nil {
			kept = append(kept, p.row.findAtAnyDepth(p.settings, t.keyFieldsKey, name))
		}
	}
	p.row.keepOnly(kept)
}
