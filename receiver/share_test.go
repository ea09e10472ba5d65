package receiver

import (
	"testing"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

func TestTheLanesSharesOfASinksTopics(t *testing.T) {
	topo := topology{Metadata: kafkaconn.Metadata{Topics: map[string]kafkaconn.Topic{
		"one": {Partitions: []int32{0}}, "three": {Partitions: []int32{0, 1, 2}},
	}}}
	for lane := range uint32(3) {
		r, err := New(Config{Brokers: []string{"127.0.0.1:1"}, Group: "g", Topics: []string{"one", "three"}, Lane: lane, Lanes: 3}, newMemLog(t))
		if err != nil {
			t.Fatal(err)
		}
		count := func(topics ...string) [2]int {
			own, all := r.CountPartitions(record.SelectTopics(topics))
			return [2]int{own, all}
		}
		if got := count(); got != [2]int{} {
			t.Errorf("before brokers answer, lane %d has %v", lane, got)
		}
		r.setPartitions(topo.lane(lane, 3), topo)
		want := [3][2]int{{1, 4}, {0, 1}, {1, 3}}
		if Lane("one", 0, 3) == lane {
			want = [3][2]int{{2, 4}, {1, 1}, {1, 3}}
		}
		if got := [3][2]int{count(), count("one"), count("three")}; got != want {
			t.Errorf("lane %d has %v, want %v", lane, got, want)
		}
	}
}
