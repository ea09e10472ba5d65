package admin

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// pagePolicy lets the page load only its own files and talk only to its node. No other site may
// frame it, and no script may turn text into HTML.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// pageRoutes answer 404 for a node without a page.
func pageRoutes(node Node) []Route {
	var page WebPage
	if n, ok := node.(PageNode); ok {
		page = n.Page()
	}
	all := []Route{{
		Pattern: "GET /{$}", Who: Anybody, Summary: "Returns the web UI.",
		Answer: Media("text/html"), Serve: servePageFile(page),
	}, {
		Pattern: "GET /assets/{name}", Who: Anybody, Summary: "Returns a script, style sheet or icon of the web UI.",
		Answer: Media("*/*"), Serve: servePageFile(page),
	}, {
		Pattern: "GET /api/v1/page/events", Who: Readers, Summary: "Streams the state of the gateway once per second as server-sent events.",
		Answer: Media(eventType), Serve: &eventStreams{page: page},
	}, {
		Pattern: "GET /api/v1/page/history", Who: Readers, Summary: "Returns time series of rates, delays, lag and log size.",
		Query: []Parameter{
			{"span", "1h", "The time span to return, from 1m to 24h. The default is 5m."},
			{"sink", "files", "Restricts the delays to this sink, and includes the sink's rates."},
		},
		Answer: api.History{}, Serve: serveHistory(page),
	}, {
		Pattern: "GET /api/v1/page/partitions", Who: Readers, Summary: "Lists up to 100 partitions across all lanes, worst first.",
		Query: []Parameter{
			{"match", "clicks", "Search terms, each of which must match the topic, the partition number or the state."},
			{"topic", "clicks", "Restricts the result to this topic."},
			{"sort", "-lag", "The sort column: topic, partition, lane, state, next, end or lag. Prefix it with - for descending order."},
			{"skip", uint32(100), "The number of partitions to skip at the start of the list."},
		},
		Answer: api.PartitionRows{}, Serve: serveRows(page, WebPage.Partitions),
	}, {
		Pattern: "GET /api/v1/page/topics", Who: Readers, Summary: "Lists up to 50 topics with their rates, lag and sinks, worst first.",
		Query: []Parameter{
			{"match", "clicks", "Search terms, each of which must match the topic or one of its sinks."},
			{"topic", "clicks", "Restricts the result to this topic."},
			{"sink", "files", "Restricts the result to the topics of this sink."},
			{"sort", "-rate", "The sort column: topic, partitions, troubled, lag, rate, lastRecord or sinks. Prefix it with - for descending order."},
			{"skip", uint32(50), "The number of topics to skip at the start of the list."},
		},
		Answer: api.TopicRows{}, Serve: serveRows(page, WebPage.Topics),
	}, {
		Pattern: "GET /api/v1/page/tables", Who: Readers, Summary: "Lists up to 50 tables of the sinks that have several, with their counts, worst first.",
		Query: []Parameter{
			{"match", "orders", "Search terms, each of which must match the table or its sink."},
			{"sink", "warehouse", "Restricts the result to the tables of this sink."},
			{"sort", "-written", "The sort column: sink, table, written, refused or lastRecord. Prefix it with - for descending order."},
			{"skip", uint32(50), "The number of tables to skip at the start of the list."},
		},
		Answer: api.TableRows{}, Serve: serveRows(page, WebPage.Tables),
	}, {
		Pattern: "GET /api/v1/page/sinks", Who: Readers, Summary: "Lists the kind, topics and destination of each sink, without secrets.",
		Answer: api.SinkSummaries{}, Serve: endpoint(func(*http.Request) (any, error) { return page.Sinks(), nil }),
	}, {
		Pattern: "GET /api/v1/page/sinks/{name}", Who: Readers, Summary: "Returns a sink's kind, destination, topics, mapping and columns, without secrets.",
		Answer: api.SinkSetup{}, Serve: endpoint(func(r *http.Request) (any, error) { return page.Sink(r.Context(), r.PathValue("name")) }),
	}, {
		Pattern: "GET /api/v1/page/batches", Who: Readers, Summary: "Lists up to 25 batches across all lanes, without their offset ranges.",
		Query: []Parameter{
			{"state", "active", `Either "active", which is listed oldest first, or "completed" (the default), which is listed newest first.`},
			{"from", "12.40.33", `The "next" value of the previous page.`},
		},
		Answer: api.BatchRows{}, Serve: serveBatchRows(page),
	}, {
		Pattern: "GET /api/v1/page/batches/{batch}", Who: Readers, Summary: "Returns one batch, as reported by the leader of its lane.",
		Answer: api.Batch{}, Serve: serveOneBatch(page),
	}}
	if page == nil {
		for i := range all {
			all[i].Serve = endpoint(func(*http.Request) (any, error) { return nil, errNoFile })
		}
	}
	return all
}

