package state

import (
	"testing"

	"forebay/internal/record"
)

func TestTopicCountsAreExactOrUnknown(t *testing.T) {
	l := newLog(t)
	counts := func() (all [][]record.TopicCount) {
		for seq := range l.s.LastSeq() {
			c, known := l.s.TopicCounts(seq + 1)
			if known != (c != nil) {
				t.Errorf("batch %d: %v, known %t", seq+1, c, known)
			}
			all = append(all, c)
		}
		return all
	}
	withHoles := func(base int64) claim {
		return claim{topic: "u", id: idA, base: base, offsets: []int64{base, base + 9}}
	}
	l.ok(small(t, from("t", 0, 100, 3), from("t", 1, 0, 4), from("u", 0, 0, 1)))
	l.cut()
	l.ok(small(t, from("t", 1, 4, 5), withHoles(1)))
	l.cut()
	l.ok(small(t, withHoles(11)))
	l.cut()
	dense, alone := []record.TopicCount{{Topic: "t", Records: 7}, {Topic: "u", Records: 1}}, []record.TopicCount{{Topic: "u", Records: 2}}
	diff(t, [][]record.TopicCount{dense, {{Topic: "t", Records: 5}, {Topic: "u", Records: 2}}, alone}, counts())

	l.ok(small(t, withHoles(21)))
	l.restart()
	l.ok(small(t, from("t", 1, 9, 1)))
	l.cut()
	diff(t, [][]record.TopicCount{dense, nil, alone, nil}, counts())
}
