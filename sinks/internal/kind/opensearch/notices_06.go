package opensearch

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
)

// maxImported bounds the indexes whose notices are imported.
const maxImported = 16

// importNotices reads the untyped fields that version 0.6 listed in the _meta of its indexes. If
// several indexes list a field, the last name, which is usually the newest index, becomes the basis.
func (k *sink) importNotices(ctx context.Context) error {
	var indexes map[string]struct {
		Mappings struct {
			Meta members `json:"_meta"`
		}
	}
	err := k.catalog.searcher.call(ctx, http.MethodGet, "/"+k.pattern()+"/_mapping?filter_path=**._meta.forebay_untyped_*", "", &indexes)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(indexes))
	for _, name := range slices.Backward(names[max(0, len(names)-maxImported):]) {
		var fields []string
		if json.Unmarshal(indexes[name].Mappings.Meta["forebay_untyped_"+k.Identity().Sink], &fields) != nil {
			continue
		}
		for _, field := range fields {
			k.notices.Import(untypedNotice(name, field))
		}
	}
	return nil
}
