package connect

import (
	"slices"
	"strings"
)

// pipeline follows the records of one topic from the converters to the connector.
type pipeline struct {
	*translation
	// settings has the account of this topic's translation.
	settings
	topic topicName
	// originalTopic is the topic before any routing.
	originalTopic string
	sample        sample
	types         logicalTypes

	// isUnwrapped is true if the row is that of a change event. extracted is the path of a nested row.
	isUnwrapped bool
	extracted   []string
	// isTouched is true once a transform has changed the fields.
	isTouched bool
	row       *row
	keys      keyShape
	// conditions has the parts of mapping.when.
	conditions []string
	// rewritesDeletes is the transform that turns a delete into a row, or nil.
	rewritesDeletes *settings
	// skipsDeletes is true if neither tombstones nor delete events reach the destination.
	skipsDeletes bool
	// blocksAtTruncate is true if the connector applies a truncate event, which a sink cannot do.
	blocksAtTruncate bool
	// parsesTime is true if an expression depends on mapping.timeZone being UTC.
	parsesTime bool
}

func (t *translation) newPipeline(s settings, topic topicName, found sample) *pipeline {
	p := &pipeline{translation: t, settings: s, topic: topic, originalTopic: topic.text, sample: found, types: t.family.typesFor(s)}
	p.resetRow()
	return p
}

// writesDocuments reports whether the sink rewrites JSON as it is, instead of decoding it with its schema.
func (p *pipeline) writesDocuments() bool {
	return p.value.format == plainJSON || (p.value.format == schemaJSON && p.family.keepsJSON != nil && p.family.keepsJSON(p.settings))
}

// rootPath leads from the decoded value to the row.
func (p *pipeline) rootPath() []string {
	if p.isUnwrapped {
		return append([]string{"after"}, p.extracted...)
	}
	return p.extracted
}

func (p *pipeline) resetRow() {
	p.row = newRow(p.sample.value.at(p.rootPath()), p.originalValue)
}

// originalValue reads a field of the row as Connect's transforms see it.
func (p *pipeline) originalValue(path []string, s *shape) (v value) {
	if s != nil {
		v.kind, v.isNarrow = s.kind, s.isNarrow
	}
	switch isRaw := p.writesDocuments() || p.hidesPlainForm(s); {
	case isRaw && p.rewritesDeletes != nil:
		v.expression = access("("+p.value.decoded()+".after ?? "+p.value.decoded()+".before)", path)
	case isRaw:
		v.expression = access(p.value.decoded(), slices.Concat(p.rootPath(), path))
	default:
		v.expression = access("row", slices.Concat(p.extracted, path))
		if v.kind == unknownKind && p.value.hasSchema() {
			v.typeInSchema = fieldType(slices.Concat(p.extracted, path))
		}
	}
	if p.types.storesNumbers() && v.kind.isTime() {
		v.isDays, v.isMillis = v.kind == dateKind, v.kind != dateKind
	}
	v.origin = v.expression
	return v
}

// hidesPlainForm reports whether the mapping decodes a value that Connect's transforms see undecoded.
func (p *pipeline) hidesPlainForm(s *shape) bool {
	return p.types == debeziumTypes && s != nil && s.isDebeziums
}

// unwrap makes the row of a change event the value.
func (p *pipeline) unwrap(s settings, key string) {
	switch {
	case p.isTouched || p.isUnwrapped || len(p.extracted) > 0:
		s.refuse(key, "a change event can be unwrapped only before any other transform of its value")
	case p.value.format != schemaJSON && p.value.format != avro:
		s.refuse(key, "change events can be unwrapped only if they are Avro, or JSON with schemas")
	}
	p.isUnwrapped = true
	p.resetRow()
}

// transformKind is the translation of one kind of transform.
type transformKind struct {
	// class is without its package, and without $Key or $Value.
	class string
	apply func(*pipeline, settings)
	// hasVariants is true if the class has $Key and $Value.
	hasVariants bool
	rules       []Rule
}

const kafkaTransforms = "org.apache.kafka.connect.transforms"

