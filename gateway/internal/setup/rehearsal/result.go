package rehearsal

import (
	"cmp"
	"maps"
	"slices"
)

// Result is the outcome of a sink's rehearsal. Its texts may quote records.
type Result struct {
	// Compared counts the records that were compared with the destination, and Differing those of them
	// that differ.
	Compared    int          `json:"compared"`
	Differing   int          `json:"differing"`
	Differences []Difference `json:"differences,omitempty"`
	// Doubtful has what seems to differ, although other records may explain it. Those records count as
	// uncompared.
	Doubtful []Difference `json:"doubtful,omitempty"`
	// Uncompared accounts for the other sampled records, starting with the most common reason.
	Uncompared []Uncompared `json:"uncompared,omitempty"`
	// Unfilled names the columns that have stored values, although the sink would not write them. Those
	// values may belong to an application, and were not compared.
	Unfilled []string `json:"unfilledColumns,omitempty"`

	// IsEmpty is true if the destination has no data for any of the records.
	IsEmpty bool `json:"-"`
}

// Uncompared counts the records that were not compared for one reason.
type Uncompared struct {
	Records int    `json:"records"`
	Reason  string `json:"reason"`
}

// Kind says how a record differs.
type Kind string

// The kinds.
const (
	// Value means that a column has another value than the sink would write.
	Value Kind = "value"
	// Missing means that no row has the key that the sink would write.
	Missing Kind = "missing"
	// NotDeleted means that a row exists which the sink would have deleted.
	NotDeleted Kind = "notDeleted"
	// Refused means that the sink would refuse a record which the connector has accepted.
	Refused Kind = "refused"
)

// Difference is one way in which some records differ.
type Difference struct {
	Kind Kind `json:"kind"`
	// Table is "" for files.
	Table   string `json:"table,omitempty"`
	Column  string `json:"column,omitempty"`
	Records int    `json:"records"`

	// The remaining fields describe one of the records.
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Stored    string `json:"stored,omitempty"`
	Sink      string `json:"sink,omitempty"`
	// Reason is that of a refusal.
	Reason string `json:"reason,omitempty"`
}

func (r *rehearsal) result() Result {
	result := Result{Unfilled: slices.Sorted(maps.Keys(r.unfilled)), IsEmpty: len(r.tables) > 0 && r.isEmpty()}
	excuses := map[string]int{}
	for _, s := range r.records {
		switch {
		case len(s.differences) > 0:
			result.Compared++
			result.Differing++
			result.Differences = s.addTo(result.Differences, s.differences)
		case s.isCompared && len(s.doubtful) == 0:
			result.Compared++
		default:
			excuses[s.excuse]++
			result.Doubtful = s.addTo(result.Doubtful, s.doubtful)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(excuses)) {
		result.Uncompared = append(result.Uncompared, Uncompared{Records: excuses[reason], Reason: reason})
	}
	slices.SortStableFunc(result.Uncompared, func(a, b Uncompared) int { return cmp.Compare(b.Records, a.Records) })
	slices.SortStableFunc(result.Differences, func(a, b Difference) int { return cmp.Compare(b.Records, a.Records) })
	return result
}

// addTo counts a record once for each of its differences, and makes it their example.
func (s *sampled) addTo(all, own []Difference) []Difference {
	for _, d := range own {
		d.Topic, d.Partition, d.Offset, d.Records = s.Topic, s.Partition, s.Offset, 1
		i := slices.IndexFunc(all, func(known Difference) bool {
			return known.Kind == d.Kind && known.Table == d.Table && known.Column == d.Column
		})
		if i < 0 {
			all = append(all, d)
		} else if known := &all[i]; known.Topic != d.Topic || known.Partition != d.Partition || known.Offset != d.Offset {
			d.Records += known.Records
			*known = d
		}
	}
	return all
}
