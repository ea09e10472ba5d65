package intake

import "testing"

func TestALaneWithoutPartitionsHasAnEqualShare(t *testing.T) {
	if got := (&Intake{lanes: 4}).ShareOf([]string{"orders"}); got != 0.25 {
		t.Errorf("one lane of four has the share %v", got)
	}
}
