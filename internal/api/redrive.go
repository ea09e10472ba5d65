package api

// Redrive is the body of parked/redrive. It has either IDs, or All.
type Redrive struct {
	Lane uint32   `json:"lane"`
	IDs  []uint64 `json:"ids,omitempty"`
	// All selects the lane's parked records, or with Sink those of one sink.
	All  bool   `json:"all,omitempty"`
	Sink string `json:"sink,omitempty"`
}

// Redriven is the answer of parked/redrive.
type Redriven struct {
	Redriven int `json:"redriven"`
	// Left counts the selected records that stay parked. Why gives the reason for one of them.
	Left int    `json:"left"`
	Why  string `json:"why,omitempty"`
}