func (p *pipeline) applyTransforms() {
	for _, alias := range p.list("transforms") {
		s := p.under("transforms." + alias + ".")
		class, variant, _ := strings.Cut(transformClass(s), "$")
		all := transforms()
		i := slices.IndexFunc(all, func(t transformKind) bool { return t.class == class })
		if i < 0 || all[i].hasVariants != (variant == "Key" || variant == "Value") {
			s.refuse("type", "%q is not one of the transforms that the import supports", s.raw("type"))
			continue
		}
		s.refuseUnsupportedBy(slices.Concat(anyTransformRules, all[i].rules))
		switch {
		case class == "Filter":
			p.filter(s)
		case !p.appliesAlways(s):
		case variant == "Key":
			p.keys.transform(s, class)
		case all[i].hasVariants && !p.value.hasFields():
			s.refuse("type", "the value converter gives no fields to transform")
		default:
			all[i].apply(p, s)
		}
	}
}

// predicate returns the class and the settings of a transform's predicate, or "" if it has none.
func (p *pipeline) predicate(s settings) (class string, options settings, isNegated bool) {
	alias := s.text("predicate")
	if alias == "" {
		return "", s, false
	}
	p.raw("predicates")
	options = p.under("predicates." + alias + ".")
	options.refuseUnsupportedBy(predicateRules)
	class = options.classIn("type", kafkaTransforms+".predicates")
	if !slices.Contains([]string{"TopicNameMatches", "HasHeaderKey", "RecordIsTombstone"}, class) {
		options.refuse("type", "%q is not one of Kafka's own predicates", class)
	}
	return class, options, s.flag("negate", false)
}

// appliesAlways decides a transform's predicate for the whole topic.
func (p *pipeline) appliesAlways(s settings) bool {
	switch class, options, isNegated := p.predicate(s); {
	case class == "":
		return true
	case class == "RecordIsTombstone" && isNegated && !strings.Contains(s.raw("type"), "Router") && !strings.HasSuffix(s.raw("type"), "$Key"):
		return true // a tombstone has no fields anyway
	case class == "TopicNameMatches" && !p.topic.isVariable:
		return whole(options.compile("pattern", options.required("pattern"))).MatchString(p.topic.text) != isNegated
	}
	s.refuse("predicate", "a mapping cannot transform only some of its records")
	return false
}

func (p *pipeline) filter(s settings) {
	class, options, isNegated := p.predicate(s)
	var drops string
	switch class {
	case "TopicNameMatches":
		drops = "(" + p.topic.expression + " matches " + quote(whole(options.compile("pattern", options.required("pattern"))).String()) + ")"
	case "HasHeaderKey":
		drops = "any(headers, #[0] == " + quote(options.required("name")) + ")"
	case "RecordIsTombstone":
		p.filterTombstones(s, isNegated)
		return
	default:
		s.refuse("predicate", "without a predicate, Filter drops every record")
	}
	if isNegated {
		p.conditions = append(p.conditions, drops)
	} else {
		p.conditions = append(p.conditions, "!"+drops)
	}
}

func (p *pipeline) filterTombstones(s settings, keepsOnlyThose bool) {
	switch {
	case keepsOnlyThose:
		s.refuse("negate", "the import does not support a connector that receives only tombstones")
	case p.rewritesDeletes != nil, !p.isUnwrapped && len(p.extracted) == 0:
		p.require("value != nil") // a delete event still arrives
	default:
		p.skipsDeletes = true
	}
}

// require adds a condition once.
func (p *pipeline) require(condition string) {
	if !slices.Contains(p.conditions, condition) {
		p.conditions = append(p.conditions, condition)
	}
}

// when returns the mapping's condition. A nested row that is null counts as a tombstone, as in Connect.
func (p *pipeline) when() string {
	hasOperations := p.isUnwrapped && !p.writesDocuments()
	switch {
	case hasOperations && p.skipsDeletes && p.rewritesDeletes == nil:
		p.require(`op not in ["d", "t"]`)
	case hasOperations && !p.blocksAtTruncate:
		p.require(`op != "t"`)
	case p.skipsDeletes:
		p.require("value != nil")
	}
	switch {
	case !p.skipsDeletes:
	case p.writesDocuments() && len(p.rootPath()) > 0:
		p.require(access(p.value.decoded(), p.rootPath()) + " != nil")
	case len(p.extracted) > 0:
		p.require(access("row", p.extracted) + " != nil")
	}
	return strings.Join(p.conditions, " && ")
}
