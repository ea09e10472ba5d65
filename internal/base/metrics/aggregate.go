package metrics

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Rule says how [OverLanes] combines the series that a metric has for one sink in several lanes.
type Rule int

const (
	// Sum adds up a counter, a gauge or a histogram.
	Sum Rule = iota + 1
	// Max selects the highest value of a gauge.
	Max
	// Min selects the lowest value of a gauge.
	Min
	// Omit leaves the metric out, because it has a meaning only within one lane.
	Omit
	// SumWithoutBuckets adds up a histogram, and keeps only its sum and its count.
	SumWithoutBuckets
	// SumOverSinks adds up a histogram over all sinks as well. The label sink is then [All].
	SumOverSinks
)

// Rules has the rule of each gauge and histogram with the labels lane and sink, by name.
type Rules map[string]Rule

// Of returns the rule of a metric, or false if it has none. Counters need no entry, because only
// their sum is a counter again.
func (r Rules) Of(name string) (Rule, bool) {
	if strings.HasSuffix(name, "_total") {
		return Sum, true
	}
	rule, found := r[name]
	return rule, found
}

// OverLanes removes the label lane from the metrics that also have the label sink, and combines
// their series by their rules. A metric without a rule keeps its series.
//
// The sum of a counter or histogram would appear to reset if one of its series were deleted, so
// those series must last as long as the process. See [Share].
func OverLanes(from prometheus.Gatherer, rules Rules) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := from.Gather()
		for _, family := range families {
			if rule, found := rules.Of(family.GetName()); found && isByLaneAndSink(family) {
				family.Metric = rule.apply(family.GetMetric())
			}
		}
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.GetMetric()) == 0 }), err
	})
}

func isByLaneAndSink(family *dto.MetricFamily) bool {
	has := func(label string) bool {
		return slices.ContainsFunc(family.GetMetric()[0].GetLabel(), func(pair *dto.LabelPair) bool { return pair.GetName() == label })
	}
	return len(family.GetMetric()) > 0 && has("lane") && has("sink")
}

func (r Rule) apply(all []*dto.Metric) (combined []*dto.Metric) {
	if r == Omit {
		return nil
	}
	distinguishes := func(label string) bool { return label != "lane" && (label != "sink" || r != SumOverSinks) }
	for _, group := range grouped(all, distinguishes) {
		series := r.combine(group)
		for _, pair := range group[0].GetLabel() {
			switch {
			case distinguishes(pair.GetName()):
				series.Label = append(series.Label, pair)
			case pair.GetName() == "sink":
				series.Label = append(series.Label, &dto.LabelPair{Name: pair.Name, Value: new(All)})
			}
		}
		combined = append(combined, series)
	}
	return combined
}

// combine returns one series without labels.
func (r Rule) combine(group []*dto.Metric) *dto.Metric {
	switch {
	case group[0].GetHistogram() != nil:
		return &dto.Metric{Histogram: r.combineHistograms(group)}
	case group[0].GetCounter() != nil:
		var sum float64
		for _, series := range group {
			sum += series.GetCounter().GetValue()
		}
		return &dto.Metric{Counter: &dto.Counter{Value: &sum}}
	}
	return &dto.Metric{Gauge: r.combineGauges(group)}
}

func (r Rule) combineGauges(group []*dto.Metric) *dto.Gauge {
	result := group[0].GetGauge().GetValue()
	for _, series := range group[1:] {
		switch value := series.GetGauge().GetValue(); r {
		case Max:
			result = max(result, value)
		case Min:
			result = min(result, value)
		default:
			result += value
		}
	}
	return &dto.Gauge{Value: &result}
}

// combineHistograms relies on all series of a metric having the same buckets.
func (r Rule) combineHistograms(group []*dto.Metric) *dto.Histogram {
	sum := &dto.Histogram{SampleCount: new(uint64), SampleSum: new(float64)}
	if r != SumWithoutBuckets {
		for _, bucket := range group[0].GetHistogram().GetBucket() {
			sum.Bucket = append(sum.Bucket, &dto.Bucket{UpperBound: bucket.UpperBound, CumulativeCount: new(uint64)})
		}
	}
	for _, series := range group {
		h := series.GetHistogram()
		*sum.SampleCount += h.GetSampleCount()
		*sum.SampleSum += h.GetSampleSum()
		for i, bucket := range sum.GetBucket() {
			*bucket.CumulativeCount += h.GetBucket()[i].GetCumulativeCount()
		}
	}
	return sum
}
