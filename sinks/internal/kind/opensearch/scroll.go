package opensearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"forebay/sinks/internal/bulk"
)

const (
	// scrollTime is how long the server keeps a search between two pages.
	scrollTime = "5m"
	// clearTimeout bounds the request that ends a search.
	clearTimeout = 2 * time.Second
)

// searcher reads indexes.
type searcher struct{ client *bulk.Client }

func (s searcher) call(ctx context.Context, method, path, body string, answer any) error {
	text, err := s.client.Do(ctx, bulk.Request{
		Method: method, Path: path, Header: http.Header{"Content-Type": {"application/json"}}, Body: []byte(body),
	})
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return fmt.Errorf("decoding a response of %d bytes: %w", len(text), err)
	}
	return nil
}

// document is one hit of a search.
type document struct {
	ID      string          `json:"_id"`
	Version int64           `json:"_version"`
	Source  json.RawMessage `json:"_source"`
}

type shards struct{ Total, Successful, Failed int }

// page is one answer of a search.
type page struct {
	ScrollID string `json:"_scroll_id"`
	TimedOut bool   `json:"timed_out"`
	Shards   shards `json:"_shards"`
	Hits     struct {
		Total struct{ Value int }
		Hits  []document
	}
}

// query says how one concrete index is read.
type query struct {
	index      string
	pageSize   int
	withSource bool
	// primaries is true if replicas may be behind even after a refresh.
	primaries bool
	// ids selects the documents. Nil selects all.
	ids []string
}

func (q query) body() string {
	type byIDs struct {
		IDs struct {
			Values []string `json:"values"`
		} `json:"ids"`
	}
	body := struct {
		Size    int      `json:"size"`
		Sort    []string `json:"sort"`
		Version bool     `json:"version"`
		Source  bool     `json:"_source"`
		Query   *byIDs   `json:"query,omitempty"`
	}{Size: q.pageSize, Sort: []string{"_doc"}, Version: true, Source: q.withSource}
	if q.ids != nil {
		body.Query = new(byIDs)
		body.Query.IDs.Values = q.ids
	}
	text, _ := json.Marshal(body) // it has only strings, numbers and booleans
	return string(text)
}

func (q query) path() string {
	path := "/" + url.PathEscape(q.index) + "/_search?scroll=" + scrollTime
	if q.primaries {
		path += "&preference=_primary"
	}
	return path
}

// refresh lets a search see all that an index has taken.
func (s searcher) refresh(ctx context.Context, index string) error {
	var answer page
	if err := s.call(ctx, http.MethodPost, "/"+url.PathEscape(index)+"/_refresh", "", &answer); err != nil {
		return err
	}
	if answer.Shards.Failed > 0 {
		return errors.New("some of the index's shards could not be refreshed")
	}
	return nil
}

// scroll passes on the documents that an index has had at its last refresh.
func (s searcher) scroll(ctx context.Context, q query, each func(*document) error) error {
	var p page
	body := q.body()
	if err := s.call(ctx, http.MethodPost, q.path(), body, &p); err != nil {
		return err
	}
	defer func() { s.clear(ctx, p.ScrollID) }()
	left := p.Hits.Total.Value
	for {
		// A request that is repeated at another node skips a page, so the hits are counted.
		if p.TimedOut || p.Shards.Successful < max(1, p.Shards.Total) || (len(p.Hits.Hits) == 0 && left > 0) {
			return errors.New("the search results are incomplete; check the cluster's health, and run the audit again")
		}
		for i := range p.Hits.Hits {
			if err := each(&p.Hits.Hits[i]); err != nil {
				return err
			}
		}
		if left -= len(p.Hits.Hits); left <= 0 {
			return nil
		}
		p = page{ScrollID: p.ScrollID}
		body = fmt.Sprintf(`{"scroll":%q,"scroll_id":%q}`, scrollTime, p.ScrollID)
		if err := s.call(ctx, http.MethodPost, "/_search/scroll", body, &p); err != nil {
			return err
		}
	}
}

// clear ends a search. If that fails, it expires.
func (s searcher) clear(ctx context.Context, scrollID string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clearTimeout)
	defer cancel()
	_ = s.call(ctx, http.MethodDelete, "/_search/scroll", fmt.Sprintf(`{"scroll_id":%q}`, scrollID), &struct{}{})
}
