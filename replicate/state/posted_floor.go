package state

import (
	"strconv"
	"time"

	"forebay/internal/record"
)

const (
	// postedFloorKey names the administrative value that holds [State.PostedFloor].
	postedFloorKey = "posted.floor"
	// maxFloorClock is the year 2112 in microseconds. A later clock is broken. Offsets stay well
	// below 2^53, up to which a reader of JSON keeps numbers exact.
	maxFloorClock = 1 << 52
)

// PostedFloor is the lowest offset for a new posted record. It is 0 until the log loses its end.
func (s *State) PostedFloor() int64 { return s.number(postedFloorKey, record.MaxOffset/2) }

// PostedEnd is above every posted offset that the state knows. It is 0 if the log has no posted
// topic and no floor.
func (s *State) PostedEnd() int64 {
	end := s.PostedFloor()
	for _, t := range s.topics {
		if t.id == record.PostedTopicID() {
			for _, p := range t.partitions {
				end = max(end, p.next, 1)
			}
		}
	}
	return end
}

// RaisePostedFloor returns the entry that precedes a Skip, or false if the state has no room for
// it. seen is above every posted offset that is readable in the lost entries.
//
// The floor is the wall clock in microseconds. No partition takes a million records a second for
// long. So the clock is also above any unreadable offsets that were counted from an earlier floor.
// If the clock is not above the known offsets, the floor is postedLeap above them instead.
func (s *State) RaisePostedFloor(now time.Time, seen int64) (Set, bool) {
	seen = max(seen, s.PostedEnd())
	floor := now.UnixMicro()
	if floor <= max(seen, postedLeap) || floor > maxFloorClock {
		floor = seen + postedLeap
	}
	_, known := s.values[postedFloorKey]
	return Set{Key: postedFloorKey, Value: strconv.FormatInt(floor, 10)}, known || len(s.values) < maxValues
}
