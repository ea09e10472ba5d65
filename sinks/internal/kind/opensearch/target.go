package opensearch

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"forebay/sinks/internal/bulk"
)

// target is what the name in a record's action leads to: an index, an alias or a data stream.
type target struct {
	name string
	// indexes has the concrete ones by name. It is empty if the name is unknown.
	indexes map[string]indexInfo
	// mapping is that of the write index, or nil.
	mapping *indexMapping
	// opaque says why _source is not the document that was sent, or is "".
	opaque string
	// vectors lists the top-level fields whose vectors _source omits.
	vectors []string
	// mayLack says why a document that the server has taken may not be there, or is "".
	mayLack string
	// isRefreshed is true once an audit has refreshed the indexes.
	isRefreshed bool
}

// indexInfo is the part of an index's description that the sink needs.
type indexInfo struct {
	// name is the concrete one. hasSiblings is true if the described name has further indexes.
	name        string
	hasSiblings bool

	Aliases map[string]struct {
		Writes  *bool  `json:"is_write_index"`
		Routing string `json:"index_routing"`
	}
	Mappings indexMapping
	Settings struct {
		DefaultPipeline string `json:"index.default_pipeline"`
		FinalPipeline   string `json:"index.final_pipeline"`
		Replication     string `json:"index.replication.type"`
		Derived         string `json:"index.derived_source.enabled"`
		DerivedVectors  string `json:"index.knn.derived_source.enabled"`
		Created         string `json:"index.version.created"`
		// These three are Elasticsearch's.
		ExcludesVectors string `json:"index.mapping.exclude_source_vectors"`
		Mode            string `json:"index.mode"`
		SourceMode      string `json:"index.mapping.source.mode"`
	}
}

type indexMapping struct {
	// Dynamic is a boolean or a word.
	Dynamic    json.RawMessage
	Properties map[string]property
	Source     struct {
		Enabled            *bool
		Mode               string
		Includes, Excludes []string
	} `json:"_source"`
}

// declared tells whether the server guesses no field's type.
func (m *indexMapping) declared() bool {
	dynamic := bytes.Trim(m.Dynamic, `"`)
	return string(dynamic) == "strict" || string(dynamic) == "false"
}

// mayHaveGuessed reports whether the type of a field may come from its first value.
func (m *indexMapping) mayHaveGuessed(field string) bool {
	return m.Properties[field].mayBeGuessed() && !m.declared()
}

// sourceMode is "stored", "synthetic" or "disabled".
func (i *indexInfo) sourceMode() string {
	return strings.ToLower(cmp.Or(i.Mappings.Source.Mode, i.Settings.SourceMode, "stored"))
}

// dropsFields tells whether _source may lack fields of a document, whatever a read asks for.
func (i *indexInfo) dropsFields() bool {
	source := i.Mappings.Source
	disabled := (source.Enabled != nil && !*source.Enabled) || i.sourceMode() == "disabled"
	return disabled || len(source.Includes)+len(source.Excludes) > 0
}

// isWriteIndexOf reports whether an alias explicitly sends its writes to this index.
func (i *indexInfo) isWriteIndexOf(alias string) bool {
	writes := i.Aliases[alias].Writes
	return writes != nil && *writes
}

// runsPipeline takes the pipeline that the sink names.
func (i *indexInfo) runsPipeline(named string) bool {
	return isPipeline(cmp.Or(named, i.Settings.DefaultPipeline)) || isPipeline(i.Settings.FinalPipeline)
}

// keepsSource tells whether the index returns each document as it has got it.
func (i *indexInfo) keepsSource() bool {
	s := i.Settings
	switch {
	case i.dropsFields():
		return false
	case s.Derived == "true", s.DerivedVectors == "true", s.Mode == "logsdb", s.Mode == "time_series":
		return false
	}
	return i.sourceMode() == "stored"
}

func isPipeline(name string) bool { return name != "" && name != "_none" }

// describe returns the concrete indexes of a name. An unknown name has none.
func (s searcher) describe(ctx context.Context, name string) (indexes map[string]indexInfo, err error) {
	// One name alone may be the path of another API, such as /views.
	list := url.PathEscape(name) + "," + url.PathEscape(name)
	err = s.call(ctx, http.MethodGet, "/"+list+"?flat_settings=true", "", &indexes)
	if err != nil && !isNoIndex(err) {
		return nil, fmt.Errorf("describing index %s: %w", name, err)
	}
	return indexes, nil
}

// writeIndexOf picks the index that takes a name's documents, or nil. A data stream's is its last.
func writeIndexOf(name string, indexes map[string]indexInfo) (last *indexInfo) {
	for _, concrete := range slices.Sorted(maps.Keys(indexes)) {
		index := indexes[concrete]
		index.name, index.hasSiblings = concrete, len(indexes) > 1
		if index.isWriteIndexOf(name) {
			return &index
		}
		last = &index
	}
	return last
}

// resolve fails if the documents under a name cannot be compared.
func (s searcher) resolve(ctx context.Context, name string, settings *Settings) (target, error) {
	indexes, err := s.describe(ctx, name)
	if err != nil {
		return target{}, err
	}
	t := target{name: name, indexes: indexes}
	if index := writeIndexOf(name, indexes); index != nil {
		t.mapping = &index.Mappings
	}
	piped := isPipeline(settings.Pipeline)
	moves := false
	for _, index := range t.indexes {
		piped = piped || index.runsPipeline(settings.Pipeline)
		if alias, ok := index.Aliases[name]; ok && alias.Writes == nil && len(t.indexes) == 1 {
			moves = true
		}
		t.vectors = union(t.vectors, index.omittedFields())
		if !index.keepsSource() {
			t.opaque = "the index does not store their complete _source"
		}
	}
	switch {
	case settings.keyed() && piped:
		return t, errors.New("an ingest pipeline may change, drop or move documents, so they cannot be compared by key")
	case settings.keyed() && len(t.indexes) > 1:
		return t, fmt.Errorf("alias %s points to several indexes, so a key may have a document in each of them", name)
	case piped:
		t.opaque = "an ingest pipeline may have changed them"
		t.mayLack = "an ingest pipeline may drop or move documents"
	case moves && !settings.keyed():
		t.mayLack = "alias " + name + " has no is_write_index, so a rollover removes the alias from the older index; use --since to audit only later batches"
	}
	return t, nil
}

func isNoIndex(err error) bool {
	status, ok := errors.AsType[*bulk.StatusError](err)
	return ok && status.Code == http.StatusNotFound && strings.Contains(string(status.Body), "index_not_found_exception")
}

func union(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

func hasStatus(err error, code int) bool {
	status, ok := errors.AsType[*bulk.StatusError](err)
	return ok && status.Code == code
}
