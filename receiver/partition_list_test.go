package receiver

import (
	"fmt"
	"testing"
)

func TestManyPartitionsWithoutALeaderDoNotStopTheLane(t *testing.T) {
	t.Parallel()
	r, err := New(Config{Brokers: []string{"x"}, Group: "g", Topics: []string{"a"}}, newMemLog(t))
	if err != nil {
		t.Fatal(err)
	}
	var lane []key
	leaderless := make(map[key]bool)
	for i := range 400 {
		p := partKey(fmt.Sprintf("%0200d", i), 0)
		lane, leaderless[p] = append(lane, p), true
	}
	if err := r.recordAwaited(t.Context(), lane, leaderless); err != nil {
		t.Fatal(err)
	}
	if n := len(r.awaited()); n < 300 || !r.Status().hasNote("too many partitions to list") {
		t.Errorf("%d topics are listed, notes %+v", n, r.Status().Notes)
	}
}
