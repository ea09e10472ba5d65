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
		about.Uncheckedf("the index names depend on the records, and write permission cannot be checked without writing")
		return
	}
	switch indexes, err := k.catalog.searcher.describe(ctx, name); {
	case hasStatus(err, http.StatusForbidden):
		about.Uncheckedf("the user does not have permission to describe the index, and write permission cannot be checked without writing")
	case err != nil:
		about.Fail(err)
	case len(indexes) == 0:
		about.Uncheckedf("does not exist yet; whether the server will create it for this user cannot be checked without writing")
	default:
		about.OKf("exists")
		about.Uncheckedf("write permission cannot be checked without writing")
	}
	k.checkPipeline(ctx, report)
}

// judgeRoot describes a server by its answer to GET /.
func judgeRoot(answer []byte, err error) (string, error) {
	var about struct{ Version struct{ Number string } }
	switch {
	case hasStatus(err, http.StatusForbidden): // a login that may only write
		return "is reachable, but does not report its version to this user", nil
	case err != nil:
		return "", err
	case json.Unmarshal(answer, &about) != nil || about.Version.Number == "":
		return "", errNoSearchServer
	}
	return "version " + about.Version.Number + " is reachable", nil
}

var errNoSearchServer = errors.New("is not an OpenSearch or Elasticsearch server; set url to the address of the REST API, without an index name")

func (k *sink) checkPipeline(ctx context.Context, report preflight.Report) {
	name := k.settings.Pipeline
	if !isPipeline(name) {
		return
	}
	about := report.About("pipeline %q", name)
	switch _, err := k.client.Do(ctx, bulk.Request{Method: http.MethodGet, Path: "/_ingest/pipeline/" + url.PathEscape(name)}); {
	case hasStatus(err, http.StatusNotFound):
		about.Failf("does not exist; create the pipeline, or correct the pipeline setting")
	case err != nil:
		about.Uncheckedf("could not be retrieved from the server as this user")
	default:
		about.OKf("exists")
	}
}
