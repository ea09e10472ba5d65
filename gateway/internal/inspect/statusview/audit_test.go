package statusview

import (
	"testing"
	"time"

	"forebay/internal/api"
)

func TestTheCountsOfManySinksShowWhichAreNotWhollyVerified(t *testing.T) {
	first, second := time.Date(2027, 1, 2, 3, 0, 0, 0, time.UTC), time.Date(2027, 1, 2, 4, 0, 0, 0, time.UTC)
	var lane api.Lane
	for _, a := range []api.SinkAudit{
		{State: api.AuditUnverified, VerifiedSince: &first},
		{State: api.AuditVerified, VerifiedSince: &second},
		{State: api.AuditVerified, VerifiedSince: &first},
		{State: api.AuditVerified, Skipped: 1},
		{State: api.AuditVerified, Except: []string{"refused records"}},
		{State: api.AuditVerified},
		{State: api.AuditDiffers, VerifiedSince: &first},
	} {
		lane.Sinks = append(lane.Sinks, api.Sink{Audit: &a})
	}
	const want = "1 differs, 1 verified, 2 verified since 2027-01-02T04:00:00.000Z, 2 partly verified, 1 unverified"
	if got := auditSummary([]api.Lane{lane}); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
