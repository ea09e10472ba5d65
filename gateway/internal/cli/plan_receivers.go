package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/base/preflight"
	"forebay/internal/base/terminal"
)

// mostPlanned is the number of receivers or tables up to which the plan describes each one.
const mostPlanned = 6

// planLines fits a screen, however many receivers, sinks and tables there are.
func planLines(t *terminal.Table, plan preflight.Plan) {
	for _, line := range slices.Concat(receiverPlanLines(plan.Receivers), sinkPlanLines(plan.Sinks)) {
		t.Wrapped("plan      ", line)
	}
}

// startPhrases completes "starts …".
var startPhrases = map[preflight.StartReason]string{
	preflight.FromLog:       "at the offsets in the log",
	preflight.FromCommitted: "at the group's committed offsets",
	preflight.FromSafe:      "at the safe offsets that an earlier gateway stored in the group",
	preflight.FromEarliest:  "at the OLDEST record, because the group has no committed offsets",
	preflight.FromLatest:    "at the END of the topic, because the group has no committed offsets",
	preflight.FromTime:      "at the time in startFrom",
	preflight.FromAdded:     "at the oldest record, because the log does not know the partition",
}

// startShare sums up the partitions that start for one reason.
type startShare struct {
	receivers, topics []string
	partitions        int
	records           int64
}

func startShares(receivers ...preflight.ReceiverPlan) map[preflight.StartReason]startShare {
	shares := map[preflight.StartReason]startShare{}
	for _, r := range receivers {
		for _, p := range r.Partitions {
			share := shares[p.Reason]
			share.receivers, share.topics = slices.Compact(append(share.receivers, r.Name)), slices.Compact(append(share.topics, p.Topic))
			share.partitions++
			share.records += p.Records
			shares[p.Reason] = share
		}
	}
	return shares
}

func (s startShare) describe(reason preflight.StartReason) string {
	return fmt.Sprintf("%s of %s %s, with %s to consume",
		display.Count(s.partitions, "partition"), preflight.List(s.topics), startPhrases[reason], display.Count(int(s.records), "record"))
}

func receiverPlanLines(receivers []preflight.ReceiverPlan) (lines []string) {
	if len(receivers) > mostPlanned {
		shares := startShares(receivers...)
		for _, reason := range slices.Sorted(maps.Keys(shares)) {
			share := shares[reason]
			lines = append(lines, fmt.Sprintf("receivers %s start %s %s, with %s to consume",
				preflight.List(share.receivers), display.Count(share.partitions, "partition"), startPhrases[reason], display.Count(int(share.records), "record")))
		}
		return lines
	}
	for _, r := range receivers {
		shares, parts := startShares(r), []string(nil)
		for _, reason := range slices.Sorted(maps.Keys(shares)) {
			parts = append(parts, shares[reason].describe(reason))
		}
		line := fmt.Sprintf("receiver %s (group %q) starts %s", r.Name, r.Group, strings.Join(parts, "; and "))
		if r.SimilarGroup != "" {
			line += fmt.Sprintf(". Did you mean the group %q?", r.SimilarGroup)
		}
		lines = append(lines, line)
	}
	return lines
}
