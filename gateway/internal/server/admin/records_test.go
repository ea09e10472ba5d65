package admin_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/page"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
	"forebay/internal/record"
)

func (*wholeNode) Records() admin.RecordReader { return emptyLog{} }

// emptyLog has no records. Its search for one lasts until it is ended.
type emptyLog struct{}

func (emptyLog) Tail(context.Context, api.TailQuery) (api.Tail, error) { return api.Tail{}, nil }

func (emptyLog) Trace(ctx context.Context, _ record.RecordID, _ bool) (api.Trace, error) {
	<-ctx.Done()
	return api.Trace{}, nil
}

// Find lasts until it is ended if the key is "slow".
func (emptyLog) Find(ctx context.Context, q api.SearchQuery) (api.Search, error) {
	if q.Key == "slow" {
		<-ctx.Done()
	}
	return api.Search{}, nil
}

func (emptyLog) Decode(context.Context, *record.Record) *api.Decoded { return new(api.Decoded) }

func (emptyLog) FirstRecords(context.Context, record.BatchID, bool) (api.BatchRecords, error) {
	return api.BatchRecords{}, nil
}

func (emptyLog) Newest(context.Context, string, bool) (api.TopicRecords, error) {
	return api.TopicRecords{}, nil
}

func TestReadersOfRecordsAreBoundedAndHoldUpNoStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &wholeNode{page: page.New(pageSource{pagetest.Since(time.Minute)})}
		ctx, stop := context.WithCancel(t.Context())
		go node.page.Run(ctx)
		handler, codes := admin.New(withTokens(node)).Handler, make(chan int)
		for range 5 {
			go func() {
				w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/api/v1/trace/t/0/0", nil)
				r.Header.Set("Authorization", "Bearer change")
				handler.ServeHTTP(w, r)
				codes <- w.Code
			}()
		}
		if code := <-codes; code != http.StatusServiceUnavailable {
			t.Errorf("the fifth reader got %d", code)
		}
		stop()
		for range 4 {
			if code := <-codes; code != http.StatusOK {
				t.Errorf("a reader got %d", code)
			}
		}
	})
}

func getWithToken(ctx context.Context, handler http.Handler, path, token string) int {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/api/v1/"+path, nil)
	r.Header.Set("Authorization", "Bearer "+token)
	handler.ServeHTTP(w, r)
	return w.Code
}

func TestOneSearchRunsAtATimeAndLeavesTheOtherReadersTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handler := admin.New(withTokens(&wholeNode{page: page.New(pageSource{pagetest.Since(time.Minute)})})).Handler
		ctx, hangUp := context.WithCancel(t.Context())
		go getWithToken(ctx, handler, "search?key=slow", "change")
		synctest.Wait()
		if code := getWithToken(t.Context(), handler, "search?key=1", "change"); code != http.StatusServiceUnavailable {
			t.Errorf("a second search got %d", code)
		}
		if code := getWithToken(t.Context(), handler, "tail", "change"); code != http.StatusOK {
			t.Errorf("tail got %d during a search", code)
		}
		hangUp()
		if code := getWithToken(t.Context(), handler, "search?key=1", "change"); code != http.StatusOK {
			t.Errorf("a search got %d after the first was cancelled", code)
		}
	})
}

func TestSearchingAndDecodingAreCheckedBeforeTheLogIsRead(t *testing.T) {
	options := withTokens(&wholeNode{page: page.New(pageSource{pagetest.Since(time.Minute)})})
	handler := admin.New(options).Handler
	for _, path := range []string{"search?key=1", "search?where=true", "tail?decode=true", "topics/t/records?decode=true", "parked/0/1?decode=true"} {
		for token, want := range map[string]int{"": http.StatusUnauthorized, options.Tokens().Read: http.StatusForbidden} {
			if code := getWithToken(t.Context(), handler, path, token); code != want {
				t.Errorf("%s with the token %q got %d, want %d", path, token, code, want)
			}
		}
	}
	for _, path := range []string{
		"search?key=1&limit=0", "search?key=1&limit=101", "search?key=1&since=yesterday",
		"search?key=1&since=2026-01-02T00:00:00Z&until=2026-01-01T00:00:00Z", "tail?decode=avro", "parked/0/1?decode=avro",
	} {
		if code := getWithToken(t.Context(), handler, path, "change"); code != http.StatusBadRequest {
			t.Errorf("%s got %d", path, code)
		}
	}
}
