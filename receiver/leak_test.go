package receiver

import (
	"testing"

	"go.uber.org/goleak"
)

// goleakMain runs the tests and then looks for leaked goroutines. It ignores the meter of sarama's
// metrics library, which starts once per process and never stops.
func goleakMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}
