package api

import (
	"cmp"
	"fmt"

	"forebay/internal/notice"
)

// States of SinkRewind.
const (
	RewindIncomplete = "incomplete"
	RewindWaiting    = "waiting"
	RewindResumed    = "resumed"
)

// SinkRewind is the progress of a rewound sink in one lane.
type SinkRewind struct {
	State string `json:"state"`
	// Batches is the number of batches to redeliver. Done is the number that the sink has already
	// received.
	Batches uint64 `json:"batches"`
	Done    uint64 `json:"done"`
	// Next is the command to run again if it was interrupted or has stopped. It is omitted if the
	// operator is to delete the rows and resume the sink.
	Next string `json:"next,omitempty"`
	// Unchecked is true if the sink is waiting, and cannot check its destination for the records that
	// will be redelivered, so that a resume has to accept repeats. It is set only in lane 0.
	Unchecked bool `json:"unchecked,omitempty"`
}

// MappingChange records where a sink started to use a new mapping.
type MappingChange struct {
	Sink string `json:"sink"`
	// FirstBatches lists the first batch with the new mapping in each lane, such as "0-42,1-40".
	FirstBatches string `json:"firstBatches"`
}

// Add sums up the lanes. The state is that of the lane that has come least far.
func (r *SinkRewind) Add(lane *SinkRewind) {
	if lane == nil {
		return
	}
	r.Batches, r.Done = r.Batches+lane.Batches, r.Done+lane.Done
	r.Next, r.Unchecked = cmp.Or(r.Next, lane.Next), r.Unchecked || lane.Unchecked
	if r.State == "" || r.State == RewindResumed || lane.State == RewindIncomplete {
		r.State = lane.State
	}
}

// rewound returns the words for a problem that a rewind explains. Otherwise it returns its
// arguments.
func (t *sinkProblem) rewound(is, help string) (newIs, newHelp string) {
	switch r := t.rewind; {
	case t.code == notice.SinkPaused && r.Next != "":
		return "is paused in an unfinished repair", "To finish it, run `" + r.Next + "` again, unless that command is still running."
	case (t.code == notice.SinkBlocked || t.code == notice.SinkFailed) && r.Next != "":
		return is + " in an unfinished repair", "Fix the cause, then run `" + r.Next + "` again."
	case t.code == notice.SinkPaused && r.State == RewindIncomplete:
		return "is only partly rewound", "Repeat the interrupted command, or undo the rewind with `forebay sinks rewind " + t.name + " --undo`."
	case t.code == notice.SinkPaused && r.State == RewindWaiting && r.Unchecked:
		return "has been rewound and is waiting to be resumed", "Before you resume the sink, delete any rows that will be redelivered and correct the mapping. " +
			"Forebay cannot check this destination, so the records that remain in it will be duplicated. " +
			"Then run `forebay sinks resume " + t.name + " --accept-repeats`."
	case t.code == notice.SinkPaused && r.State == RewindWaiting:
		return "has been rewound and is waiting to be resumed", "Before you resume the sink, delete the rows that will be redelivered and correct the mapping. " + help
	case t.code == notice.SinkBehind && r.State == RewindResumed:
		return fmt.Sprintf("has received %d of %d rewound batches", r.Done, r.Batches), help
	}
	return is, help
}