var errNoFile = fmt.Errorf("%w: no resource exists at this path", api.ErrNotFound)

// fileTypes does not depend on the machine's mime.types, which may be wrong about scripts.
var fileTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8",
	".css": "text/css; charset=utf-8", ".svg": "image/svg+xml",
}

func servePageFile(page WebPage) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name := cmp.Or(r.PathValue("name"), "index.html")
		content, err := fs.ReadFile(page.Files(), name)
		if err != nil {
			fail(w, errNoFile)
			return
		}
		h := w.Header()
		h.Set("Content-Type", fileTypes[path.Ext(name)])
		h.Set("Content-Security-Policy", pagePolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache") // the browser asks each time, so an upgrade shows
		h.Set("ETag", fmt.Sprintf(`"%.8x"`, sha256.Sum256(content)))
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	}
}

func serveHistory(page PageUpdates) endpoint {
	return func(r *http.Request) (any, error) {
		query := r.URL.Query()
		span, err := time.ParseDuration(cmp.Or(query.Get("span"), "5m"))
		if err != nil || span < time.Minute || span > 24*time.Hour {
			return nil, invalid("span must be a duration between 1m and 24h")
		}
		return page.History(span, query.Get("sink")), nil
	}
}

func serveRows[Rows any](page WebPage, list func(WebPage, context.Context, api.RowQuery) (Rows, error)) endpoint {
	const maxMatch = 300 // bytes: the longest name of a topic, and a few words
	return func(r *http.Request) (any, error) {
		query := r.URL.Query()
		skip, err := strconv.ParseUint(cmp.Or(query.Get("skip"), "0"), 10, 31)
		switch {
		case err != nil:
			return nil, invalid("skip must be a non-negative integer")
		case len(query.Get("match")) > maxMatch:
			return nil, invalid(fmt.Sprintf("match must be at most %d bytes long", maxMatch))
		}
		ctx, cancel := context.WithTimeout(r.Context(), eventWait)
		defer cancel()
		return list(page, ctx, api.RowQuery{
			Match: query.Get("match"), Topic: query.Get("topic"), Sink: query.Get("sink"), Sort: query.Get("sort"), Skip: int(skip),
		})
	}
}

func serveBatchRows(page PageLists) endpoint {
	return func(r *http.Request) (any, error) {
		query := r.URL.Query()
		state := cmp.Or(query.Get("state"), "completed")
		if state != "active" && state != "completed" {
			return nil, invalid(`state must be "active" or "completed"`)
		}
		var from []uint64
		for text := range strings.FieldsFuncSeq(query.Get("from"), func(r rune) bool { return r == '.' }) {
			seq, err := strconv.ParseUint(text, 10, 64)
			if err != nil {
				return nil, invalid(`from must be the "next" value of the previous page, such as 12.40.33`)
			}
			from = append(from, seq)
		}
		return page.Batches(state == "active", from), nil
	}
}

func serveOneBatch(page PageLists) endpoint {
	return func(r *http.Request) (any, error) {
		id, err := record.ParseBatchID(r.PathValue("batch"))
		if err != nil {
			return nil, invalid(err.Error())
		}
		return page.Batch(r.Context(), id.Lane, id.Seq)
	}
}

// PeerAsker is a [ClusterNode] that asks the other nodes about themselves, whether or not they lead a lane.
type PeerAsker interface {
	// AskOthers leaves out the nodes that do not answer soon.
	AskOthers(ctx context.Context) OtherNodes
}

// OtherNodes is what the other nodes add to a node's status.
type OtherNodes struct {
	// Differing is [api.ConfigStatus.Differing].
	Differing map[string]string
	Warnings  []api.NodeWarning
}

// Survey returns the status with its problems, and the cluster if there is one and it answers.
func Survey(ctx context.Context, n Reporter) (api.Status, *api.Cluster) {
	node, clustered := n.(ClusterNode)
	if !clustered {
		return ownStatus(n), nil
	}
	members := make(chan *api.Cluster, 1)
	go func() {
		// The error is dropped: such a node is not ready, and its status gives the reason.
		if c, err := node.Cluster(ctx); err == nil {
			members <- &c
		}
		close(members)
	}()
	asked := make(chan OtherNodes, 1)
	go func() {
		if asker, ok := n.(PeerAsker); ok {
			asked <- asker.AskOthers(ctx)
		}
		close(asked)
	}()
	refused := gatherRefusals(ctx, node)
	status := node.Overview(ctx)
	status.RefusedPosts = append(status.RefusedPosts, <-refused...)
	cluster, others := <-members, <-asked
	if status.Config != nil && len(others.Differing) > 0 {
		status.Config.Differing = others.Differing
	}
	status.Warnings = append(status.Warnings, others.Warnings...)
	status.SetProblems(cluster)
	return status, cluster
}
