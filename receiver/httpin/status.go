package httpin

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/base/hold"
	"forebay/internal/base/metrics"
)

// Status describes one receiver in one lane.
type Status struct {
	// RecordsPerSecond and BytesPerSecond are those of the last whole second.
	RecordsPerSecond, BytesPerSecond float64
	// HeldBy names the limit that has refused a post within the last heldRetry, or is "".
	// It is "drain" while the lane is drained.
	HeldBy string
	// Keys counts the idempotency keys that are within their window.
	Keys int
	// Problem says why the cluster cannot take posts yet, or is "".
	Problem string
}

// meter counts what a receiver stores, by the second of the term.
type meter struct {
	second    int64
	now, last struct{ records, bytes int }
	heldBy    string
	heldAt    time.Time
}

// meterOf returns a receiver's meter, moved to the present second. The caller holds w.mu.
func (w *Writer) meterOf(receiver string) *meter {
	m := w.meters[receiver]
	if m == nil {
		m = &meter{}
		w.meters[receiver] = m
	}
	second := int64(time.Since(w.began) / time.Second)
	for range min(second-m.second, 2) {
		m.last, m.now.records, m.now.bytes = m.now, 0, 0
	}
	m.second = second
	return m
}

func (w *Writer) count(receiver string, records, bytes int) {
	lane := strconv.Itoa(int(w.cfg.Lane))
	w.cfg.Metrics.records.WithLabelValues(receiver, lane).Add(float64(records))
	w.cfg.Metrics.bytes.WithLabelValues(receiver, lane).Add(float64(bytes))
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.meterOf(receiver)
	m.now.records += records
	m.now.bytes += bytes
}

func (w *Writer) hold(receiver, by string) {
	w.cfg.Metrics.limited.WithLabelValues(receiver, by).Inc()
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.meterOf(receiver)
	m.heldBy, m.heldAt = by, time.Now()
}

// Status describes a receiver.
func (w *Writer) Status(receiver string) Status {
	var s Status
	if limits, known := w.cfg.Limits(receiver); known {
		s.Keys, _ = w.log.Receipts(w.posted(receiver, limits))
	}
	switch {
	case w.lacksVersion():
		if time.Since(w.began) > leaderWait { // a new cluster needs less, and its posts wait
			s.Problem = unrecorded
		}
	case w.log.TakesPosts() != nil:
		s.Problem = tooNew
	}
	if reason, _ := w.log.Held(); reason == hold.Drain {
		s.HeldBy = reason
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.meterOf(receiver)
	s.RecordsPerSecond, s.BytesPerSecond = float64(m.last.records), float64(m.last.bytes)
	if s.HeldBy == "" && time.Since(m.heldAt) < heldRetry {
		s.HeldBy = m.heldBy
	}
	return s
}

// Metrics are those of all HTTP receivers of a node.
type Metrics struct {
	headerChanges                *prometheus.CounterVec
	requests, repeats, forwarded *prometheus.CounterVec
	records, bytes, limited      *prometheus.CounterVec
	seconds                      *prometheus.HistogramVec
	refused                      *prometheus.CounterVec
	recent                       *refusalRuns
}

// NewMetrics registers the metrics. reg may be nil.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	s := &metrics.Shared{Registerer: reg}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return metrics.Share(s, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, append([]string{"receiver"}, labels...)))
	}
	return &Metrics{
		requests:      counter("forebay_posts_total", "HTTP requests that this node responded to, by status code.", "code"),
		refused:       counter("forebay_posts_refused_total", "HTTP requests to store records that this node rejected, by status code.", "code"),
		headerChanges: counter("forebay_post_header_changes_total", "HTTP requests with CSV stored as text whose header row differed from the topic's previous header row."),
		repeats:       counter("forebay_posts_repeated_total", "HTTP requests that received status 200 because their idempotency key had already been stored."),
		forwarded:     counter("forebay_posts_forwarded_total", "Attempts to forward an HTTP request to another node."),
		limited:       counter("forebay_posts_limited_total", "HTTP requests that this node, as a lane's leader, rejected because a limit was reached.", "limit"),
		records:       counter("forebay_posted_records_total", "Records received over HTTP that this node stored as a lane's leader.", "lane"),
		bytes:         counter("forebay_posted_bytes_total", "Bytes of keys and values received over HTTP that this node stored as a lane's leader.", "lane"),
		seconds: metrics.Share(s, prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "forebay_post_duration_seconds", Help: "Time from receiving the headers of an HTTP request to responding with status 200, in seconds.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 16),
		}, []string{"receiver"})),
		recent: &refusalRuns{},
	}, s.Err()
}
