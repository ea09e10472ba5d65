package opensearch

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/internal/typed"
	"forebay/sinks/internal/bulk"
)

// outlines serves [preflight.Outlines]. Indexes whose names depend on more than the topic
// count as one table, which is named by a wildcard.
func (k *sink) outlines(ctx context.Context, topics []string) (tables []preflight.Outline, _ error) {
	defer k.client.Close()
	for _, name := range k.indexNames(topics) {
		indexes, err := k.catalog.searcher.describe(ctx, name)
		if err != nil {
			return nil, err
		}
		if len(indexes) == 0 {
			continue
		}
		table := preflight.Outline{Name: name}
		if index := writeIndexOf(name, indexes); index != nil && !strings.Contains(name, "*") {
			table.Columns = storedFields(index.Mappings.Properties)
		}
		if k.settings.keyed() {
			if err := k.describeKey(ctx, &table); err != nil {
				return nil, fmt.Errorf("searching index %s: %w", name, err)
			}
			_, isConcrete := indexes[name]
			table.IsUnchecked = !isConcrete
		}
		tables = append(tables, table)
	}
	return tables, nil
}

func (k *sink) indexNames(topics []string) (names []string) {
	if len(topics) == 0 && !strings.Contains(k.settings.Index, "{topic}") {
		topics = []string{""}
	}
	for _, topic := range topics {
		parts, _ := bulk.Split(strings.ReplaceAll(k.settings.Index, "{topic}", strings.ToLower(topic))) // Check reports the braces
		var name string
		for _, part := range parts {
			if name += part.Text; part.Name != "" {
				name += "*"
			}
		}
		names = append(names, name)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// describeKey includes the fields that choose the index and the shard, because a document with other
// values of those is another document.
func (k *sink) describeKey(ctx context.Context, table *preflight.Outline) error {
	path := "/" + strings.ReplaceAll(url.PathEscape(table.Name), "%2A", "*")
	var some page
	if err := k.catalog.searcher.call(ctx, http.MethodPost, path+"/_refresh", "", &some); err != nil && !hasStatus(err, http.StatusForbidden) {
		return err
	}
	if err := k.catalog.searcher.call(ctx, http.MethodPost, path+"/_search", `{"size":1,"_source":false}`, &some); err != nil {
		return err
	}
	table.Key, table.RefusesHiddenKey, table.HasRows = k.settings.NamedColumns(), true, len(some.Hits.Hits) > 0
	isWildcard := strings.Contains(table.Name, "*") // it may match the indexes of another program
	if table.HasRows && !isWildcard && len(table.Key) == len(k.settings.Key) {
		table.SomeKey = some.Hits.Hits[0].ID
	}
	table.Emptying = "send `POST " + path + "/_delete_by_query?q=*&refresh=true`"
	if isWildcard {
		table.Emptying = "delete all of the sink's documents"
	}
	table.Emptying += " and wait for index.gc_deletes (one minute by default) to pass"
	return nil
}

func storedFields(properties map[string]property) (columns []preflight.ColumnOutline) {
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		p := properties[name]
		columns = append(columns, preflight.ColumnOutline{Name: name, Field: name, Type: p.typeName(), Accepts: p.acceptsText})
	}
	return columns
}

func (p property) typeName() string {
	if p.Type == "" {
		return "object"
	}
	return p.Type
}

// acceptsText errs on the side of true, because only the server knows all formats.
func (p property) acceptsText(text string) bool {
	switch p.typeName() {
	case "scaled_float", "double", "float", "half_float", "long", "unsigned_long", "integer", "short", "byte":
		return text == "" || typed.IsNumeral([]byte(text))
	case "boolean":
		return text == "" || text == "true" || text == "false"
	case "date", "date_nanos", "ip":
		const longest = 45
		return len(text) <= longest && strings.ContainsAny(text, "0123456789:")
	case "object", "nested":
		return false
	}
	return true
}
