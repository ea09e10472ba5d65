package mapping

import (
	"maps"
	"slices"

	"forebay/internal/notice"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/registry"
)

// noticeUnions warns that the branch of a union is lost, unless the mapping specifies how to store
// unions.
func (r *evaluation) noticeUnions(schema *registry.Schema, isKey bool) {
	if r.schemas.ChoosesUnions() || (r.describer.copiesUnions && !isKey) {
		return
	}
	if branches, _, _ := schema.Doubts(!isKey && r.schemas.ReadsType.Load()); branches != "" {
		r.warn(notice.AmbiguousUnion, notice.Subject{}, func() (message, next string) {
			return branches + " cannot be distinguished in the destination, because they can produce the same values",
				`Set mapping.unions = "tagged" to store the name of the branch, or "plain" if you do not need it`
		})
	}
}

// hiddenPaths checks the paths of exclude, mask and hash, for a mapping whose unions add steps to paths.
type hiddenPaths struct {
	ofKeys, ofValues func(schema *registry.Schema, payload string) error
}

// newHiddenPaths returns nil if no field can escape.
func newHiddenPaths(c *Config) *hiddenPaths {
	paths := slices.Concat(c.Exclude, slices.Sorted(maps.Keys(c.Mask)), c.Hash)
	if len(paths) == 0 || dialect.Of(c).Unions != dialect.ConnectUnions {
		return nil
	}
	var row string
	if c.Unwrap == unwrapDebezium {
		row = "after" // "before" has the same type
	}
	return &hiddenPaths{ofKeys: registry.NewHidingCheck(paths, ""), ofValues: registry.NewHidingCheck(paths, row)}
}

// checkHidden holds the sink if a hidden field would escape. The record is valid, so it must not be refused.
func (r *evaluation) checkHidden(schema *registry.Schema, payload string, isKey bool) error {
	if r.hidden == nil {
		return nil
	}
	check := r.hidden.ofValues
	if isKey {
		check = r.hidden.ofKeys
	}
	if err := check(schema, payload); err != nil {
		r.missing = schemaset.Unresolvable(err)
		return r.missing
	}
	return nil
}
