package cli

import (
	"io"
	"testing"
)

func TestTheProgramLimitsItsHeap(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]float64{
		"GOMEMLIMIT=":     196 << 20, // from the default of node.memory
		"GOMEMLIMIT=1GiB": 1 << 30,
	} {
		t.Run(setting, func(t *testing.T) {
			d := newHarness(t)
			d.configure("[sinks.out.stdout]\n")
			gateway := d.process(io.Discard, io.Discard, "env", setting)
			d.awaitReady()
			if got := d.metric("go_gc_gomemlimit_bytes"); got != want {
				t.Errorf("the limit is %.0f bytes, want %.0f", got, want)
			}
			if _, err := gateway.stop(); err != nil {
				t.Error(err)
			}
		})
	}
}
