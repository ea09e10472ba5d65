package api

import (
	"slices"

	"forebay/internal/notice"
)

// ProblemsOf returns the problems that concern a lane, worst first. They include those of the node
// and of the cluster. The list is nil only if Problems is nil.
func (s Status) ProblemsOf(lane uint32) []Finding {
	return slices.DeleteFunc(slices.Clone(s.Problems), func(f Finding) bool {
		return len(f.Lanes) > 0 && !slices.Contains(f.Lanes, lane)
	})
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
