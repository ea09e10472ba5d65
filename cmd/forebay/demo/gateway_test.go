package demo

import (
	"errors"
	"strings"
	"testing"
)

// The demo reports a gateway that has exited, even if it exited with success.
func TestAGatewayThatEndedIsSaid(t *testing.T) {
	failure := errors.New("exit status 1")
	for _, end := range []error{nil, failure} {
		g := &gateway{dir: "there", ended: make(chan error, 1)}
		if err := g.died(); err != nil {
			t.Errorf("it runs, and is said to have died: %v", err)
		}
		g.ended <- end
		for range 2 { // a second call gives the same answer
			if err := g.died(); err == nil || !errors.Is(err, failure) != (end == nil) || strings.Contains(err.Error(), "%!") || !strings.Contains(err.Error(), "there/gateway.log") {
				t.Errorf("ended with %v: %v", end, err)
			}
		}
	}
}
