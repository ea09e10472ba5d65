package node

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/config"
	"forebay/receiver"
)

// nameReceiver sets a receiver apart from the others: in the log, in its group, in metrics and in
// messages. The default receiver keeps the names that it had in 0.2.
func (local *localLane) nameReceiver(from config.Source, settings *receiver.Config) {
	settings.KeyPrefix = from.Key("kafka")
	if from.Table != "receiver" {
		settings.Logger = settings.Logger.With("receiver", from.Name)
	}
	if settings.Prefix = from.Prefix(); settings.Prefix == "" {
		return
	}
	// Two receivers in one group then see each other as two gateways, and one of them stays out.
	settings.LogID += "." + from.Name
	settings.InstanceID = receiver.InstanceID(local.config.Node.Gateway+"."+from.Name, settings.Lane)
	settings.Registerer = prometheus.WrapRegistererWith(prometheus.Labels{"receiver": from.Name}, local.namedMetrics.in(local.metrics))
}

// namedMetrics holds the series that have the label receiver. A registry wants the same labels for
// all series of a name, and those of the default receiver lack that one.
type namedMetrics struct {
	once     sync.Once
	registry *prometheus.Registry
}

// in returns the registry of these series, which outer shows too.
func (m *namedMetrics) in(outer prometheus.Registerer) *prometheus.Registry {
	m.once.Do(func() {
		m.registry = prometheus.NewRegistry()
		outer.MustRegister(m)
	})
	return m.registry
}

// Describe describes nothing, so that the outer registry does not compare labels.
func (*namedMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (m *namedMetrics) Collect(out chan<- prometheus.Metric) { m.registry.Collect(out) }
