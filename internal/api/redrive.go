package api

// Redrive is the request body of parked/redrive. Set either IDs or All.
type Redrive struct {
	Lane uint32   `json:"lane"`
	IDs  []uint64 `json:"ids,omitempty"`
	// All selects all parked records in the lane or, if Sink is set, all parked records of that
	// sink in the lane.
	All  bool   `json:"all,omitempty"`
	Sink string `json:"sink,omitempty"`
}

// Redriven is the response of parked/redrive.
type Redriven struct {
	Redriven int `json:"redriven"`
	// Left is the number of selected records that remain parked. Why explains the reason for one of
	// them.
	Left int    `json:"left"`
	Why  string `json:"why,omitempty"`
}
