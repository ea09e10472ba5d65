package connect

import "strings"

// foreignTransforms has the supported transforms that are not Kafka's own. Other transforms in their packages have the
// same names as Kafka's, such as Debezium's Filter.
const foreignTransforms keySet = `io.debezium.transforms.ExtractNewRecordState io.debezium.transforms.UnwrapFromEnvelope
	io.confluent.connect.transforms.TombstoneHandler
	org.apache.iceberg.connect.transforms.DebeziumTransform io.tabular.iceberg.connect.transforms.DebeziumTransform`

// transformClass returns the class of a supported transform without its package.
func transformClass(s settings) string {
	class := s.classIn("type", kafkaTransforms)
	if foreignTransforms.has(class) {
		return class[strings.LastIndex(class, ".")+1:]
	}
	return class
}

// unwrapFromEnvelope is the former ExtractNewRecordState, which dropped deletes by default.
func (p *pipeline) unwrapFromEnvelope(s settings) {
	mode := s.choice("delete.handling.mode", "drop", "none", "rewrite")
	if s.has("drop.deletes") {
		mode = map[bool]string{true: "drop", false: "none"}[s.flag("drop.deletes", true)]
	}
	current := s.of.without([]string{s.prefix + "delete.tombstone.handling.mode"})
	current.Settings[s.prefix+"delete.handling.mode"] = mode
	s.of = current
	p.extractNewRecordState(s)
}

// handleTombstones is Confluent's TombstoneHandler.
func (p *pipeline) handleTombstones(s settings) {
	s.choice("behavior", "warn", "ignore")
	p.filterTombstones(s, false)
}

// refuseChangedHeaders finds a transform that changes headers while a predicate looks at them. No supported connector stores headers.
func (t *translation) refuseChangedHeaders() {
	var changer settings
	var changedBy string
	for _, alias := range t.list("transforms") {
		s := t.under("transforms." + alias + ".")
		if predicate := t.raw("predicates." + s.text("predicate") + ".type"); changedBy != "" && strings.HasSuffix(predicate, "HasHeaderKey") {
			changer.refuse(changedBy, "a later predicate reads the headers, and a mapping sees only the original ones")
		}
		switch class := transformClass(s); {
		case class == "InsertHeader" || class == "DropHeaders":
			changer, changedBy = s, "type"
		case t.of.Settings[s.prefix+"add.headers"] != "":
			changer, changedBy = s, "add.headers"
		case strings.EqualFold(t.of.Settings[s.prefix+"operation.header"], "true"):
			changer, changedBy = s, "operation.header"
		}
	}
}

func (*pipeline) changeHeaders(settings) {}
