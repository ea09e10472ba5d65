package peer

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/base/metrics"
)

// hubMetrics are always counted, and exported only with a registerer. Labels are bounded: they are
// ids from the address book, or constants.
type hubMetrics struct {
	unregister func()

	handshakes *prometheus.CounterVec
	refusals   *prometheus.CounterVec
	calls      *prometheus.CounterVec
	rpcs       *prometheus.CounterVec
	bytes      *prometheus.CounterVec
	validUntil prometheus.Gauge
	peers      *peerCollector
	flows      map[purpose]*flow
}

// flow counts the bytes of streams of one purpose.
type flow struct{ sent, received prometheus.Counter }

func newMetrics(reg prometheus.Registerer, h *Hub) (*hubMetrics, error) {
	vec := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	m := &hubMetrics{
		handshakes: vec("forebay_peer_handshakes_total",
			"Handshakes with peers, by direction and result.", "direction", "result"),
		refusals: vec("forebay_peer_refusals_total",
			"Handshakes rejected by either side, by direction and reason.", "direction", "reason"),
		calls: vec("forebay_peer_calls_total", "Control calls between nodes, by direction, kind and result.",
			"direction", "kind", "result"),
		rpcs: vec("forebay_peer_rpcs_refused_total",
			"Raft RPCs rejected because of the identity of the data directory at the other end.", "lane", "direction", "rpc"),
		bytes: vec("forebay_peer_bytes_total", "Bytes exchanged with peers after the handshake.",
			"direction", "purpose"),
		validUntil: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "forebay_peer_certificate_valid_until_timestamp_seconds",
			Help: "Expiry of this node's certificate as a Unix timestamp, or 0 without TLS.",
		}),
		peers: &peerCollector{of: h},
		flows: map[purpose]*flow{},
	}
	for _, p := range []purpose{forRaft, forControl} {
		m.flows[p] = &flow{
			sent:     m.bytes.WithLabelValues("out", p.String()),
			received: m.bytes.WithLabelValues("in", p.String()),
		}
	}
	var err error
	m.unregister, err = metrics.Register(reg,
		m.handshakes, m.refusals, m.calls, m.rpcs, m.bytes, m.validUntil, m.peers)
	if err != nil {
		return nil, errors.Join(errors.New("registering the peer metrics"), err)
	}
	return m, nil
}

func (m *hubMetrics) certificate(notAfter time.Time) { m.validUntil.Set(float64(notAfter.Unix())) }

func (m *hubMetrics) refused(direction string, r *Refusal) {
	m.handshakes.WithLabelValues(direction, "refused").Inc()
	m.refusals.WithLabelValues(direction, r.Code.String()).Inc()
}

func (m *hubMetrics) call(direction, kind string, err error) {
	result := "ok"
	if err != nil {
		result = "error"
	}
	m.calls.WithLabelValues(direction, kind, result).Inc()
}

func (m *hubMetrics) flow(p purpose) *flow { return m.flows[p] }

// peerCollector reads the address book and the open streams at each scrape.
type peerCollector struct{ of *Hub }

var (
	descReachable = prometheus.NewDesc("forebay_peer_reachable",
		"1 if the last attempt to contact the peer succeeded.", []string{"peer"}, nil)
	descSkew = prometheus.NewDesc("forebay_peer_clock_skew_seconds",
		"Seconds by which the peer's clock is ahead of this node's clock.", []string{"peer"}, nil)
	descStreams = prometheus.NewDesc("forebay_peer_streams", "Open streams between this node and its peers, by direction and purpose.",
		[]string{"direction", "purpose"}, nil)
)

// Describe implements prometheus.Collector.
func (c *peerCollector) Describe(out chan<- *prometheus.Desc) {
	out <- descReachable
	out <- descSkew
	out <- descStreams
}

// Collect implements prometheus.Collector.
func (c *peerCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, v float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v, labels...)
	}
	for _, s := range c.of.addresses.statuses() {
		reachable := 0.0
		if s.Reachable {
			reachable = 1
		}
		gauge(descReachable, reachable, s.Node)
		gauge(descSkew, s.Skew.Seconds(), s.Node)
	}
	for _, p := range []purpose{forRaft, forControl} {
		gauge(descStreams, float64(c.of.streams.total(p, true)), "in", p.String())
		gauge(descStreams, float64(c.of.streams.total(p, false)), "out", p.String())
	}
}
