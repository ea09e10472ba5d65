package cli

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestATerminalShowsDecodedRecordsAndOnlyTheirSinks(t *testing.T) {
	t.Parallel()
	screen, line := newTerminal(t)
	d := newOrdersHarness(t)
	show := func(command string, notes io.Writer) {
		(&program{out: screen, err: notes}).run(bounded(t), strings.Fields(command+" --addr "+d.address))
		fmt.Fprintln(screen, "end")
	}
	shown := func() (text string) {
		for next := line(); next != "end"; next = line() {
			text += next + "\n"
		}
		return text
	}
	show("trace clicks 0 1", io.Discard)
	if got := shown(); !strings.Contains(got, decodedOrder) || !strings.Contains(got, "Not shown: 3 sinks") || strings.Contains(got, "other0") {
		t.Errorf("trace shows:\n%s", got)
	}
	show("trace clicks 0 1 --raw", io.Discard)
	if got := shown(); !strings.Contains(got, `key="\x00`) {
		t.Errorf("trace --raw shows:\n%s", got)
	}
	var notes firstWrite
	go show("tail --topic clicks -n 1", &notes)
	d.await("tail to follow", notes.seen.Load)
	d.produceOrder(4711, d.orderValue(4711))
	if got := shown(); !strings.Contains(got, decodedOrder) {
		t.Errorf("tail shows:\n%s", got)
	}
}
