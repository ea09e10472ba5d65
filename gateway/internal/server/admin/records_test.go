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

func (emptyLog) Trace(ctx context.Context, _ record.RecordID) (api.Trace, error) {
	<-ctx.Done()
	return api.Trace{}, nil
}

func (emptyLog) FirstRecords(context.Context, record.BatchID) (api.BatchRecords, error) {
	return api.BatchRecords{}, nil
}

func (emptyLog) Newest(context.Context, string) (api.TopicRecords, error) {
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
