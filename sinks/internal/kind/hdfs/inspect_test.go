package hdfs

import (
	"net/http"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/test/testserver"
)

func aDirectoryOfStructuredStreaming(t *testing.T, h *testserver.HDFS) {
	s := settingsAt(h.URL)
	if got := opened(t, s).Notices(); len(got) > 0 {
		t.Errorf("a new directory gives %q", got)
	}
	h.Call(http.MethodPut, s.Dir+"/_spark_metadata", "op=MKDIRS")
	if got := opened(t, s).NoticeSet().List(); len(got) != 1 || got[0].Code != notice.UnreadableOutput || !strings.Contains(got[0].Message, "_spark_metadata") {
		t.Errorf("got %q, want a notice of _spark_metadata", got)
	}
}

// aForbiddenDirBesideAStateDir is named at the start, and not only after the first gathering.
func aForbiddenDirBesideAStateDir(t *testing.T, h *testserver.HDFS) {
	h.Call(http.MethodPut, "/foreign", "op=MKDIRS")
	for _, dir := range []string{"/foreign", "/foreign/missing"} {
		s := settingsAt(h.URL)
		s.Dir, s.StateDir = dir, s.Dir
		says(t, tryOpen(t, s), "Permission denied")
	}
}
