package cli

import (
	"fmt"
	"strings"
	"time"

	"forebay/internal/api"
)

// auditLines has one line for the continuous audit of each sink.
func auditLines(lanes []api.Lane) (lines []string) {
	for _, l := range lanes {
		for _, s := range l.Sinks {
			if s.Audit != nil {
				lines = append(lines, "audit of "+s.Name+": "+auditStateText(s.Audit))
			}
		}
	}
	return lines
}

func auditStateText(a *api.SinkAudit) string {
	switch a.State {
	case api.AuditDiffers:
		return "differs: " + a.DifferencesText()
	case api.AuditUnverified:
		return "cannot be verified: " + a.Reason
	}
	text := "verified up to " + timeText(a.VerifiedTo)
	if a.Skipped > 0 {
		text += fmt.Sprintf(", by a sample of %d%% of the records", int(100*a.Coverage()))
	}
	if interval := time.Duration(a.IntervalSeconds) * time.Second; interval >= time.Minute {
		text += fmt.Sprintf(", every %s because the destination is slow to read", api.Age(a.IntervalSeconds))
	}
	if len(a.Except) > 0 {
		text += ", except for " + strings.Join(a.Except, "; ")
	}
	return text
}

// auditSummary counts the sinks in each state. It is "" without a continuous audit.
func auditSummary(lanes []api.Lane) string {
	var states []string
	for _, state := range []string{api.AuditDiffers, api.AuditVerified, api.AuditUnverified} {
		for _, l := range lanes {
			for _, s := range l.Sinks {
				if s.Audit != nil && s.Audit.State == state {
					states = append(states, state)
				}
			}
		}
	}
	return tally(states)
}
