package registry

import "slices"

// ruleSet has the rules that Confluent's serializers apply to the data of a schema.
type ruleSet struct{ DomainRules, EncodingRules []rule }

type rule struct {
	Type     string
	Disabled bool
}

func (r ruleSet) encrypts() bool {
	return slices.ContainsFunc(slices.Concat(r.DomainRules, r.EncodingRules), func(r rule) bool {
		return !r.Disabled && (r.Type == "ENCRYPT" || r.Type == "ENCRYPT_PAYLOAD")
	})
}

// Doubts returns the reasons why a schema's records may be stored differently from what their producer means. It is
// for package mapping.
//
// ambiguousUnion names two branches of an Avro union that can give the same value, and knowsType skips the records of
// the top-level union. doubtfulRename names two Protobuf fields that count as one because they have the same number,
// although Kafka Connect seems to have numbered them by position. Forebay does not decrypt what a rule encrypts.
func (s *Schema) Doubts(knowsType bool) (ambiguousUnion, doubtfulRename string, isEncrypted bool) {
	return s.ambiguousUnion(knowsType), s.doubtfulRename, s.encrypted
}
