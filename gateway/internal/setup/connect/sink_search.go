package connect

import (
	"cmp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/sinks"
)

const elasticsearchClass = "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector"

// search translates the connectors for Elasticsearch and OpenSearch.
func (p *pipeline) search() []sink {
	s, out := p.settings, sink{kind: "opensearch", keys: p.searchServers()}
	to := target{storesPlainTimes: true, storesFloats: true}
	index := p.topic.lower()
	switch {
	case strings.HasPrefix(index.text, "-") || strings.HasPrefix(index.text, "_"):
		s.refuse("topics", "the connector removes the first character of %s from the index's name", index.text)
	case !index.isVariable:
		out.keys.text("index", index.text)
	case p.topic.expression == "topic":
		out.keys.text("index", "{topic}")
	default:
		out.keys.text("index", "{meta.index}")
		to.meta = append(to.meta, sinks.Column{Name: "meta.index", Value: index.expression})
	}
	id, usesKey := p.documentID()
	to.meta = append(to.meta, sinks.Column{Name: "meta.id", Value: id})
	out.keys.list("key", []string{"meta.id"})
	if s.choice("write.method", "insert", "upsert") == "upsert" || s.choice("index.write.method", "insert", "upsert") == "upsert" {
		out.keys.text("absent", "keep")
		s.notef("An update replaces a nested object as a whole, whereas the connector merged it with the stored one.")
	} else {
		out.keys.add(tomldoc.Text("absent", "reset").Because("each record replaces its document"))
		if usesKey {
			out.keys.add(tomldoc.Text("order", "offset").Because("the connector's documents have the offset as their version"))
		}
	}
	p.searchDeletes(&out, usesKey)
	p.noteSearchDifferences()
	out.mapping = p.mapping(to)
	return []sink{out}
}

func (p *pipeline) searchServers() (keys entries) {
	s := p.settings
	s.required("connection.url")
	urls, user, password := splitLogin(s, "connection.url")
	if len(urls) > 0 {
		keys.text("url", urls[0])
		keys.list("fallbackURLs", urls[1:])
	}
	keys.text("user", cmp.Or(p.identity(s, "connection.username", "user"), user))
	keys.text("password", cmp.Or(p.secret(s, "connection.password", "password"), p.store("password", password)))
	keys.table("tls", slices.Concat(trustOf(s.under("elastic.https.ssl.")), trustOf(s.under("connection.ssl."))))
	if region := s.text("aws.region"); region != "" {
		signing := entries{tomldoc.Text("region", region), tomldoc.Text("service", cmp.Or(s.text("aws.service.signing.name"), "es"))}
		signing.text("accessKey", p.identity(s, "aws.access_key_id", "access-key"))
		signing.text("secretKey", p.secret(s, "aws.secret_access_key", "secret-key"))
		signing.text("roleARN", s.text("aws.sts.role.arn"))
		signing.text("externalId", p.secret(s, "aws.sts.role.external.id", "external-id"))
		keys.table("sigv4", signing)
	}
	return keys
}

// listsTopic reports whether a setting, which the connector compares with the routed topic, has this one.
func (p *pipeline) listsTopic(key string) bool {
	topics := p.list(key)
	if len(topics) > 0 && p.topic.isVariable {
		p.refuse(key, "it differs from topic to topic")
	}
	return slices.Contains(topics, p.topic.text)
}

func (p *pipeline) documentID() (expression string, usesKey bool) {
	s := p.settings
	ignoresKey := s.flag("key.ignore", false) || p.listsTopic("topic.key.ignore")
	if ignoresKey && s.choice("key.ignore.id.strategy", "topic.partition.offset", "record.key", "none") != "record.key" {
		return p.topic.expression + ` + "+" + string(partition) + "+" + string(offset)`, false
	}
	p.usesKey()
	if p.hasStructKey(false) {
		s.refuse("key.ignore", "the key has fields, so it cannot be a document's ID")
	}
	return p.keyValue().String(), true
}

func (p *pipeline) searchDeletes(out *sink, usesKey bool) {
	s, behaviors := p.settings, []string{"ignore", "delete", "fail"}
	if p.family.class == elasticsearchClass {
		slices.Reverse(behaviors)
	}
	if p.rewritesDeletes != nil {
		p.rewritesDeletes.refuse("type", "a document cannot be rewritten from a delete: import the connector without that mode, and use Forebay's softDelete")
	}
	switch behavior := s.choice("behavior.on.null.values", behaviors...); {
	case p.skipsDeletes:
	case behavior == "fail" && p.isUnwrapped:
		s.refuse("behavior.on.null.values", "the connector fails at the first delete event: set this to delete or ignore")
	case behavior == "fail": // the sink refuses a tombstone
	case behavior == "ignore" || !usesKey || p.keys.copies != nil:
		p.skipsDeletes = true
	case !p.isUnwrapped:
		out.keys.add(tomldoc.Bool("deleteOnNil", true))
	}
}

func (p *pipeline) noteSearchDifferences() {
	s := p.settings
	if !p.value.hasFields() {
		s.refuse("value.converter", "the import supports this connector only with a converter that gives fields")
	}
	ignoresSchema := s.flag("schema.ignore", false) || p.listsTopic("topic.schema.ignore")
	if !ignoresSchema {
		s.notef("Forebay does not derive the mapping of a new index from the records' schema. Create an index template for the indexes that do not exist yet.")
	}
	if ignoresSchema && p.row.sample.contains(func(s *shape) bool { return s.is(decimalKind) }) {
		s.notef("Decimals are written as numbers. With schema.ignore, the connector may have written them as base64.")
	}
	skipsRejected := s.choice("behavior.on.malformed.documents", "fail", "warn", "ignore", "report") != "fail" || s.flag("drop.invalid.message", false)
	if skipsRejected && p.policy.Value == `"block"` {
		p.policy = tomldoc.Text("refused", "park").Because("the connector skipped invalid documents; see `forebay parked list`")
	}
}
