package node

import "testing"

func TestALaneWithoutPartitionsHasAnEqualShare(t *testing.T) {
	if got := (&intake{lanes: 4}).ShareOf([]string{"orders"}); got != 0.25 {
		t.Errorf("one lane of four has the share %v", got)
	}
}
