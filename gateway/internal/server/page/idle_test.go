package page

import (
	"fmt"
	"testing"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// countingLog counts what the loop reads of a lane.
type countingLog struct {
	*memoryLog
	batches, routes int
}

func (l *countingLog) Batches(from uint64, limit int) []record.BatchInfo {
	list := l.memoryLog.Batches(from, limit)
	l.batches += len(list)
	return list
}

func (l *countingLog) Routes(sink string) func(uint64) func(string) bool {
	l.routes++
	return l.memoryLog.Routes(sink)
}

func TestASampleWithoutNewsReadsNoBacklogAndNoRoutes(t *testing.T) {
	s := newStory(t)
	s.run(20, 1, 1, "a") // the other sinks fall behind
	log := &countingLog{memoryLog: s.lanes[0]}
	s.sampleOf(log, s.lanes[1])
	if log.batches > 0 || log.routes > 0 {
		t.Errorf("the sample read %d batches, and the routes of %d sinks", log.batches, log.routes)
	}
}

// BenchmarkIdleSample measures a sample of two lanes in which nothing has happened.
func BenchmarkIdleSample(b *testing.B) {
	for _, sinks := range []int{30, 300} {
		b.Run(fmt.Sprint(sinks, " sinks"), func(b *testing.B) {
			s, names := newStory(b), make([]string, sinks)
			for i := range names {
				names[i] = fmt.Sprint("sink", i)
				for _, l := range s.lanes {
					l.apply(state.SinkAdd{Name: names[i], At: epoch})
				}
			}
			s.run(3, 1, 1, names...)
			b.ReportAllocs()
			for b.Loop() {
				s.sample()
			}
		})
	}
}
