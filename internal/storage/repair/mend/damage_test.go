package mend

import (
	"errors"
	"testing"

	"forebay/internal/base/advice"
	"forebay/internal/storage/lanefile"
	"forebay/internal/storage/logfile"
)

// TestTheStatusOfARepairGivesNoAdvice: the advice in an error is for a node that has stopped.
func TestTheStatusOfARepairGivesNoAdvice(t *testing.T) {
	corrupt := &logfile.CorruptError{Dir: "d", Segment: "log/1", Offset: -1, Expected: "a", Found: "b"}
	stable := &lanefile.StableError{Path: "stable.db", What: "it is empty"}
	for want, err := range map[string]error{
		"opening: log is damaged: d/log/1: expected a, found b":                         advice.While(corrupt, "opening"),
		"cannot repair the log of lane 2: log is damaged: d/log/1: expected a, found b": &Error{Lane: 2, Err: corrupt},
		"cannot repair the log of lane 2; n2: away":                                     &Error{Lane: 2, Peers: []PeerError{{Node: "n2", Err: errors.New("away")}}},
		"cannot use stable.db, which stores the Raft term and vote: it is empty":        stable,
		"lane 2 of node n1: log is damaged: d/log/1: expected a, found b":               &RotError{Node: "n1", Lane: 2, Damage: []*logfile.CorruptError{corrupt, corrupt}},
		"no advice": errors.New("no advice"),
	} {
		if got := advice.Summary(err); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
