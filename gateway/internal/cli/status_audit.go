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
	if a.VerifiedSince != nil {
		text = "verified since " + timeText(a.VerifiedSince) + " and up to " + timeText(a.VerifiedTo)
	}
	if a.Skipped > 0 {
		text += fmt.Sprintf(", by a sample of %d%% of the records", int(100*a.Coverage()))
	}
	if interval := time.Duration(a.IntervalSeconds) * time.Second; interval >= time.Minute {
		text += fmt.Sprintf(", every %s because the destination is slow to read", api.Age(a.IntervalSeconds))
	}
	if len(a.Except) > 0 {
		text += ", except for " + strings.Join(a.Except, "; ")
	}
	if a.VerifyOlder != "" {
		text += ". To verify the older records, run " + a.VerifyOlder
	}
	return text
}

// auditSummary counts the sinks in each state. It is "" without a continuous audit.
func auditSummary(lanes []api.Lane) string {
	const since, partly = "verified since", "partly verified"
	counts := map[string]int{}
	var latest time.Time
	for _, l := range lanes {
		for _, s := range l.Sinks {
			switch a := s.Audit; {
			case a == nil:
			case a.State == api.AuditVerified && a.VerifiedSince != nil:
				counts[since]++
				if a.VerifiedSince.After(latest) {
					latest = *a.VerifiedSince
				}
			case a.State == api.AuditVerified && (a.Skipped > 0 || len(a.Except) > 0):
				counts[partly]++
			default:
				counts[a.State]++
			}
		}
	}
	var parts []string
	for _, state := range []string{api.AuditDiffers, api.AuditVerified, since, partly, api.AuditUnverified} {
		text := fmt.Sprint(counts[state], " ", state)
		if state == since { // the latest time applies to all of them
			text += " " + timeText(&latest)
		}
		if counts[state] > 0 {
			parts = append(parts, text)
		}
	}
	return strings.Join(parts, ", ")
}
