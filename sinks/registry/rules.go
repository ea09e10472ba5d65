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

// IsEncrypted reports whether the schema has a rule with which producers encrypt fields or whole records.
// Forebay does not decrypt them.
func (s *Schema) IsEncrypted() bool { return s.encrypted }
