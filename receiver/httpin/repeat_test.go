package httpin

import (
	"fmt"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"weak"

	"forebay/internal/record"
)

func TestARepeatThatTimesOutIsLetGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.slow()
		r.want(r.send("leader", post("k", "a")), Unknown, 0)
		repeat := post("k", "a")
		body := weak.Make(repeat)
		r.want(r.send("leader", repeat), Unknown, 0)
		synctest.Wait()
		runtime.GC()
		if body.Value() != nil {
			t.Error("the writer keeps a repeat that has its answer")
		}
		r.log.hurry()
		r.want(r.send("leader", post("k", "a")), Repeated, 0)
		r.has("a")
	})
}

func TestARepeatDoesNotDenyItsOriginal(t *testing.T) {
	t.Run("it times out in the queue", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.slow()
			for i := range maxInFlight {
				r.want(r.send("leader", post(string(rune('a'+i)), "a")), Unknown, 0)
			}
			r.want(r.send("leader", post("a", "a")), Unknown, 0)
		})
	})
	t.Run("the term ends", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.slow()
			r.want(r.send("leader", post("k", "a")), Unknown, 0)
			repeat := r.send("leader", post("k", "a"))
			synctest.Wait()
			go r.endTerm()
			synctest.Wait()
			r.log.endOldest(true, record.ErrLeadLost)
			r.want(repeat, Unknown, 0)
		})
	})
}

func TestEventsUnderOneKey(t *testing.T) {
	h := newRig(t).handler()
	send := func(body, changed string) *httptest.ResponseRecorder {
		headers := []string{"Idempotency-Key: k" + body, "ce-specversion: 1.0"}
		for _, name := range []string{"id", "source", "subject", "type", "time", "traceparent"} {
			headers = append(headers, fmt.Sprintf("ce-%s: %t", name, name == changed))
		}
		return ask(h, events, body, headers...)
	}
	send("", "")
	send("data", "")
	const repeat, reuse = `"repeated":true`, "use a unique key"
	for _, c := range []struct{ body, changed, want string }{
		{"", "", repeat},
		{"", "time", repeat},
		{"", "traceparent", repeat},
		{"", "id", reuse},
		{"", "source", reuse},
		{"", "subject", reuse},
		{"", "type", reuse},
		{"data", "id", repeat}, // the receipt may be one of 0.3
	} {
		if got := send(c.body, c.changed).Body.String(); !strings.Contains(got, c.want) {
			t.Errorf("%+v: the answer is %s", c, got)
		}
	}
}
