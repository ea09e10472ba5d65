package opensearch

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// maxRecalled bounds the indexes whose mappings are read to restore the warning.
const maxRecalled = 16

// untypedFields maintains the warning about the fields of events without schemas that look encoded.
// Only the events reveal those fields, so their names are also stored in the _meta of the index's
// mapping, from which the next leader restores the warning. One goroutine uses it at a time.
type untypedFields struct {
	catalog *catalog
	notices *notices
	id      *sinks.Identity
	columns []textform.Column

	// found has the fields of this attempt, by the name of their index in the action.
	found map[string][]string
	// last says where and when each field of the warning was last found.
	last map[string]sighting
	// fading lists the fields of the warning that have not been found lately.
	fading []string
	// stored has the fields in the _meta of each concrete index, as far as this lane knows.
	stored map[string][]string
	// forbidden is true once the server has denied an update of a mapping.
	forbidden bool
}

type sighting struct {
	index string
	at    time.Time
}

func (s sighting) isRecent() bool { return time.Since(s.at) < recheckAfter }

// metaKey is the sink's member of _meta.
func (u *untypedFields) metaKey() string { return "forebay_untyped_" + u.id.Sink }

// namesIn returns nil if a _meta has no valid list.
func (u *untypedFields) namesIn(meta members) (names []string) {
	if json.Unmarshal(meta[u.metaKey()], &names) != nil {
		return nil
	}
	return names
}

// recall restores the warning from the indexes that match a pattern.
func (u *untypedFields) recall(ctx context.Context, pattern string) error {
	var noted map[string]indexInfo
	err := u.catalog.searcher.call(ctx, http.MethodGet, "/"+pattern+"/_mapping?filter_path=**._meta.forebay_untyped_*", "", &noted)
	if err != nil && !isNoIndex(err) {
		return fmt.Errorf("reading the _meta of the indexes: %w", err)
	}
	for concrete, index := range noted {
		if names := u.namesIn(index.Mappings.Meta); len(names) > 0 {
			u.stored[concrete] = names
		}
	}
	all := slices.Sorted(maps.Keys(u.stored))
	for _, concrete := range all[max(0, len(all)-maxRecalled):] {
		indexes, err := u.catalog.searcher.describe(ctx, concrete)
		if err != nil {
			return err
		}
		mapping := indexes[concrete].Mappings
		for _, name := range u.stored[concrete] {
			u.notices.set(untypedField, name, mapping.mayHaveGuessed(name) && !u.hasStatedType(name))
		}
	}
	return nil
}

func (u *untypedFields) hasStatedType(name string) bool {
	return slices.ContainsFunc(u.columns, func(c textform.Column) bool { return c.Name == name && c.Stated })
}

// begin starts an attempt.
func (u *untypedFields) begin() {
	clear(u.found)
	u.fading = slices.DeleteFunc(u.notices.subjectsOf(untypedField), func(name string) bool { return u.last[name].isRecent() })
}

// noteEncoded is called for each value without a schema that looks encoded.
func (u *untypedFields) noteEncoded(index string, name []byte, mayBeGuessed bool) {
	if !mayBeGuessed {
		last, known := u.last[string(name)]
		persistsElsewhere := known && last.index != index && last.isRecent()
		if !persistsElsewhere {
			u.notices.set(untypedField, string(name), false)
		}
		return
	}
	if slices.Contains(u.found[index], string(name)) {
		return
	}
	field := string(name)
	u.notices.set(untypedField, field, true)
	if u.notices.has(untypedField, field) { // the warning may be full
		u.found[index] = append(u.found[index], field)
		u.last[field] = sighting{index, time.Now()}
		u.fading = slices.DeleteFunc(u.fading, func(other string) bool { return other == field })
	}
}

// noteSchemas ends the warning about the fields that now arrive with a schema.
func (u *untypedFields) noteSchemas(row *sinks.Row) {
	u.fading = slices.DeleteFunc(u.fading, func(name string) bool {
		if !u.hasSchema(row, name) {
			return false
		}
		u.notices.set(untypedField, name, false)
		return true
	})
}

func (u *untypedFields) hasSchema(row *sinks.Row, name string) bool {
	for i := range u.columns {
		if u.columns[i].Name == name {
			return !row.Cells[i].Connect && !row.Cells[i].IsNil()
		}
	}
	return slices.ContainsFunc(row.Fields, func(f sinks.Field) bool {
		return string(f.Name) == name && !f.Connect && !f.IsNil()
	})
}

// store brings _meta up to date after an attempt. A later attempt repeats what fails.
func (u *untypedFields) store(ctx context.Context) {
	if u.forbidden || len(u.found)+len(u.stored) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for concrete, added := range u.outdated(ctx) {
		if err := u.update(ctx, concrete, added); err != nil {
			u.forbidden = hasStatus(err, http.StatusForbidden)
			return
		}
	}
}

func (u *untypedFields) hasEnded(name string) bool { return !u.notices.has(untypedField, name) }

// outdated returns the concrete indexes whose _meta must change, with the fields to add.
func (u *untypedFields) outdated(ctx context.Context) map[string][]string {
	changes := map[string][]string{}
	for concrete, names := range u.stored {
		if slices.ContainsFunc(names, u.hasEnded) {
			changes[concrete] = nil
		}
	}
	for name, found := range u.found {
		index, _ := u.catalog.writeIndex(ctx, name) // the attempt has described it, and reported any error
		if index == nil {
			continue
		}
		stored := u.namesIn(index.Mappings.Meta)
		if slices.ContainsFunc(found, func(field string) bool { return !slices.Contains(stored, field) }) {
			changes[index.name] = found
		} else {
			u.stored[index.name] = union(u.stored[index.name], found)
		}
	}
	return changes
}

// update reads _meta again, because the server replaces it as a whole and other lanes write it too.
func (u *untypedFields) update(ctx context.Context, concrete string, added []string) error {
	indexes, err := u.catalog.searcher.describe(ctx, concrete)
	if err != nil {
		return err
	}
	index, exists := indexes[concrete]
	if !exists {
		delete(u.stored, concrete)
		return nil
	}
	own := union(u.stored[concrete], added)
	names := slices.DeleteFunc(union(u.namesIn(index.Mappings.Meta), own), func(name string) bool {
		return slices.Contains(own, name) && u.hasEnded(name)
	})
	meta := members{}
	maps.Copy(meta, index.Mappings.Meta)
	delete(meta, u.metaKey())
	if len(names) > 0 {
		meta[u.metaKey()], _ = json.Marshal(names) // texts cannot fail
	}
	body := `{"_meta":` + string(meta.appendLine(nil)) + `}`
	err = u.catalog.searcher.call(ctx, http.MethodPut, "/"+url.PathEscape(concrete)+"/_mapping", body, &struct{}{})
	if err != nil && !isBlocked(err) { // a read-only index would be retried after every batch
		return err
	}
	u.stored[concrete] = slices.DeleteFunc(own, u.hasEnded)
	if len(u.stored[concrete]) == 0 {
		delete(u.stored, concrete)
	}
	return nil
}

func union(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}
