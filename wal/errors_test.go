package wal

import (
	"testing"

	"forebay/internal/storage/logfile/logtest"
)

func TestAFailureKeepsItsContextInASummary(t *testing.T) {
	damage := &CorruptError{Dir: "d", Segment: "log/1", Offset: -1, Expected: "a", Found: "b"}
	logtest.WantContext(t, &FailedError{Op: "trimming", Path: "d", Err: damage})
}
