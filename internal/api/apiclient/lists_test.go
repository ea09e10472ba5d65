package apiclient_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

func TestWhatAClientMakesOfAList(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		limit  uint64
		want   string
	}{
		{200, `[{},{}]`, 0, "2 {true } <nil>"},
		{200, `{"new":[1],"gaps":[{}],"next":"0-1"}`, 1, "1 {true 0-1} <nil>"},
		{503, `{"error":"no leader","known":[{}]}`, 0, "1 {true } no leader"},
		{503, `{"error":"no log"}`, 0, "0 {false } no log"},
		{400, `{"error":"no sense"}`, 0, "0 {false } no sense"},
		{200, `[{},{}]`, 1, "this node does not support pagination"},
		{200, `[{},{}`, 0, "the list is incomplete"},
		{200, `[{"topic":"` + strings.Repeat("x", 16<<20) + `"}]`, 0, "a list item exceeds"},
		{200, `{"status":"green"}`, 0, "a different service responded"},
		{503, `<html>`, 0, "a different service responded"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		n := 0
		listed, err := apiclient.New(server.URL, "").EachGap(t.Context(), apiclient.Page{Limit: c.limit}, func(api.Gap) error { n++; return nil })
		if got := fmt.Sprint(n, " ", listed, " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%.50s: got %s, want %s", c.body, got, c.want)
		}
		server.Close()
	}
}

// TestOnlyTheNodesSilenceEndsAList: the consumer of the items may be slow.
func TestOnlyTheNodesSilenceEndsAList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer func() { _ = there.Close() }()
		go func() {
			_, _ = there.Read(make([]byte, 4096))
			for _, text := range []string{"HTTP/1.1 200 OK\r\n\r\n[{}", ",{}", ",{}"} {
				_, _ = io.WriteString(there, text)
			}
		}()
		client := apiclient.NewOver("node:8420", func() (net.Conn, error) { return here, nil })
		began := time.Now()
		_, err := client.EachGap(t.Context(), apiclient.Page{}, func(api.Gap) error { time.Sleep(time.Minute); return nil })
		if took := time.Since(began); !errors.Is(err, apiclient.ErrUnavailable) || took != 3*time.Minute+10*time.Second {
			t.Errorf("after %s: %v", took, err)
		}
	})
}
