package node

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/advice"
)

func TestAFaultOfAllLanesAndSinksIsAdvisedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		logger := slog.New(newRepeatHandler(slog.NewTextHandler(&out, nil)))
		down := advice.New("down", "start it")
		for lane := range 3 {
			logger.With("lane", lane).Warn("intake problem", "problem", "no broker")
			for _, sink := range []string{"a", "b"} {
				logger.With("lane", lane, "sink", sink).Warn("sink failed", "error", fmt.Errorf("table %s: %w", sink, down))
			}
		}
		for lane, batch := range []string{"0-1", "1-1"} {
			logger.Error("batch lost", "lane", lane, "sink", "a", "batch", batch, "error", down)
		}
		logger.With("lane", 0, "sink", "a").Warn("sink failed", "error", fmt.Errorf("table a: %w", down)) // it has failed anew
		time.Sleep(repeatWindow + time.Second)
		logger.With("lane", 2, "sink", "b").Warn("sink failed", "error", down)

		var got []string
		for line := range strings.Lines(out.String()) {
			_, line, _ = strings.Cut(line, "msg=")
			got = append(got, strings.TrimSpace(line))
		}
		want := []string{
			`"intake problem" lane=0 problem="no broker"`,
			`"sink failed" lane=0 sink=a error="table a: down: start it"`,
			`"sink failed" lane=0 sink=b error=down`,
			`"batch lost" lane=0 sink=a batch=0-1 error="down: start it"`,
			`"batch lost" lane=1 sink=a batch=1-1 error=down`,
			`"sink failed" lane=0 sink=a error="table a: down: start it"`,
			`"sink failed" lane=2 sink=b error="down: start it"`,
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	})
}
