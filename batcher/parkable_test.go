package batcher

import (
	"context"
	"testing"
	"testing/synctest"

	"forebay/internal/record"
)

func TestParkableRecordsDoNotBlock(t *testing.T) {
	for name, test := range map[string]struct {
		policy  Policy
		refused []record.Refusal
		logged  []string
		blocker int64
	}{
		"alone":                  {policy: Block, refused: []record.Refusal{refusal(2)}, logged: []string{"a 1 false [2]"}},
		"with a blocking record": {policy: Block, refused: []record.Refusal{refusal(2), refusal(3)}, blocker: 3},
		"under another policy":   {policy: Drop, refused: []record.Refusal{refusal(2)}, logged: []string{"a 1 true [2]"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newFakeLog("a")
				l.batch("t", 1, 2, 3)
				cfg := custom(func(ctx context.Context, _ record.Batch, settle func(context.Context, []record.Refusal) error) error {
					record.NoteParkable(ctx, refusal(2).RecordID)
					return settle(ctx, test.refused)
				}, test.policy)
				r := run(t, testConfig(cfg), l)
				expect(t, "refused", l.refused, test.logged)
				var blocker int64
				if blocked := r.state("a").Blocked; blocked != nil {
					blocker = blocked.First.Offset
				}
				expect(t, "the blocking record", blocker, test.blocker)
				r.end()
			})
		})
	}
}
