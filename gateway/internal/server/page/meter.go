package page

import "slices"

// rateWindow is the least time over which a rate is taken, in milliseconds.
const rateWindow = 10_000

// period is a span of time. It includes from, but not to.
type period struct{ from, to int64 }

// ratePeriod returns the time of which rates are shown. It leaves out the newest interval, whose
// batch is not cut yet.
func ratePeriod(now, interval int64) period {
	return period{now - interval - max(2*interval, rateWindow), now - interval}
}

// meter holds the recent records of a topic or a sink. It is far smaller than a series.
type meter struct {
	spreads []spread
	// blindUntil is the end of the last time whose records could not be counted.
	blindUntil int64
}

// spread is a number of records that came evenly over a period.
type spread struct {
	period
	records int64
}

// add drops what ends before shown, the present ratePeriod.
func (m *meter) add(shown, over period, records int64) {
	m.forget(shown)
	if over.to > shown.from && records > 0 {
		m.spreads = append(m.spreads, spread{period{min(over.from, over.to-1), over.to}, records})
	}
}

func (m *meter) forget(shown period) {
	m.spreads = slices.DeleteFunc(m.spreads, func(s spread) bool { return s.to <= shown.from })
	if len(m.spreads) == 0 {
		m.spreads = nil // the meter of a deleted topic stays forever
	}
}

// rate returns the records per second, or false if some of them could not be counted.
func (m *meter) rate(shown period) (float64, bool) {
	var records float64
	for _, s := range m.spreads {
		overlap := max(min(s.to, shown.to)-max(s.from, shown.from), 0)
		records += float64(s.records) * float64(overlap) / float64(s.to-s.from)
	}
	return records * 1000 / float64(shown.to-shown.from), m.blindUntil <= shown.from
}
