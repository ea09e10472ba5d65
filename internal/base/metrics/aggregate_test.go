package metrics

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
)

func TestOverLanesAppliesEachRule(t *testing.T) {
	registry, labels := prometheus.NewPedanticRegistry(), []string{"lane", "sink"}
	fill := func(set func(value float64, labels ...string)) {
		set(2, "0", "a")
		set(5, "1", "a")
		set(1, "1", "b")
	}
	for _, name := range []string{"cursor", "highest", "lowest", "sum", "without_rule"} {
		gauge := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name}, labels)
		registry.MustRegister(gauge)
		fill(func(value float64, labels ...string) { gauge.WithLabelValues(labels...).Set(value) })
	}
	for _, name := range []string{"each_seconds", "mean_seconds", "overall_seconds"} {
		histogram := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Buckets: []float64{3}}, labels)
		registry.MustRegister(histogram)
		fill(func(value float64, labels ...string) { histogram.WithLabelValues(labels...).Observe(value) })
	}
	refused := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "refused_total"}, []string{"lane", "sink", "policy"})
	cuts := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "cuts_total"}, []string{"lane"})
	registry.MustRegister(refused, cuts)
	fill(func(value float64, labels ...string) { refused.WithLabelValues(append(labels, "park")...).Add(value) })
	refused.WithLabelValues("0", "a", "drop").Inc()
	cuts.WithLabelValues("0").Inc()

	rules := Rules{
		"cursor": Omit, "highest": Max, "lowest": Min, "sum": Sum,
		"each_seconds": Sum, "mean_seconds": SumWithoutBuckets, "overall_seconds": SumOverSinks,
	}
	const want = `cuts_total{lane="0"} 1
each_seconds_bucket{sink="a",le="3"} 1
each_seconds_bucket{sink="a",le="+Inf"} 2
each_seconds_sum{sink="a"} 7
each_seconds_count{sink="a"} 2
each_seconds_bucket{sink="b",le="3"} 1
each_seconds_bucket{sink="b",le="+Inf"} 1
each_seconds_sum{sink="b"} 1
each_seconds_count{sink="b"} 1
highest{sink="a"} 5
highest{sink="b"} 1
lowest{sink="a"} 2
lowest{sink="b"} 1
mean_seconds_bucket{sink="a",le="+Inf"} 2
mean_seconds_sum{sink="a"} 7
mean_seconds_count{sink="a"} 2
mean_seconds_bucket{sink="b",le="+Inf"} 1
mean_seconds_sum{sink="b"} 1
mean_seconds_count{sink="b"} 1
overall_seconds_bucket{sink="(all)",le="3"} 2
overall_seconds_bucket{sink="(all)",le="+Inf"} 3
overall_seconds_sum{sink="(all)"} 8
overall_seconds_count{sink="(all)"} 3
refused_total{policy="drop",sink="a"} 1
refused_total{policy="park",sink="a"} 7
refused_total{policy="park",sink="b"} 1
sum{sink="a"} 7
sum{sink="b"} 1
without_rule{lane="0",sink="a"} 2
without_rule{lane="1",sink="a"} 5
without_rule{lane="1",sink="b"} 1
`
	for range 2 { // a scrape must not change the metrics
		if diff := cmp.Diff(want, samplesOf(t, OverLanes(registry, rules))); diff != "" {
			t.Error(diff)
		}
	}
}

// samplesOf returns a scrape in the text format, without comments.
func samplesOf(t *testing.T, from prometheus.Gatherer) string {
	t.Helper()
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var text, samples strings.Builder
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(&text, family); err != nil {
			t.Fatal(err)
		}
	}
	for line := range strings.Lines(text.String()) {
		if !strings.HasPrefix(line, "#") {
			samples.WriteString(line)
		}
	}
	return samples.String()
}
