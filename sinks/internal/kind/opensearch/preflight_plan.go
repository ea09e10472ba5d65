package opensearch

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/sinks"
)

// Plan implements [preflight.Checker].
func (k *sink) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	if preflight.AnswerOutlines(ctx, sample, k.outlines) {
		return nil
	}
	byIndex, err := k.sampledFields(ctx, sample)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(byIndex)) {
		indexes, err := k.catalog.searcher.describe(ctx, name)
		if err != nil {
			return err
		}
		index := writeIndexOf(name, indexes)
		plan := preflight.TablePlan{Name: name, Exists: index != nil}
		if replacesDocuments := k.settings.keyed() && k.settings.Absent != keep; plan.Exists && replacesDocuments && len(byIndex[name]) > 0 {
			isSet := func(field string) bool { return byIndex[name][field] != nil || field == k.settings.SoftDelete }
			plan.Replaced = slices.DeleteFunc(slices.Sorted(maps.Keys(index.Mappings.Properties)), isSet)
		}
		into.Tables = append(into.Tables, plan)
	}
	return nil
}

// sampledFields returns the top-level fields of the sampled documents, by index.
func (k *sink) sampledFields(ctx context.Context, sample preflight.Sample) (map[string]map[string]json.RawMessage, error) {
	byIndex, rows := map[string]map[string]json.RawMessage{}, k.newRows(k.mapper)
	if !strings.Contains(k.settings.Index, "{") {
		byIndex[k.settings.Index] = nil
	}
	for _, rec := range sample.Records {
		if _, err := sinks.ApplyAll(ctx, k.mapper, &rec, &rows); err != nil {
			return nil, err
		}
		for i := range rows.List {
			row := &rows.List[i]
			index, refused := k.indexOf(row)
			if refused != nil || row.Delete {
				continue
			}
			fields := byIndex[index]
			if document, refused := k.appendDocument(nil, row); refused == nil && json.Unmarshal(document, &fields) == nil {
				for name := range fields { // the mapping lists a.b under a
					parent, _, _ := strings.Cut(name, ".")
					fields[parent] = fields[name]
				}
				byIndex[index] = fields
			}
		}
	}
	return byIndex, nil
}
