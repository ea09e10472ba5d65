// Package statustest builds the statuses of imaginary gateways, for tests of the status view and of
// the commands that print it. Each call returns a new value that the test may modify.
package statustest

import (
	"fmt"
	"time"

	"forebay/internal/api"
)

// ManyLanes returns the status of three healthy lanes that are ingesting and delivering.
func ManyLanes() api.Status {
	success := time.Date(2026, 3, 1, 12, 30, 5, 10e6, time.UTC)
	s := api.Status{Gateway: "clicks", Node: "n1", Version: "0.2.0", LogID: "01020300", Ready: true, Reasons: []string{}}
	for k := range uint32(3) {
		leader := fmt.Sprintf("n%d", k+1)
		lane := api.Lane{
			Lane: k, Role: api.RoleFollower, Leader: leader, Preferred: leader, From: leader, Term: 7,
			Log:     api.Log{First: 1, Last: 90_000, Floor: 80_000, Bytes: int64(k+1) << 30},
			Intake:  api.Intake{RecordsPerSecond: 1700, BytesPerSecond: 1.7 * (1 << 20), Limit: 5000, HeldBy: "maxRate"},
			Batches: api.Batches{LastCut: fmt.Sprintf("%d-%020d", k, 42+k), Active: int(k), IntervalSeconds: 5},
			Sinks: []api.Sink{
				{Name: "files", Cursor: fmt.Sprintf("%d-%020d", k, 43), State: "idle", LastSuccess: &success, Configured: true},
				{Name: "pages", Cursor: fmt.Sprintf("%d-%020d", k, 41+k), State: "delivering", Configured: true, Behind: 2, BehindSeconds: 6},
			},
		}
		for p := int32(k); p < 4; p += 3 {
			lane.Partitions = append(lane.Partitions, api.Partition{
				Topic: "user-behavior-topic", Partition: p, Next: 1000, End: 1010 + int64(k), State: "consuming",
			})
		}
		s.Lanes = append(s.Lanes, lane)
	}
	s.Lanes[0].Role = api.RoleLeader
	return s
}

// Large returns a status with three lanes, each of which has all the sinks and one partition of
// each topic. It calls modify for each lane before it diagnoses the problems.
func Large(sinks, topics int, modify func(l *api.Lane)) api.Status {
	s := ManyLanes()
	for k := range s.Lanes {
		l := &s.Lanes[k]
		idle := l.Sinks[0]
		l.Sinks = nil
		l.Partitions = nil
		for i := range sinks {
			idle.Name = fmt.Sprintf("sink%02d", i)
			l.Sinks = append(l.Sinks, idle)
		}
		for i := range topics {
			l.Partitions = append(l.Partitions, api.Partition{
				Topic: fmt.Sprintf("topic%03d", i), Partition: int32(k), Next: 5, End: int64(5 + i), State: "consuming",
			})
		}
		modify(l)
	}
	s.Problems = api.Diagnose(s, nil)
	return s
}

// Troubled returns a status with twenty sinks whose server is down, one paused sink, and six
// topics whose offsets are out of range.
func Troubled() api.Status {
	return Large(30, 200, func(l *api.Lane) {
		for i := 10; i < 30; i++ {
			l.Sinks[i].State = "retrying"
			l.Sinks[i].LastError = "no connection to db:5432: connection refused"
		}
		if l.Lane != 1 {
			return
		}
		l.Sinks[9].State = "paused"
		for i := 50; i < 56; i++ {
			l.Partitions[i].State = "outOfRange"
		}
	})
}
