package opensearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
)

const (
	// maxSorted is the size of the largest index whose documents are sorted to find the newest.
	maxSorted = 100_000
	// newestDocuments is how many of those are read, and viewedIDs the number of IDs in one request.
	newestDocuments, viewedIDs = 1000, 100
)

// viewer implements [readback.Viewer].
type viewer struct {
	*reader
	// first is the first record with an ID, or nil.
	first *sinks.Record
}

// View implements [readback.Viewer]. A row's locator has the members that address it in a multi-get.
func (v *viewer) View(ctx context.Context, rec *sinks.Record) (view readback.View, err error) {
	if len(v.index) == 1 {
		view.Table = v.settings.Index
	}
	if view.Refused, err = sinks.ApplyAll(ctx, v.mapper, rec, &v.rows); len(v.rows.List) == 0 {
		return view, err
	}
	row := &v.rows.List[0]
	if view.Table, view.Refused = v.indexOf(row); view.Refused != nil {
		return view, nil
	}
	t, err := v.targetOf(ctx, view.Table)
	if err != nil {
		return view, err
	}
	var shown readback.RowView
	if v.settings.keyed() {
		if shown, view.Refused = v.address(t, row); view.Refused != nil {
			return view, nil
		}
		if v.first == nil {
			v.first = record.Clone(rec)
		}
	}
	if row.Delete {
		shown.Flags = readback.DeleteFlag(v.settings.SoftDelete != "")
	} else if v.source, view.Refused = v.appendDocument(v.source[:0], row); view.Refused == nil {
		shown.Values = v.fieldsOf(t, v.source)
		if v.settings.Absent != keep {
			shown.Flags = readback.Whole
		}
	}
	view.Rows = []readback.RowView{shown}
	return view, nil
}

func (v *viewer) address(t *target, row *sinks.Row) (shown readback.RowView, refused error) {
	id, refused := v.keyID(row)
	if refused != nil {
		return shown, refused
	}
	shown = readback.RowView{Key: v.keyOf(t, id), Locator: `"_id":` + string(typed.AppendQuoted(nil, id))}
	if v.settings.Routing != "" {
		var routing []byte
		routing, refused = v.routingOf(row)
		shown.Locator += routingMember + string(typed.AppendQuoted(nil, routing))
	}
	return shown, refused
}

func (v *viewer) fieldsOf(t *target, source []byte) []readback.Value {
	fields, _ := audited.FieldsOf(source)
	return slices.DeleteFunc(fields, func(f readback.Value) bool {
		return f.Column == v.settings.SoftDelete || f.Column == inferenceFields || slices.Contains(t.vectors, f.Column)
	})
}

// Find implements [readback.Viewer].
func (v *viewer) Find(ctx context.Context, name string, rows []*readback.RowView) (found readback.Found, err error) {
	if name == "" {
		return found, nil
	}
	t, err := v.targetOf(ctx, name)
	if err != nil || len(t.indexes) == 0 {
		return readback.Found{IsEmpty: true}, err
	}
	var size struct{ Count int }
	path := "/" + url.PathEscape(name)
	if err := v.searcher.call(ctx, http.MethodPost, path+"/_count", "", &size); err != nil {
		return found, fmt.Errorf("reading index %s: %w", name, err)
	}
	if t.opaque != "" {
		return readback.Found{IsEmpty: size.Count == 0, Limit: fmt.Sprintf("the documents in %s cannot be compared, because %s", name, t.opaque)}, nil
	}
	var documents []document
	byID := v.settings.keyed()
	if byID {
		documents, err = v.searcher.get(ctx, path, rows)
	}
	// A sink with an ID for each record adds documents just as a connector with generated IDs has done.
	if byID && err == nil && len(documents) == 0 && v.hasIDForEachRecord(ctx) {
		var areGenerated bool
		areGenerated, err = v.searcher.hasGeneratedIDs(ctx, path)
		byID = !areGenerated
	}
	if !byID && size.Count > maxSorted {
		found.Limit = fmt.Sprintf("their documents have no known IDs, and index %s is too large to search for its newest ones", name)
	} else if !byID {
		documents, err = v.searcher.search(ctx, path, fmt.Sprintf(`{"size":%d,"sort":[{"_seq_no":"desc"}]}`, newestDocuments))
	}
	if err != nil {
		return found, fmt.Errorf("reading index %s: %w", name, err)
	}
	found.IsEmpty, found.IsExhaustive, found.IsMutable = size.Count == 0 && len(documents) == 0, byID, byID
	for _, d := range documents {
		row := readback.RowView{Values: v.fieldsOf(t, d.Source)}
		if byID {
			row.Key = v.keyOf(t, []byte(d.ID))
		}
		found.Rows = append(found.Rows, row)
	}
	return found, nil
}

// hasIDForEachRecord reports whether a record would get another ID at another offset.
func (v *viewer) hasIDForEachRecord(ctx context.Context) bool {
	if v.first == nil {
		return false
	}
	next := *v.first
	next.Offset++
	a, _ := v.View(ctx, v.first) // a failure leaves no rows
	b, _ := v.View(ctx, &next)
	return len(a.Rows) > 0 && len(b.Rows) > 0 && a.Rows[0].Key != b.Rows[0].Key
}

var generatedID = regexp.MustCompile(`^[\w-]{20}$`)

// hasGeneratedIDs judges an index by one of its documents.
func (s searcher) hasGeneratedIDs(ctx context.Context, index string) (bool, error) {
	documents, err := s.search(ctx, index, `{"size":1,"_source":false,"terminate_after":1}`)
	return len(documents) > 0 && generatedID.MatchString(documents[0].ID), err
}

// get reads documents by their IDs. Unlike a search, it finds them without a refresh.
func (s searcher) get(ctx context.Context, index string, rows []*readback.RowView) (documents []document, _ error) {
	for group := range slices.Chunk(rows, viewedIDs) {
		var request struct {
			Docs []json.RawMessage `json:"docs"`
		}
		for _, row := range group {
			request.Docs = append(request.Docs, json.RawMessage("{"+row.Locator+"}"))
		}
		body, _ := json.Marshal(request) // the locators are valid JSON
		var answer struct {
			Docs []struct {
				document
				Found bool
				Error json.RawMessage
			}
		}
		if err := s.call(ctx, http.MethodPost, index+"/_mget", string(body), &answer); err != nil {
			return nil, err
		}
		for _, d := range answer.Docs {
			if d.Error != nil {
				return nil, fmt.Errorf("the server responded with %.300s", d.Error)
			}
			if d.Found {
				documents = append(documents, d.document)
			}
		}
	}
	return documents, nil
}

// search returns the first page of a search.
func (s searcher) search(ctx context.Context, index, body string) ([]document, error) {
	var p page
	if err := s.call(ctx, http.MethodPost, index+"/_search", body, &p); err != nil {
		return nil, err
	}
	if p.TimedOut || p.Shards.Failed > 0 {
		return nil, errors.New("the search results are incomplete; check the cluster's health")
	}
	return p.Hits.Hits, nil
}
