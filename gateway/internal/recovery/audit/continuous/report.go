package continuous

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/api"
	"forebay/internal/base/hint"
	"forebay/internal/record"
)

// stallFactor is the number of intervals for which checks may fail or wait before that is a warning.
const stallFactor = 60

const laneClosed = "a lane is closed on the node that runs the audit"

func (s *sink) report(w *world) *api.SinkAudit {
	since, omitted := s.olderRecords()
	r := &api.SinkAudit{
		State: api.AuditVerified, VerifiedTo: instant(s.VerifiedTo), RecheckedAt: instant(s.RecheckedAt),
		Compared: s.Coverage.Compared, Skipped: s.Coverage.Skipped, Except: slices.Concat(omitted, s.Coverage.Except),
		IntervalSeconds: max(w.interval(), s.rest).Round(time.Second).Seconds(),
	}
	switch {
	case since.IsZero(), s.Failure != nil && s.Failure.Lasting:
	case s.Uncovered != nil:
		r.VerifiedSince, r.VerifyOlder = instant(since), s.auditCommand("--from-kafka --sink")
	default:
		r.VerifiedSince, r.VerifyOlder = instant(since), s.auditCommand("--sink")
	}
	stall := s.whyStalled(w)
	r.Stalled = stall != ""
	r.Reason = cmp.Or(stall, s.whyUnverified())
	if r.Reason != "" {
		r.State = api.AuditUnverified
	}
	if f := s.Finding; f != nil {
		r.State, r.FoundAt, r.Repair = api.AuditDiffers, instant(f.FoundAt), s.repairSteps()
		for _, d := range f.Differences {
			r.Differences = append(r.Differences, api.AuditDifference{Kind: string(d.Kind), Count: d.Count, Ranges: rangesOf(d.Ranges), Text: d.text()})
		}
		r.Reason = stall
	}
	return r
}

// auditCommand puts the sink's name after the flags.
func (s *sink) auditCommand(flags string) string {
	return hint.Command("audit", nil, flags, hint.Word(s.name), "--strict")
}

func instant(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return new(t.UTC())
}

// whyStalled returns "" for a sink that has never been verified, because its audit has not stopped.
func (s *sink) whyStalled(w *world) string {
	patience, next := stallFactor*w.interval(), &s.slots[quick]
	switch {
	case s.VerifiedTo.IsZero(), s.suspended != "", s.Failure != nil && s.Failure.Lasting:
		return ""
	case s.Failure != nil && time.Since(s.Failure.Since) > patience:
		return s.Failure.Reason
	case next.isRunning, time.Since(next.due) <= patience:
		return ""
	case w.lanes == nil:
		return laneClosed
	}
	return "the checks of other sinks are taking too long"
}

func (s *sink) whyUnverified() string {
	switch {
	case s.suspended != "":
		return s.suspended
	case s.isStale:
		return laneClosed
	case s.Failure != nil && (s.Failure.Lasting || s.VerifiedTo.IsZero()):
		return s.Failure.Reason
	case !s.VerifiedTo.IsZero():
		return ""
	case len(s.Coverage.Except) > 0:
		return "no delivery could be compared, because of " + s.Coverage.Except[0]
	}
	return "no delivery has been compared yet"
}

func (s *sink) repairSteps() []string {
	if !s.Finding.Expired {
		return s.Finding.Repair
	}
	return []string{
		"The log no longer has all of these records, so run " + s.auditCommand("--from-kafka --sink") + " and follow its steps.",
		"A backfill of the records ends this warning. After any other repair, set audit = false for the sink, reload, and then remove the key and reload again.",
	}
}

// text describes a difference as the command does.
func (d *difference) text() string {
	noun := "record"
	if d.Kind == audit.Unknown {
		noun = "row"
	}
	if d.Count != 1 {
		noun += "s"
	}
	var places []string
	for _, r := range d.Ranges {
		if r.First == r.Last {
			places = append(places, fmt.Sprintf("%s/%d offset %d", r.Topic, r.Partition, r.First))
		} else {
			places = append(places, fmt.Sprintf("%s/%d offsets %d to %d", r.Topic, r.Partition, r.First, r.Last))
		}
	}
	text := fmt.Sprintf("%d %s %s", d.Count, noun, d.Kind.Meaning())
	if len(places) == 0 {
		return text
	}
	if d.More {
		places = append(places, "and more")
	}
	return text + " (" + strings.Join(places, ", ") + ")"
}

func rangesOf(ranges []record.Range) (all []api.AuditRange) {
	for _, r := range ranges {
		all = append(all, api.AuditRange{Topic: r.Topic, Partition: r.Partition, First: r.First, Last: r.Last})
	}
	return all
}
