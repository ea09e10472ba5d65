package httpin

import (
	"bytes"
	"fmt"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// noticeInterval is the least time between two log messages on one subject.
	noticeInterval = time.Hour
	// A look may read a body again. So a subject gets firstLooks, and then one each second.
	firstLooks = 100
)

// notices limits the log messages about requests that were accepted. Its zero value is ready.
type notices struct {
	mu sync.Mutex
	// subjects has a bounded set of keys: constants, and two for each configured topic.
	subjects map[string]*noticeLimits
}

type noticeLimits struct{ looks, messages *rate.Limiter }

func (n *notices) on(subject string) *noticeLimits {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.subjects == nil {
		n.subjects = map[string]*noticeLimits{}
	}
	if n.subjects[subject] == nil {
		n.subjects[subject] = &noticeLimits{rate.NewLimiter(1, firstLooks), rate.NewLimiter(rate.Every(noticeInterval), 1)}
	}
	return n.subjects[subject]
}

// notice logs what a request has said to no effect.
func (h *Handler) notice(q *envelope, body []byte, p *Post) {
	if h.Logger == nil {
		return
	}
	if len(q.ignored) > 0 && h.notices.on("parameters").messages.Allow() {
		h.Logger.Info("ignoring query parameters of an HTTP request; only key and format are used, and the others are not stored",
			"receiver", h.Receiver, "topic", p.Topic, "parameters", q.ignored)
	}
	if q.asDeclared {
		return
	}
	how, refused := q.declared()
	if refused == nil && how == q.how && q.structuredType() == "" {
		return
	}
	limits := h.notices.on(string(how.format))
	if limits.messages.Tokens() < 1 || !limits.looks.Allow() {
		return
	}
	if reason := q.difference(body, p.Values); reason != "" && limits.messages.Allow() {
		h.Logger.Warn("the body of an HTTP request was not parsed as the request declares; set bodies = 'declared' in the receiver's http table",
			"receiver", h.Receiver, "topic", p.Topic, "content_type", fmt.Sprintf("%.100s", q.contentType), "reason", "the setting would "+reason)
	}
}

// difference says what the declared reading would do to a body that has given these values. It
// returns "" if the records would be the same.
func (d *declaration) difference(body []byte, values [][]byte) string {
	how, refused := d.declared()
	switch {
	case refused != nil:
		return "reject the request: " + refused.Reason
	case how.format.isProxy():
		return "store each record of the REST Proxy request separately"
	case d.structuredType() != "":
		return "keep the CloudEvent's content type as a header"
	case how.format == formatEvent && len(body) == 0 && values[0] != nil:
		return "store a null value for a CloudEvent without data"
	case how.charset != "":
		if e, refused := encodingOf(how.charset, body); refused != nil {
			return "reject the request: " + refused.Reason
		} else if !convertsTo(e.NewDecoder(), body, body) {
			return "convert the body to UTF-8"
		}
	}
	n, same := 0, true
	refused = how.split(body, func(value []byte) *refusal {
		same = same && n < len(values) && bytes.Equal(value, values[n])
		n++
		return nil
	})
	switch {
	case refused != nil:
		return "reject the request: " + refused.Reason
	case n != len(values):
		return fmt.Sprintf("parse the body as %s, which changes the number of records from %d to %d", how.format, len(values), n)
	case !same:
		return fmt.Sprintf("parse the body as %s, which changes the record boundaries", how.format)
	}
	return ""
}
