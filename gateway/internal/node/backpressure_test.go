package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

func (r *running) backpressure(lane int) api.Backpressure {
	if shown := r.Status().Lanes[lane].Intake.Backpressure; shown != nil {
		return *shown
	}
	return api.Backpressure{}
}

// metricLabel returns a label's values in the series of a metric.
func (r *running) metricLabel(metric, label string) (values []string) {
	families, err := r.metrics.Gather()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			for _, pair := range series.GetLabel() {
				if family.GetName() == metric && pair.GetName() == label {
					values = append(values, pair.GetValue())
				}
			}
		}
	}
	return values
}

func TestTheSlowestSinkAtWorkHoldsTheIntake(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	var dead atomic.Bool
	p.with(&fakeSink{name: "slow", deliver: func(context.Context, record.Batch) error {
		if dead.Load() {
			return errors.New("the destination is down")
		}
		return nil
	}})
	p.sinks += "[receiver.backpressure]\nenabled = true\ninitialRate = 10\nminRate = 1\n" +
		"[sinks.slow]\nmaxRate = 5\n[sinks.slow.stdout]\n" + p.fileSink("slower", "maxRate = 1\nbackpressure = false")
	all := numbers(0, 2000)
	b.produce("clicks", 0, all...)
	r := p.up()
	await.That(t, "the slow sink to hold the intake", func() bool {
		shown := r.backpressure(0)
		return shown.Sink == "slow" && shown.Measured && r.lane0().Intake.HeldBy == "backpressure" &&
			slices.Equal(r.metricLabel("forebay_backpressure_limit_records_per_second", "sink"), []string{"slow"})
	}, func() string { return fmt.Sprintf("%+v", r.backpressure(0)) })
	if shown, next := r.backpressure(0), r.lane0().Partitions[0].Next; shown.Rate > 5.01 || next >= 2000 {
		t.Errorf("%d records were taken in at %+v", next, shown)
	}
	dead.Store(true)
	r.awaitDelivered("files", 2000)
	r.stop()
	p.wantValues("files", all)
}

func TestOneDecisionForAllLanes(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	for _, p := range c.places {
		p.sinks = "[receiver.backpressure]\nenabled = true\ninitialRate = 30\nminRate = 3\n[sinks.files]\nmaxRate = 30\n" + p.sinks
	}
	c.start()
	c.awaitReady()
	c.produce(0, 3000)
	// A lane sees a total rate well above its own only if the rate was decided for all lanes.
	agreed := func(nodes ...*running) func() bool {
		return func() bool {
			lanes := 0
			for _, n := range nodes {
				for k := range 3 {
					if s := n.backpressure(k); s.Measured && s.Rate > 1.2*s.LaneRate && s.Rate < 31 {
						lanes++
					}
				}
			}
			return lanes == 3
		}
	}
	await.That(t, "all lanes to share one rate", agreed(c.nodes...))
	first := max(0, c.leaders()[0])
	c.nodes[first].stop()
	await.That(t, "the next leader of lane 0 to decide", agreed(slices.Delete(slices.Clone(c.nodes), first, first+1)...))
	if len(c.delivered()) == 0 {
		t.Error("nothing was delivered")
	}
}

// allowed adds up the lanes' rates on a node, as the dashboard does.
func (r *running) allowed() (sum float64) {
	families, err := r.metrics.Gather()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			if family.GetName() == "forebay_backpressure_limit_records_per_second" {
				sum += series.GetGauge().GetValue()
			}
		}
	}
	return sum
}

func TestBackpressureStaysBelowAnOperatorsLimit(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	for _, p := range c.places {
		p.sinks = "[receiver.backpressure]\nenabled = true\ninitialRate = 300\n" + p.sinks
	}
	c.start()
	c.awaitReady()
	await.That(t, "a limit to be set", func() bool {
		_, err := c.nodes[0].LimitRate(t.Context(), "ada", "", new(int64(30)), 0)
		return err == nil
	})
	c.produce(0, 6000)
	var sum float64
	await.That(t, "the limit to hold all lanes, and to bound their rates", func() bool {
		lanes := 0
		sum = 0
		for _, n := range c.nodes {
			sum += n.allowed()
			for k := range 3 {
				if s := n.backpressure(k); s.Measured && s.Rate <= 30 && n.Status().Lanes[k].Intake.HeldBy == "maxRate" {
					lanes++
				}
			}
		}
		return lanes == 3 && sum < 30.01
	}, func() string { return fmt.Sprintf("%+v", sum) })
}
