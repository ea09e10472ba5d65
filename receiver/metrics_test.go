package receiver

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// TestLanesOfOneProcessShareARegistry: a node may lead several lanes, and may win the lead of each
// lane many times.
func TestLanesOfOneProcessShareARegistry(t *testing.T) {
	reg := prometheus.NewRegistry()
	for range 2 {
		for lane := range uint32(3) {
			cfg := Config{Brokers: []string{"x"}, Group: "g", Topics: []string{"t"}, Lane: lane, Lanes: 3, Registerer: reg}
			r, err := New(cfg, newMemLog(t))
			if err != nil {
				t.Fatal(err)
			}
			r.metrics.records.Add(float64(lane))
			r.metrics.lag.WithLabelValues("t", "0").Set(1)
		}
	}
	if n, err := testutil.GatherAndCount(reg, "forebay_receiver_records_total", "forebay_receiver_lag_records"); err != nil || n != 6 {
		t.Errorf("%d series of two metrics, want 6: %v", n, err)
	}
}
