package metrics

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
)

func TestBoundedSumsOnlyWhereThereAreTooMany(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	lag := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "lag", Help: "Lag."}, []string{"lane", "partition", "topic"})
	registry.MustRegister(lag)
	for lane, topics := range []string{"ab", "aab", "abc"} {
		for i, topic := range topics {
			lag.WithLabelValues(fmt.Sprint(lane), fmt.Sprint(i), string(topic)).Set(10)
		}
	}
	want := []string{"0 0 a 10", "0 1 b 10", "1 (all) a 20", "1 (all) b 10", "2 (all) (all) 30"}
	for range 2 { // a scrape must not change the gauge
		families, err := Bounded(registry, "lag", func() int { return 2 }, "partition", "topic").Gather()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, series := range families[0].GetMetric() {
			l := series.GetLabel()
			got = append(got, fmt.Sprint(l[0].GetValue(), " ", l[1].GetValue(), " ", l[2].GetValue(), " ", series.GetGauge().GetValue()))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
}
