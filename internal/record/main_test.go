package record_test

import (
	"os"
	"runtime/debug"
	"testing"
)

// TestMain overrides the high GOGC of `make test`. These tests hold records of many MiB, so the
// heap would grow to gigabytes. Touching that much fresh memory costs more than collecting.
func TestMain(m *testing.M) {
	debug.SetGCPercent(50)
	os.Exit(m.Run())
}
