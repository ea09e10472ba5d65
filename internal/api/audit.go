package api

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/hint"
	"forebay/internal/notice"
)

// The states of a [SinkAudit].
const (
	AuditVerified   = "verified"
	AuditDiffers    = "differs"
	AuditUnverified = "unverified"
)

// SinkAudit is the state of a sink's continuous audit, for all lanes together.
type SinkAudit struct {
	// State is "verified", "differs" or "unverified".
	State string `json:"state"`
	// VerifiedTo is the time up to which all batches that were cut have been delivered and checked.
	// It is omitted until a delivery has been compared, and does not advance while the sink differs.
	VerifiedTo *time.Time `json:"verifiedTo,omitempty"`
	// VerifiedSince is present if the audit does not cover some of the records that were cut before this
	// time, for example after a backfill. State is "verified" even then. Except names those records, and
	// VerifyOlder is the command that verifies them, in backquotes.
	VerifiedSince *time.Time `json:"verifiedSince,omitempty"`
	VerifyOlder   string     `json:"verifyOlder,omitempty"`
	// Reason explains why the sink cannot be verified, or why its audit has stalled.
	Reason string `json:"reason,omitempty"`
	// Stalled is true if the sink was verified earlier, but its checks have stopped succeeding.
	Stalled bool `json:"stalled,omitempty"`
	// Compared and Skipped count the delivered records since the last complete recheck began, and
	// those of that recheck. The audit skips records if it cannot keep up within audit.maxRate.
	Compared int64 `json:"compared"`
	Skipped  int64 `json:"skipped"`
	// Except lists what the checks could not verify, such as refused records.
	Except []string `json:"except,omitempty"`
	// IntervalSeconds is the time between two checks of new deliveries. It grows if the destination
	// is slow to read.
	IntervalSeconds float64 `json:"intervalSeconds"`
	// RecheckedAt is the time at which the last complete recheck of older deliveries began.
	RecheckedAt *time.Time `json:"recheckedAt,omitempty"`
	// FoundAt, Differences and Repair are present while the sink differs. Repair lists the steps that
	// remove the differences, with commands in backquotes.
	FoundAt     *time.Time        `json:"foundAt,omitempty"`
	Differences []AuditDifference `json:"differences,omitempty"`
	Repair      []string          `json:"repair,omitempty"`
}

// AuditDifference describes the records that differ in one way.
type AuditDifference struct {
	// Kind is a type of difference as `forebay audit` reports it, such as "absent" or "changed".
	Kind  string `json:"kind"`
	Count int64  `json:"count"`
	// Ranges has the first ranges of offsets.
	Ranges []AuditRange `json:"ranges,omitempty"`
	Text   string       `json:"text"`
}

// AuditRange is a range of offsets in one partition. Both ends are included.
type AuditRange struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
}

// Coverage is the share of the records that were compared, from 0 to 1. It is 0 until a delivery has been
// verified.
func (a *SinkAudit) Coverage() float64 {
	switch {
	case a.Compared == 0 && a.VerifiedTo == nil:
		return 0
	case a.Skipped == 0:
		return 1
	}
	return float64(a.Compared) / float64(a.Compared+a.Skipped)
}

// DifferentRecords counts the records and rows of all differences.
func (a *SinkAudit) DifferentRecords() (sum int64) {
	for _, d := range a.Differences {
		sum += d.Count
	}
	return sum
}

// DifferencesText describes all differences in one phrase.
func (a *SinkAudit) DifferencesText() string {
	texts := make([]string, len(a.Differences))
	for i, d := range a.Differences {
		texts[i] = d.Text
	}
	return strings.Join(texts, "; ")
}

// audits reports the sinks whose destinations differ from the log, and the audits that have stalled.
func (d *diagnosis) audits() {
	for _, l := range d.status.Lanes {
		for _, s := range l.Sinks {
			switch a := s.Audit; {
			case a == nil:
			case a.State == AuditDiffers:
				d.add(s.Name, nil, notice.Notice{
					Code:    notice.SinkDiffers,
					Message: fmt.Sprintf("The destination of sink %s differs from the records that were delivered: %s.", s.Name, a.DifferencesText()),
					Next:    repairHelp(s.Name, a),
				})
			case a.Stalled:
				d.add(s.Name, nil, notice.Notice{
					Code:    notice.SinkAuditStalled,
					Message: fmt.Sprintf("The continuous audit of sink %s has stalled: %s", s.Name, d.quote(a.Reason)),
					Next:    fmt.Sprintf("Delivery is not affected. Fix the cause, or run `forebay audit --sink %s --strict` to see more.", s.Name),
				})
			}
		}
	}
}

func repairHelp(sink string, a *SinkAudit) string {
	steps := a.Repair
	if len(steps) == 0 {
		steps = []string{fmt.Sprintf("`forebay audit --sink %s --strict` shows the repair.", sink)}
	}
	help := "To repair it:"
	for _, step := range steps {
		help += " " + strings.TrimSuffix(step, ".") + "."
	}
	if slices.ContainsFunc(a.Differences, func(d AuditDifference) bool { return d.Kind == "absent" }) {
		help += " " + strings.Join(IfDeliberate(sink, false), " ")
	}
	return help + " If consumers move or change this data on purpose, set audit = false for the sink."
}

// IfDeliberate returns the sentences that follow the repair for missing rows.
func IfDeliberate(sink string, fromKafka bool) []string {
	flags := "--accept-deleted --sink"
	if fromKafka {
		flags = "--accept-deleted --from-kafka --sink"
	}
	return []string{
		"If the rows were deleted on purpose, run " + hint.Command("audit", nil, flags, hint.Word(sink)) + " instead, so that no repair restores them.",
		`If something removes old rows regularly, set expiresAfter for the sink, such as expiresAfter = "30d".`,
	}
}
