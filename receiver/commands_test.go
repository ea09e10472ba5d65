package receiver

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// Another receiver may read a topic of the same name. A command must not move the other receiver's
// offsets.
func TestCommandsNameTheReceiversTopic(t *testing.T) {
	t.Parallel()
	const skip, set = "`forebay gaps skip eu:a 0`", "`forebay offsets set eu:a --partition 0 --to OFFSET`"
	var log bytes.Buffer
	metrics, err := newMetrics(prometheus.NewRegistry(), 0)
	if err != nil {
		t.Fatal(err)
	}
	eu := &Receiver{
		cfg: Config{Prefix: "eu"}, logger: slog.New(slog.NewTextHandler(&log, nil)), metrics: metrics,
		offsetLog: newMemLog(t), blocked: map[key]*blockage{},
	}
	eu.warnOfDoubt(partKey("a", 0), "doubt")
	eu.noteBlockage(partKey("a", 0), blockage{})
	for _, want := range []string{set, skip} {
		if !strings.Contains(log.String(), `way_out="`+want+`"`) {
			t.Errorf("the log lacks %s:\n%s", want, &log)
		}
	}
	if !strings.Contains(eu.notes[0].Text, set) {
		t.Errorf("note %q", eu.notes[0].Text)
	}
}
