package audit

import (
	"time"

	"forebay/internal/base/hint"
)

// lack sums up the records that a sink would have to get from Kafka. Times are their timestamps.
type lack struct {
	// from is the earliest time, if some is true.
	some bool
	from int64
	// beyondLog is true if a rewind would not bring them all.
	beyondLog bool
}

func (l *lack) add(at spot) {
	if !l.some || at.timestamp < l.from {
		l.from = at.timestamp
	}
	l.some = true
	l.beyondLog = l.beyondLog || at.offset < at.share.logged.First
}

func (s *kafkaSource) noteDamage(kind Kind, at spot) {
	if isExtraRow := kind == Repeated || kind == Filtered || kind == Unknown; !isExtraRow {
		s.lack.add(at)
		s.damaged.add(at.share)
	}
}

func (s *kafkaSource) noteDamagedKey(key *keyHistory) {
	for _, c := range []*change{key.base, key.last} {
		s.lack.add(spot{share: s.shares[c.stream], offset: c.offset, timestamp: c.timestamp})
		s.damaged.add(s.shares[c.stream])
	}
}

func timeText(timestamp int64) string {
	return time.UnixMilli(timestamp).UTC().Format(time.RFC3339Nano)
}

// advise explains what the sink lacks, and says how to mend it.
func (s *kafkaSource) advise() {
	if s.excused.has(beforeFirstRows) {
		s.Since = timeText(s.earlyUntil + 1)
		later := s.fromKafkaCommand("--since", s.Since)
		s.Notes = append(s.Notes, "Kafka has records that are older than the sink's first rows in this range. Either the sink started later, or those rows were lost. "+
			"If the sink does not need those records, audit only the later ones with "+later+".")
	}
	keysInDoubt := s.excused.has(strayKey) || s.excused.has(strayOrOlderKey) || s.excused.has(keptValues) || s.excused.has(unsetValues)
	if s.remapped && (s.Verdict == Differs || keysInDoubt) {
		s.Notes = append(s.Notes, "The sink used a different mapping earlier. If the rows written by that mapping should remain unchanged, use --since to start the audit later.")
	}
	if s.Verdict == Differs {
		s.noteCauses()
	}
	s.Mend = s.mend()
}

// noteCauses names what may explain a difference, and is not known by offsets.
func (s *kafkaSource) noteCauses() {
	var refuses bool
	for _, v := range s.audit.views {
		state, _ := v.Sink(s.Sink)
		refuses = refuses || state.Parked+state.Dropped+state.Sent > 0
	}
	if refuses && s.lack.beyondLog {
		s.Notes = append(s.Notes, "The sink has refused records in the past. A refused record counts as a difference if the log no longer records its refusal.")
	}
	if s.traits.Files && s.has(Absent) {
		s.Notes = append(s.Notes, "If a consumer has moved or deleted a file, its records also count as absent.")
	}
	if s.has(Unknown) && !s.traits.Anonymous {
		s.Notes = append(s.Notes, "A row matches no record if it cannot be decoded, or if its record was aborted, now maps to a different table or key, "+
			"or was removed while the topic was compacted.")
	}
}

func (s *kafkaSource) mend() (steps []string) {
	if s.has(Refused) {
		return []string{"The current mapping refuses records that were delivered earlier. Correct the mapping, and run the audit again. " +
			"`forebay mapping test` shows why the records are refused."}
	}
	if s.has(Repeated, Unknown, Filtered) {
		steps = append(steps, "Delete the extra rows, and run the audit again.")
	}
	if s.has(Ahead, Kept) {
		steps = append(steps, "Delete the rows that have a higher version than their records, and the rows whose values no later record can replace.")
	}
	switch {
	case s.lack.some && s.traits.Totals: // they can only be computed again as a whole
		steps = append(steps, hint.Command("sinks backfill", []string{s.Sink}, "--from", s.withTopics("oldest"), "--apply"))
	case s.lack.beyondLog:
		steps = append(steps, s.backfillCommand())
	case s.lack.some:
		steps = append(steps, "The log still contains these offsets, so run "+auditCommand("--sink", hint.Word(s.Sink))+" to see the repair steps.")
	}
	return steps
}

func (s *kafkaSource) backfillCommand() string {
	from := timeText(s.lack.from)
	if s.lack.from <= 0 || (s.excused.has(beforeFirstRows) && s.audit.Since.Oldest) {
		from = "oldest"
	}
	from = s.withTopics(from)
	if s.built.Repair.Table != nil {
		return hint.Command("sinks backfill", []string{s.Sink}, "--from", from, "--apply")
	}
	return hint.Command("sinks backfill", []string{s.Sink}, "--from", from) + ", and then follow the steps that it prints."
}
