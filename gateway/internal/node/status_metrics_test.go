package node

import (
	"testing"

	"forebay/internal/test/await"
)

// This test is not parallel. Its thousands of partitions would starve the nodes of other tests.
func TestSeriesStayBoundedWithManyPartitions(t *testing.T) {
	count := func(partitions int32, node string) (series int) {
		b := newBroker(t, partitions, "clicks")
		p := newPlace(t, b, "clicks")
		p.node = node
		r := p.up()
		b.produce("clicks", 0, "a")
		r.awaitDelivered("files", 1)
		await.That(t, "the lag of all partitions", func() bool {
			return len(r.metricLabel("forebay_receiver_lag_records", "partition")) == int(partitions)
		})
		families, err := r.services.metrics.Gatherer().Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, family := range families {
			series += len(family.GetMetric())
		}
		r.stop()
		return series
	}
	// The margin is for series that appear with their first event.
	few := count(1, "")
	if many := count(5000, ""); many > few+20 {
		t.Errorf("%d series with 5,000 partitions, and %d with one", many, few)
	}
	if all := count(1001, "lagSeries = 0"); all < few+1000-20 {
		t.Errorf("%d series with 1,001 partitions and no bound, and %d with one", all, few)
	}
}
