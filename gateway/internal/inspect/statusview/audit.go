package statusview

import (
	"fmt"
	"strings"
	"time"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
)

// auditLines returns one line for each sink that has a continuous audit.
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
	text := "verified up to " + display.Time(a.VerifiedTo)
	if a.VerifiedSince != nil {
		text = "verified since " + display.Time(a.VerifiedSince) + " and up to " + display.Time(a.VerifiedTo)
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

// The summary distinguishes two kinds of incomplete verification from the state api.AuditVerified.
const (
	verifiedSince  = "verified since"
	partlyVerified = "partly verified"
)

// auditSummary counts the sinks in each state of the audit. It returns "" if no sink is audited.
func auditSummary(lanes []api.Lane) string {
	counts := map[string]int{}
	var latest time.Time
	for _, l := range lanes {
		for _, s := range l.Sinks {
			if s.Audit == nil {
				continue
			}
			state := summarizedAuditState(s.Audit)
			counts[state]++
			if since := s.Audit.VerifiedSince; state == verifiedSince && since != nil && since.After(latest) {
				latest = *since
			}
		}
	}
	var parts []string
	order := []string{api.AuditDiffers, api.AuditVerified, verifiedSince, partlyVerified, api.AuditUnverified}
	for _, state := range order {
		if counts[state] == 0 {
			continue
		}
		text := fmt.Sprint(counts[state], " ", state)
		if state == verifiedSince {
			// Only the latest time is true of all these sinks.
			text += " " + display.Time(&latest)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

func summarizedAuditState(a *api.SinkAudit) string {
	switch {
	case a.State != api.AuditVerified:
		return a.State
	case a.VerifiedSince != nil:
		return verifiedSince
	case a.Skipped > 0 || len(a.Except) > 0:
		return partlyVerified
	}
	return api.AuditVerified
}
