package cli

import "testing"

// The second repair cuts the log before the entries of the first.
func TestTwoRepairsGiveNoOffsetTwice(t *testing.T) {
	t.Parallel()
	n := newPostGateway(t, 1, postFiles).nodes[0]
	first, second := noiseText(200, 1), noiseText(200, 2)
	repair := func(text string) {
		n.stop()
		n.damage(text)
		n.command("wal", "repair", "--lose-acknowledged", "--yes-lose", "forebay", "-c", n.config())
		n.start()
	}
	n.start()
	n.post("kept", "kept")
	n.post("first", first)
	n.post("second", second)
	repair(second)
	lost := n.post("lost", "lost")
	repair(first)
	if next := n.post("next", "next"); next.Offset <= lost.Offset {
		t.Errorf("a POST gets offset %d, and a lost one had %d", next.Offset, lost.Offset)
	}
	n.stop()
}
