package mapping

import (
	"fmt"

	"forebay/internal/notice"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/registry"
)

// noticeUnions warns that the branch of a union is lost, unless the mapping specifies how to store
// unions.
func (r *evaluation) noticeUnions(schema *registry.Schema, isKey bool) {
	if r.schemas.Unions != "" {
		return
	}
	if branches := schema.AmbiguousUnion(!isKey && r.schemas.ReadsType.Load()); branches != "" {
		r.warn(notice.AmbiguousUnion, notice.Subject{}, func() (message, next string) {
			return branches + " cannot be distinguished in the destination, because they can produce the same values",
				fmt.Sprintf("Set mapping.unions = %q to store the name of the branch, or %q if you do not need it", schemaset.UnionsTagged, schemaset.UnionsPlain)
		})
	}
}
