package mapping

import (
	"cmp"
	"fmt"

	"forebay/internal/notice"
	"forebay/sinks/registry"
)

// The values of "unions".
const (
	unionsTagged = "tagged"
	unionsPlain  = "plain"
)

// withUnions returns the schema that decodes a key or value as "unions" demands.
func (s *schemas) withUnions(schema *registry.Schema, isKey bool) *registry.Schema {
	if s.unions == unionsTagged {
		return schema.Tagged(isKey)
	}
	return schema
}

// noticeUnions warns of a union whose branch is lost, unless the mapping says how to store unions.
func (r *evaluation) noticeUnions(schema *registry.Schema, isKey bool) {
	if r.schemas.unions != "" {
		return
	}
	if branches := schema.AmbiguousUnion(!isKey && r.schemas.readsType.Load()); branches != "" {
		r.warn(notice.AmbiguousUnion, notice.Subject{}, func() (message, next string) {
			return branches + " cannot be distinguished in the destination, because they can produce the same values",
				fmt.Sprintf("Set mapping.unions = %q to store the name of the branch, or %q if you do not need it", unionsTagged, unionsPlain)
		})
	}
}

// listWarnings names the schema files that are decoded as a union, although they may only list types.
func (s *schemas) listWarnings() (warnings []string) {
	for _, file := range []struct {
		schema       *registry.Schema
		key, message string
	}{{s.value, "schemaFile", "message"}, {s.key, "keySchemaFile", "keyMessage"}} {
		if advice := cmp.Or(file.schema, new(registry.Schema)).ListAdvice(file.message); advice != "" {
			warnings = append(warnings, fmt.Sprintf("%s is a list of types, which Forebay decodes as an Avro union, so plain records would be misread: %s", file.key, advice))
		}
	}
	return warnings
}
