package httpin

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestATokenIsABasicPassword(t *testing.T) {
	h := newRig(t).handler("old", "n:ew")
	for login, code := range map[string]int{"shipper:old": 200, ":n:ew": 200, "old:": 401, "old": 401, "shipper:ol": 401} {
		w := ask(h, events, "a", "Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
		if asked := strings.Join(w.Header().Values("WWW-Authenticate"), ","); w.Code != code || (code == 401) != strings.Contains(asked, "Basic realm") {
			t.Errorf("%q: %d, %q", login, w.Code, asked)
		}
	}
}

func TestDeflateIsTakenWholeOrRefused(t *testing.T) {
	for _, bare := range []bool{false, true} {
		for _, level := range []int{zlib.NoCompression, zlib.BestSpeed, zlib.BestCompression} {
			pack := func(text string) string {
				var b bytes.Buffer
				w, _ := zlib.NewWriterLevel(&b, level)
				_, _ = io.WriteString(w, text)
				_ = w.Close()
				if bare {
					return b.String()[2 : b.Len()-4]
				}
				return b.String()
			}
			r, whole := newRig(t), pack("a\nb")
			codes := map[string]int{whole: 200, whole + whole: 400, whole + "c": 400, pack(strings.Repeat("x", testBodyBytes+1)): 413}
			for n := range len(whole) {
				codes[whole[:n]] = 400
			}
			for body, code := range codes {
				if w := ask(r.handler(), events, body, "Content-Encoding: deflate"); w.Code != code {
					t.Errorf("bare %t, level %d, %.40q: %d %s", bare, level, body, w.Code, w.Body)
				}
			}
			r.has("a", "b")
		}
	}
}

func TestTheProbeNeedsNoToken(t *testing.T) {
	h := newRig(t).handler("token")
	for reason, code := range map[string]int{"": 200, "the node is stopping": 503} {
		h.NotReady = func() string { return reason }
		for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
			if w := ask(h, method+" /-/ready", ""); w.Code != code || !strings.Contains(w.Body.String(), reason) {
				t.Errorf("%s: %d %s", method, w.Code, w.Body)
			}
		}
	}
	h.NotReady = nil
	if w := ask(h, "POST /-/ready", "a", "Authorization: Bearer token"); w.Code != http.StatusNotFound {
		t.Errorf("records that are posted to the probe get %d", w.Code)
	}
}

func TestRefusalsAreReportedAndForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		h := newRig(t).handler("token")
		h.Logger = slog.New(slog.NewTextHandler(&log, nil))
		send := func(posts, lines int, counted int64) {
			t.Helper()
			for range posts {
				ask(h, events+"?key=secret", "secret", "Authorization: Bearer secret")
			}
			if runs := h.Metrics.Refusals(); len(runs) != 1 || runs[0].Posts != counted || runs[0].Code != http.StatusUnauthorized {
				t.Errorf("the runs are %+v", runs)
			}
			if said := log.String(); strings.Count(said, "code=401") != lines || strings.Contains(said, "secret") {
				t.Errorf("the log has:\n%s", said)
			}
		}
		ask(h, "GET /favicon.ico", "")
		send(20, 1, 20)
		time.Sleep(refusalLogPause)
		send(5, 2, 25)
		time.Sleep(faultMemory + time.Second)
		if runs := h.Metrics.Refusals(); len(runs) > 0 {
			t.Errorf("still there: %+v", runs)
		}
		send(1, 3, 1)
	})
}
