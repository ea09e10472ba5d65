package support

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
)

func unchanged(text string) string { return text }

func TestRecentKeepsTheNewestLinesWithoutQuotes(t *testing.T) {
	var recent Recent
	logger := slog.New(recent.Handler())
	for i := range 100 {
		logger.Info("refused", "n", i, "why", record.Private("hunter2"), "long", strings.Repeat("é", maxLine))
	}
	text := recent.String()
	if len(text) > maxRecent || strings.Contains(text, "hunter2") || !strings.Contains(text, "n=99 why=‹…›") || strings.Contains(text, "n=0 ") {
		t.Errorf("%d bytes: %.200s", len(text), text)
	}
}

func TestTheRestOfALongRecordIsNoLineOfTheLog(t *testing.T) {
	const own = "time=2026-01-01T00:00:00Z level=INFO msg="
	r := NewReport("n1", unchanged)
	r.Log("log.txt", strings.NewReader(strings.Repeat("x", maxLine)+own+"hunter2\n"+own+"kept"))
	if r.Files["log.txt"] != own+"kept\n" || len(r.Missing) != 1 {
		t.Errorf("%q, %q", r.Files, r.Missing)
	}
}

func TestANameCannotLeaveTheBundle(t *testing.T) {
	b := NewBundle("", unchanged)
	b.addNode(api.SupportReport{Node: "n1", Files: map[string]string{"../../../x": "", "/x": "", "good": ""}})
	b.addNode(api.SupportReport{Node: "../..", Files: map[string]string{"x": ""}})
	if fmt.Sprint(b.Files) != "[nodes/n1/good]" || len(b.Missing) != 3 {
		t.Errorf("%q, %q", b.Files, b.Missing)
	}
}
