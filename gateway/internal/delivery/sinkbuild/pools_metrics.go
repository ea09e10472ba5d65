package sinkbuild

import (
	"strconv"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
)

func poolMetric(name, help string, more ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, append([]string{"server", "database", "user"}, more...), nil)
}

var (
	poolConnections = poolMetric("forebay_pool_connections", "Number of connections in a pool, by state: busy or idle.", "state")
	poolLimit       = poolMetric("forebay_pool_max_connections", "The limit of a connection pool.")
	poolWaiting     = poolMetric("forebay_pool_waiting_requests", "Number of requests that are waiting for a connection.")
	poolWaited      = poolMetric("forebay_pool_wait_seconds_total", "Total time that requests have waited for a connection.")
)

// Describe is part of [prometheus.Collector].
func (*Pools) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{poolConnections, poolLimit, poolWaiting, poolWaited} {
		out <- desc
	}
}

// Collect is part of [prometheus.Collector].
func (p *Pools) Collect(out chan<- prometheus.Metric) {
	for key, usage := range p.shared.Usage() {
		send := func(desc *prometheus.Desc, kind prometheus.ValueType, value float64, more ...string) {
			out <- prometheus.MustNewConstMetric(desc, kind, value, append([]string{label(key.Server), label(key.Database), label(key.User)}, more...)...)
		}
		send(poolConnections, prometheus.GaugeValue, float64(usage.Busy), "busy")
		send(poolConnections, prometheus.GaugeValue, float64(usage.Idle), "idle")
		send(poolLimit, prometheus.GaugeValue, float64(usage.Limit))
		send(poolWaiting, prometheus.GaugeValue, float64(usage.Waiting))
		send(poolWaited, prometheus.CounterValue, usage.Waited.Seconds())
	}
}

// label quotes a name that is not UTF-8, which a percent-encoded dsn allows and Prometheus does not.
func label(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	return strconv.Quote(name)
}
