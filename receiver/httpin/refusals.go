package httpin

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"forebay/internal/record"
)

const (
	// faultMemory is the pause that ends a run of refusals. busyMemory is that for 429 and 503,
	// which end by themselves, and which clients repeat within seconds.
	faultMemory, busyMemory = 5 * time.Minute, 30 * time.Second
	// refusalLogPause is the least time between two lines about one receiver and status code.
	refusalLogPause = time.Minute
	// maxShownReason and maxShownAgent bound texts in the log and the status, in bytes.
	maxShownReason, maxShownAgent = 400, 80
)

// Refusals is a run of posts that one receiver of this node has answered with one status code.
type Refusals struct {
	Receiver    string
	Code        int
	Posts       int64
	First, Last time.Time
	// Client, an IP address, and Reason are those of the last post.
	Client, Reason string
}

func (r *Refusals) over(now time.Time) bool {
	if r.Code == http.StatusTooManyRequests || r.Code == http.StatusServiceUnavailable {
		return now.Sub(r.Last) > busyMemory
	}
	return now.Sub(r.Last) > faultMemory
}

// refusalRuns keeps the latest run of each receiver and code, so no client can make it grow.
type refusalRuns struct {
	mu   sync.Mutex
	runs []refusalRun
}

type refusalRun struct {
	Refusals
	logged time.Time
}

// add counts a post. It returns the run, and whether a line in the log is due.
func (all *refusalRuns) add(receiver string, code int, client, reason string) (_ Refusals, due bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	i := slices.IndexFunc(all.runs, func(r refusalRun) bool { return r.Receiver == receiver && r.Code == code })
	if i < 0 {
		i = len(all.runs)
		all.runs = append(all.runs, refusalRun{})
	}
	run, now := &all.runs[i], time.Now()
	if run.over(now) {
		run.Refusals = Refusals{Receiver: receiver, Code: code, First: now}
	}
	run.Posts++
	run.Last, run.Client, run.Reason = now, client, reason
	if due = now.Sub(run.logged) >= refusalLogPause; due {
		run.logged = now
	}
	return run.Refusals, due
}

// Refusals lists the runs that are not over, by receiver and code.
func (m *Metrics) Refusals() (list []Refusals) {
	m.recent.mu.Lock()
	defer m.recent.mu.Unlock()
	for _, run := range m.recent.runs {
		if !run.over(time.Now()) {
			list = append(list, run.Refusals)
		}
	}
	slices.SortFunc(list, func(a, b Refusals) int {
		return cmp.Or(cmp.Compare(a.Receiver, b.Receiver), cmp.Compare(a.Code, b.Code))
	})
	return list
}

// expectRefusals starts a receiver's counters at 0. Prometheus sees no increase in a first sample.
func (m *Metrics) expectRefusals(receiver string) {
	for _, code := range []string{"400", "401", "403", "404", "405", "408", "413", "415", "422", "429", "503"} {
		m.refused.WithLabelValues(receiver, code)
	}
}

// forSender quotes a part of a body or a query in a reason. The log and the status leave it out.
func forSender(text string) string { return record.Private(fmt.Sprintf("%.40q", text)) }

// report shows a refused post to the operator, because many senders drop it without a word.
func (h *Handler) report(r *http.Request, refused *refusal) {
	if r.Method != http.MethodPost && r.Method != http.MethodPut && r.ContentLength == 0 {
		return // a browser or a health check, which has no records to lose
	}
	h.Metrics.refused.WithLabelValues(h.Receiver, strconv.Itoa(refused.code)).Inc()
	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	run, due := h.Metrics.recent.add(h.Receiver, refused.code, client, record.Shorten(record.Redact(refused.Reason), maxShownReason))
	if due && h.Logger != nil {
		h.Logger.Warn("an HTTP receiver rejected requests", "receiver", run.Receiver, "code", run.Code, "posts", run.Posts,
			"client", run.Client, "agent", record.Shorten(r.UserAgent(), maxShownAgent), "reason", run.Reason)
	}
}
