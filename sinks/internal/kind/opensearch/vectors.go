package opensearch

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// firstWithoutVectors is the index version from which Elasticsearch omits vectors by default.
	firstWithoutVectors = 9_035_000
	// openSearchBit is set in each index version of OpenSearch.
	openSearchBit = 1 << 27
	// withVectors is the query that makes a read return them. Older servers reject it.
	withVectors = "?_source_exclude_vectors=false"
	// inferenceFields holds the embeddings that the server derives from semantic_text fields.
	inferenceFields = "_inference_fields"
)

// omitsVectors reports whether a read of _source lacks vector fields, unless it asks for them. The
// mapping is irrelevant, because any write can add such a field.
func (i *indexInfo) omitsVectors() bool {
	if explicit := i.Settings.ExcludesVectors; explicit != "" {
		return explicit == "true"
	}
	created, err := strconv.Atoi(i.Settings.Created)
	if err != nil { // a needless request for vectors can only fail, while a missing one loses data
		return true
	}
	return created >= firstWithoutVectors && created&openSearchBit == 0
}

// hasVector reports whether a field is a vector, or an object that contains one.
func (p property) hasVector() bool {
	if slices.Contains([]string{"dense_vector", "sparse_vector", "rank_vectors"}, p.Type) {
		return true
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(p.Properties)), property.hasVector)
}

// omittedFields lists the top-level fields that _source does not return completely.
func (i *indexInfo) omittedFields() (names []string) {
	if !i.omitsVectors() {
		return nil
	}
	for name, p := range i.Mappings.Properties {
		if p.hasVector() {
			names = append(names, topLevel(name))
		}
	}
	return names
}

// topLevel returns the first part of a name, because the server reads "a.b" as a path.
func topLevel(name string) string {
	first, _, _ := strings.Cut(name, ".")
	return first
}

// removeVectors removes the fields that an audit cannot compare. The server stores their vectors
// with reduced precision, so requesting them would not help.
func (t *target) removeVectors(doc members) {
	maps.DeleteFunc(doc, func(name string, _ json.RawMessage) bool { return slices.Contains(t.vectors, topLevel(name)) })
}
