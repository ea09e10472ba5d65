package metrics

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// All is the value of a label in a series that sums all its values. No topic has this name.
const All = "(all)"

// Bounded limits the number of series that one gauge has in each lane. The function most returns
// the limit, or 0 for none. If a lane has too many series, they are summed over the first of the
// labels. If there are still too many, they are summed over the next label too. The sum of all
// series stays the same.
func Bounded(from prometheus.Gatherer, gauge string, most func() int, labels ...string) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := from.Gather()
		limit := most()
		for _, family := range families {
			if family.GetName() != gauge || limit == 0 || len(family.GetMetric()) <= limit {
				continue
			}
			var kept []*dto.Metric
			for _, series := range grouped(family.GetMetric(), func(label string) bool { return label == "lane" }) {
				for _, label := range labels {
					if len(series) > limit {
						series = sumOver(series, label)
					}
				}
				kept = append(kept, series...)
			}
			family.Metric = kept
		}
		return families, err
	})
}

// grouped groups the series that agree in some labels. The groups keep the order of the series.
func grouped(all []*dto.Metric, by func(label string) bool) (groups [][]*dto.Metric) {
	index := map[string]int{}
	for _, series := range all {
		var key strings.Builder
		for _, pair := range series.GetLabel() {
			if by(pair.GetName()) {
				key.WriteString(pair.GetName() + "=" + pair.GetValue() + "\x00")
			}
		}
		i, known := index[key.String()]
		if !known {
			i, groups = len(groups), append(groups, nil)
			index[key.String()] = i
		}
		groups[i] = append(groups[i], series)
	}
	return groups
}

func sumOver(all []*dto.Metric, label string) (sums []*dto.Metric) {
	for _, group := range grouped(all, func(name string) bool { return name != label }) {
		pairs := slices.Clone(group[0].GetLabel()) // the gauge owns the originals
		for i, pair := range pairs {
			if pair.GetName() == label {
				pairs[i] = &dto.LabelPair{Name: &label, Value: new(All)}
			}
		}
		sums = append(sums, &dto.Metric{Label: pairs, Gauge: Sum.combineGauges(group)})
	}
	return sums
}
