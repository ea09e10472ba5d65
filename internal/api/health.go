package api

import (
	"slices"

	"forebay/internal/notice"
)

// KeepProblems keeps only the problems and the acknowledged warnings that pass a test. It does not
// modify the lists, which copies of the status may share.
func (s *Status) KeepProblems(test func(Finding) bool) {
	fails := func(f Finding) bool { return !test(f) }
	s.Problems = slices.DeleteFunc(slices.Clone(s.Problems), fails)
	s.Acknowledged = slices.DeleteFunc(slices.Clone(s.Acknowledged), fails)
}

// Concerns reports whether a finding affects a lane. Those of the node and the cluster affect all lanes.
func (f Finding) Concerns(lane uint32) bool {
	return len(f.Lanes) == 0 || slices.Contains(f.Lanes, lane)
}

// UnansweredStatus stands in for a status that a client could not get. Its one problem is err.
func UnansweredStatus(err error) Status {
	return Status{
		Reasons:  []string{err.Error()},
		Problems: []Finding{NewFinding("", nil, notice.Notice{Code: notice.NoAnswer, Message: err.Error()})},
		Lanes:    []Lane{},
	}
}

// Health is the response of /-/healthy.
type Health struct {
	Status string `json:"status"`
}

// Readiness is the response of /-/ready. A client without read access only learns whether the node
// is ready.
type Readiness struct {
	Ready    bool      `json:"ready"`
	Reasons  []string  `json:"reasons"`
	Problems []Finding `json:"problems"`
}
