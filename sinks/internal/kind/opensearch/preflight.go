package opensearch

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/bulk"
)

var _ preflight.Checker = (*sink)(nil)

// Preflight implements [preflight.Checker].
func (k *sink) Preflight(ctx context.Context, _ preflight.Request, report preflight.Report) {
	if !k.client.TryEach(ctx, bulk.Request{Method: http.MethodGet, Path: "/"}, report, judgeRoot) {
		return
	}
	name := k.settings.Index
	about := report.About("index %q", name)
	if strings.Contains(name, "{") {
		about.Uncheckedf("only the records tell the names, and only a write shows whether the user may write there")
		return
	}
	switch indexes, err := k.catalog.searcher.describe(ctx, name); {
	case hasStatus(err, http.StatusForbidden):
		about.Uncheckedf("the user may not describe it, and only a write shows whether the user may write there")
	case err != nil:
		about.Fail(err)
	case len(indexes) == 0:
		about.Uncheckedf("does not exist yet. Only a write shows whether the server creates it for this user")
	default:
		about.OKf("exists")
		about.Uncheckedf("only a write shows whether the user may write there")
	}
	k.checkPipeline(ctx, report)
}

// judgeRoot describes a server by its answer to GET /.
func judgeRoot(answer []byte, err error) (string, error) {
	var about struct{ Version struct{ Number string } }
	switch {
	case hasStatus(err, http.StatusForbidden): // a login that may only write
		return "answers, and does not tell this user its version", nil
	case err != nil:
		return "", err
	case json.Unmarshal(answer, &about) != nil || about.Version.Number == "":
		return "", errNoSearchServer
	}
	return "version " + about.Version.Number + " answers", nil
}

var errNoSearchServer = errors.New("is neither OpenSearch nor Elasticsearch: give the url of the REST API, without an index")

func (k *sink) checkPipeline(ctx context.Context, report preflight.Report) {
	name := k.settings.Pipeline
	if !isPipeline(name) {
		return
	}
	about := report.About("pipeline %q", name)
	switch _, err := k.client.Do(ctx, bulk.Request{Method: http.MethodGet, Path: "/_ingest/pipeline/" + url.PathEscape(name)}); {
	case hasStatus(err, http.StatusNotFound):
		about.Failf("does not exist: correct the key pipeline, or make it")
	case err != nil:
		about.Uncheckedf("the server does not show it to this user")
	default:
		about.OKf("exists")
	}
}
