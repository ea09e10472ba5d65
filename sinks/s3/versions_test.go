package s3

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/format/formattest"
	"forebay/sinks/sinktest"
	"forebay/sinks/store/storetest"
)

// relayed returns settings for a relay, which answers a request itself if judge gives a status.
func relayed(t *testing.T, server *testserver.Server, code string, judge func(*http.Request) int) *Settings {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Addr})
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status := judge(r); status != 0 {
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(relay.Close)
	return settingsAt(relay.Listener.Addr().String())
}

// conflicts: the first put meets a conflict, and the first upload can never be completed.
func conflicts(t *testing.T, server *testserver.Server) {
	var put atomic.Bool
	s := relayed(t, server, "ConditionalRequestConflict", func(r *http.Request) int {
		if r.Header.Get("If-None-Match") != "" && (!put.Swap(true) || strings.HasSuffix(r.URL.Path, "01.jsonl")) {
			return http.StatusConflict
		}
		return 0
	})
	deliveredOnce(t, opened(t, s, 1), 1, bucketOf(t, s), 10)
}

// versionedBucket counts the delete markers, and those that the last batch's listings pass.
func versionedBucket(t *testing.T, server *testserver.Server) {
	const batches = 6
	client := clientOf(t, settingsAt(server.Addr))
	must(t, client.MakeBucket(t.Context(), "versioned", minio.MakeBucketOptions{}))
	must(t, client.EnableVersioning(t.Context(), "versioned"))
	for _, denied := range []bool{false, true} {
		var listings sync.Map // from the prefix to the name after which its last listing began
		s := relayed(t, server, "AccessDenied", func(r *http.Request) int {
			if q := r.URL.Query(); q.Has("list-type") {
				listings.Store(q.Get("prefix"), q.Get("start-after"))
			} else if denied && q.Has("versionId") {
				return http.StatusForbidden
			}
			return 0
		})
		s.Bucket, s.StatePrefix = "versioned", "state/"+s.Prefix
		var logged strings.Builder
		sink, err := s.New(sinks.Env{Logger: slog.New(slog.NewTextHandler(&logged, nil))})
		must(t, err)
		must(t, sink.Open(t.Context(), sinktest.Identity(1, 1)))
		for b := formattest.Large(1, 1, 1); b.ID.Seq <= batches; {
			must(t, sink.Deliver(t.Context(), b, sinktest.Accept))
			b.ID.Seq++
			must(t, sink.(sinks.Advancer).Advanced(t.Context(), b.ID, b.ID))
		}
		must(t, sink.Close())
		markers, passed := 0, 0
		for v := range client.ListObjectsIter(t.Context(), s.Bucket, minio.ListObjectsOptions{Prefix: s.StatePrefix, Recursive: true, WithVersions: true}) {
			must(t, v.Err)
			if !v.IsDeleteMarker {
				continue
			}
			markers++
			for prefix, after := range listings.Range {
				if strings.HasPrefix(v.Key, prefix.(string)) && v.Key > after.(string) {
					passed++
				}
			}
		}
		if warned := strings.Count(logged.String(), "versioned bucket") == 1; passed > 4 || (markers > 0) != denied || warned != denied {
			t.Errorf("denied %v: listings pass %d of %d markers, and the log has %q", denied, passed, markers, &logged)
		}
		if names := storetest.Names(t, bucketOf(t, s), ""); len(names) != batches {
			t.Errorf("the prefix has %v", names)
		}
	}
}
