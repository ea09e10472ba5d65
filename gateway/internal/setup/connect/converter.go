package connect

import (
	"cmp"
	"strconv"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

// format is how a converter reads a key or a value.
type format int

const (
	// unknownFormat is that of a converter that neither the connector nor the worker names.
	unknownFormat format = iota
	plainJSON
	schemaJSON
	avro
	protobuf
	jsonSchema
	text
	binary
)

var converterFormats = map[string]format{
	"JsonConverter": schemaJSON, "StringConverter": text, "ByteArrayConverter": binary,
	"AvroConverter": avro, "ProtobufConverter": protobuf, "JsonSchemaConverter": jsonSchema,
}

// apicurioAvro writes Confluent's wire format only with certain settings.
const apicurioAvro = "io.apicurio.registry.utils.converter.AvroConverter"

// converter is that of the keys or the values.
type converter struct {
	// role is "key" or "value", which is also the variable in expressions.
	role   string
	format format
	// problems keeps the key converter's refusals, which count only if a sink uses the key.
	problems *account
	registry tomldoc.Table
}

func (c converter) usesRegistry() bool {
	return c.format == avro || c.format == protobuf || c.format == jsonSchema
}

func (c converter) hasSchema() bool { return c.format == schemaJSON || c.usesRegistry() }

func (c converter) hasFields() bool { return c.format == plainJSON || c.hasSchema() }

func (c converter) registryName() string { return strings.TrimPrefix(c.registry.Name, "registries.") }

// decoded is the expression for the key or value, in which Debezium's logical types are not decoded.
func (c converter) decoded() string {
	switch {
	case c.format == plainJSON:
		return "json(" + c.role + ")"
	case c.format == schemaJSON:
		return "json(" + c.role + ").payload"
	case c.usesRegistry():
		return "decode(" + c.role + ")"
	}
	return c.role
}

// readConverter follows Connect in ignoring a connector's options unless it also names the class.
func (t *translation) readConverter(role string) converter {
	key, s := role+".converter", t.worker
	if t.has(key) {
		s = t.settings
	}
	c := converter{role: role, problems: newAccount()}
	if role == "key" {
		s.account = c.problems
	}
	class := s.classIn(key, "org.apache.kafka.connect.json", "org.apache.kafka.connect.storage", "org.apache.kafka.connect.converters",
		"io.confluent.connect.avro", "io.confluent.connect.protobuf", "io.confluent.connect.json")
	options := s.under(key + ".")
	c.format = cmp.Or(converterFormats[class], converterFormats[class+"Converter"])
	if c.format != unknownFormat || class == apicurioAvro {
		options.check(converterKeys(c.format, class), converterRules)
	}
	switch {
	case class == "":
		s.refuse(key, "is not set by the connector: pass the worker's properties with --connect-worker FILE")
	case class == apicurioAvro:
		c.format, c.registry = avro, t.registryTable(t.apicurioRegistry(options))
	case c.format == unknownFormat:
		s.refuse(key, "%s is not one of the converters that the import supports", class)
	case c.format == schemaJSON && !options.flag("schemas.enable", true):
		c.format = plainJSON
	case c.usesRegistry():
		c.registry = t.registryTable(t.confluentRegistry(options))
	}
	return c
}

func (t *translation) registryTable(keys entries) tomldoc.Table {
	return tomldoc.Table{Name: "registries." + t.sharedName("registry", keys), Entries: keys}
}

// registries returns the tables that the sinks name.
func (t *translation) registries() (tables tomldoc.Document) {
	for _, c := range []converter{t.value, t.key} {
		for _, s := range t.sinks {
			if c.usesRegistry() && s.mapping.valueOf("registry") == strconv.Quote(c.registryName()) {
				tables = append(tables, c.registry)
			}
		}
	}
	return tables
}

func (t *translation) confluentRegistry(s settings) (keys entries) {
	urls, user, password := t.servers(s, "schema.registry.url", "registry-")
	keys.list("urls", urls)
	source := strings.ToUpper(cmp.Or(s.text("basic.auth.credentials.source"), s.text("schema.registry.basic.auth.credentials.source")))
	if source != "" && source != "URL" && source != "USER_INFO" {
		s.refuse("basic.auth.credentials.source", "the value %q has no equivalent; the import supports URL and USER_INFO", source)
	}
	for _, key := range []string{"basic.auth.user.info", "schema.registry.basic.auth.user.info"} {
		if source == "USER_INFO" && s.has(key) {
			user, password = t.login(s, key, "registry")
		}
	}
	keys.text("user", user)
	keys.text("password", password)
	if s.text("bearer.auth.credentials.source") != "" {
		s.choice("bearer.auth.credentials.source", "STATIC_TOKEN")
		keys.text("token", t.secret(s, "bearer.auth.token", "registry-token"))
	}
	keys.table("tls", trustOf(s.under("schema.registry.ssl.")))
	return keys
}

func (t *translation) apicurioRegistry(s settings) (keys entries) {
	const address = "apicurio.registry.url"
	urls, user, password := t.servers(s, address, "registry-")
	base, _, found := strings.Cut(cmp.Or(urls...), "/apis/registry/")
	if !found || !s.flag("apicurio.registry.as-confluent", false) || s.choice("apicurio.registry.use-id", "globalId", "contentId") != "contentId" {
		s.refuse(address, "Forebay reads only Confluent's wire format, which requires a URL with /apis/registry/, as-confluent=true and use-id=contentId")
	}
	keys.list("urls", []string{base + "/apis/ccompat/v7"})
	keys.text("user", user)
	keys.text("password", password)
	return keys
}

// trustOf reads Kafka's TLS settings for an HTTP client.
func trustOf(s settings) (keys entries) {
	for _, store := range []string{"truststore", "keystore"} {
		path := s.text(store + ".location")
		switch {
		case path == "":
		case !strings.EqualFold(s.text(store+".type"), "PEM"):
			s.refuse(store+".location", "Forebay cannot read Java's format: convert the store to PEM, and import a copy of the settings with that file and %s.type=PEM", store)
		case store == "truststore":
			keys.text("ca", path)
		default:
			keys.text("cert", path)
			keys.text("key", path)
		}
	}
	return keys
}
