package bulktest

import (
	"encoding/json"
	"testing"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// NoticeSet returns the set of a sink.
func NoticeSet(sink sinks.Sink) *notice.Set { return sink.(notice.Reporter).NoticeSet() }

// Notices returns the texts that the status would show for a sink.
func Notices(sink sinks.Sink) []string { return notice.Texts(NoticeSet(sink).List()) }

// Codes returns the codes of those notices.
func Codes(sink sinks.Sink) (codes []notice.Code) {
	for _, n := range NoticeSet(sink).List() {
		codes = append(codes, n.Code)
	}
	return codes
}

// Restart opens a new sink with the notices that the log would have saved of an earlier one. Unlike
// the gateway, it keeps the notices without a basis if the mapping is different.
func Restart(tb testing.TB, earlier sinks.Sink, s sinks.Settings, m *sinks.Mapping) sinks.Sink {
	tb.Helper()
	stored, err := json.Marshal(NoticeSet(earlier).Save())
	Check(tb, err)
	var saved notice.Saved
	Check(tb, json.Unmarshal(stored, &saved))
	sink := Make(tb, s, m)
	NoticeSet(sink).Restore(saved)
	Check(tb, sink.Open(tb.Context(), sinktest.Identity(1, 1)))
	return sink
}

// Watch calls the sink as the batcher does while no records arrive.
func Watch(tb testing.TB, sink sinks.Sink) {
	tb.Helper()
	Check(tb, sink.(sinks.Watcher).Watch(tb.Context()))
}

// Dismiss ends a sink's lasting notices, as an operator can.
func Dismiss(sink sinks.Sink) { NoticeSet(sink).End(func(notice.Lasting) bool { return true }) }
