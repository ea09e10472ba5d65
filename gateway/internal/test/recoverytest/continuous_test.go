package recoverytest

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// judgeContinuousAudit ends a story. The audit must never have reported a destination that only its
// sink has written, must have noticed the repairs, and must find a difference in each right one.
func (s *story) judgeContinuousAudit() {
	s.t.Helper()
	var verified []*sink
	for _, k := range s.sinks {
		isComparable := k.kind != requests && !k.takesPosts // no column distinguishes a post from Kafka's record
		if isComparable && !k.givenUp && !s.blocked[k.name()] && s.isRight(k) && len(s.rows(k)) > 0 && s.awaitVerdict(k) {
			verified = append(verified, k)
		}
	}
	for _, name := range s.gateway.reportedSinks() {
		if !slices.ContainsFunc(s.sinks, func(k *sink) bool { return k.name() == name && k.tampered }) {
			s.t.Fatalf("the continuous audit has reported the healthy sink %s: %+v", name, s.gateway.auditOf(name))
		}
	}
	for _, k := range verified {
		s.t.Log("event: a planted difference in", k.kind)
		if k.kind.isTable() {
			s.database.exec("UPDATE " + k.table + " SET total = total + 1000")
			continue
		}
		for _, name := range batchFiles(s.t, s.folder()) {
			must(s.t, os.Remove(name))
		}
	}
	for _, k := range verified {
		s.awaitAudit(k, "to find the planted difference", func(a *api.SinkAudit) bool { return a.State == api.AuditDiffers })
	}
}

// awaitVerdict reports whether a right destination is verified. It may not be for two reasons: its
// totals are older than the log, or the log has released the batches of a difference.
func (s *story) awaitVerdict(k *sink) (isVerified bool) {
	s.t.Helper()
	lacksHistory := k.kind == totals && (k.olderThanLog || s.released || s.adopted)
	if lacksHistory {
		return false
	}
	s.awaitAudit(k, "to verify it", func(a *api.SinkAudit) bool {
		isVerified = a.State == api.AuditVerified
		hasExpired := strings.Contains(strings.Join(a.Repair, " "), "no longer has")
		return isVerified || (hasExpired && k.tampered && (s.released || k.olderThanLog))
	})
	return isVerified
}

func (s *story) awaitAudit(k *sink, what string, is func(*api.SinkAudit) bool) {
	s.t.Helper()
	var audit *api.SinkAudit
	await.That(s.t, fmt.Sprint("the continuous audit of ", k.kind, " ", what), func() bool {
		audit = s.gateway.auditOf(k.name())
		return audit != nil && is(audit)
	}, func() string { return fmt.Sprintf("%+v", audit) })
}

func (g *gateway) auditOf(name string) *api.SinkAudit {
	for _, s := range g.inEachLane(name) {
		if s.Audit != nil {
			return s.Audit
		}
	}
	return nil
}

var reportedDifference = regexp.MustCompile(`continuous audit has found .* sink=(\S+)`)

// reportedSinks reads the nodes' logs, which also have the differences that have ended.
func (g *gateway) reportedSinks() (names []string) {
	for _, n := range g.nodes {
		log, err := os.ReadFile(n.path("log"))
		must(g.t, err)
		for _, match := range reportedDifference.FindAllSubmatch(log, -1) {
			names = append(names, string(match[1]))
		}
	}
	return names
}
