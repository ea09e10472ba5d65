package api

import "cmp"

// Redrive is the request body of parked/redrive. Set either IDs or All.
type Redrive struct {
	Lane uint32   `json:"lane"`
	IDs  []uint64 `json:"ids,omitempty"`
	// All selects all parked records in the lane or, if Sink is set, all parked records of that
	// sink in the lane.
	All  bool   `json:"all,omitempty"`
	Sink string `json:"sink,omitempty"`
	// KeepUnverified leaves a record parked if it cannot be compared with the later records of its row.
	KeepUnverified bool `json:"keepUnverified,omitempty"`
	// DryRun reports what the request would do, and changes nothing.
	DryRun bool `json:"dryRun,omitempty"`
}

// Redriven is the response of parked/redrive.
type Redriven struct {
	Redriven int `json:"redriven"`
	// Left is the number of selected records that remain parked. Why explains the reason for one of
	// them.
	Left int    `json:"left"`
	Why  string `json:"why,omitempty"`
	// Obsolete is the number of records that were discarded, because later records have replaced or
	// deleted their rows.
	Obsolete int `json:"obsolete,omitempty"`
	// Unverified is the number of records that could not be compared with the later records of their
	// rows. They are included in Redriven or, with keepUnverified, in Left. WhyUnverified explains the
	// reason for one of them.
	Unverified    int    `json:"unverified,omitempty"`
	WhyUnverified string `json:"whyUnverified,omitempty"`
}

// Plus adds the result of another lane or sink.
func (r Redriven) Plus(other Redriven) Redriven {
	return Redriven{
		Redriven: r.Redriven + other.Redriven, Obsolete: r.Obsolete + other.Obsolete,
		Left: r.Left + other.Left, Why: cmp.Or(r.Why, other.Why),
		Unverified: r.Unverified + other.Unverified, WhyUnverified: cmp.Or(r.WhyUnverified, other.WhyUnverified),
	}
}
