package audit

import (
	"slices"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/base/hint"
)

// spot names a record in Kafka.
type spot struct {
	share             *share
	offset, timestamp int64
}

// lack sums up the records that a sink would have to get from Kafka. Times are their timestamps.
type lack struct {
	// from is the earliest time, if some is true.
	some bool
	from int64
	// beyondLog is true if a rewind would not bring them all.
	beyondLog bool
	// early counts those that precede all that the sink is known to have got. earlyUntil is their
	// latest time.
	early, earlyUntil int64
}

func (l *lack) add(at spot) {
	if !l.some || at.timestamp < l.from {
		l.from = at.timestamp
	}
	l.some = true
	l.beyondLog = l.beyondLog || at.offset < at.share.logged
}

func (l *lack) addEarly(at spot) {
	l.add(at)
	l.early++
	l.earlyUntil = max(l.earlyUntil, at.timestamp)
}

func (s *directCheck) differsAt(kind Kind, at spot) {
	s.differs(kind, at.share.partition, at.offset)
	if kind != Repeated && kind != Filtered {
		s.lack.add(at)
	}
}

func timeText(timestamp int64) string {
	return time.UnixMilli(timestamp).UTC().Format(time.RFC3339Nano)
}

// advise explains what the sink lacks, and says how to mend it.
func (s *directCheck) advise() {
	if s.lack.early > 0 {
		s.countUnproved("records before its first rows", s.lack.early)
		s.Since = timeText(s.lack.earlyUntil + 1)
		later := s.fromKafkaCommand("--since", s.Since)
		s.Notes = append(s.Notes, "Kafka has records from before its first rows in this range: it began later, or those rows were lost. "+
			"If it is to stay without them, audit only the later ones: "+later+".")
	}
	if s.Verdict == Differs {
		s.noteCauses()
	}
	s.Mend = s.mend()
}

// noteCauses names what may explain a difference, and is not known by offsets.
func (s *directCheck) noteCauses() {
	settings := s.audit.File.Sinks[s.Sink]
	isOther := func(m destinations.Mapped) bool { return !m.Is(&settings) }
	var refuses, remapped bool
	for _, v := range s.audit.views {
		state, _ := v.Sink(s.Sink)
		refuses = refuses || state.Parked+state.Dropped+state.Sent > 0
		remapped = remapped || slices.ContainsFunc(destinations.MappingsOf(v, s.Sink), isOther)
	}
	if refuses && s.lack.beyondLog {
		s.Notes = append(s.Notes, "It has refused records. One whose refusal the log has forgotten counts as a difference.")
	}
	if remapped {
		s.Notes = append(s.Notes, "It has had another mapping. If the rows of that one are to stay as they are, begin later with --since.")
	}
	if s.traits.Files && s.has(Absent) {
		s.Notes = append(s.Notes, "The records of a file that a consumer has taken count as absent, too.")
	}
	if s.has(Unknown) && !s.traits.Anonymous {
		s.Notes = append(s.Notes, "A row matches no record if that was aborted, goes to another table today, or was removed while the topic was compacted.")
	}
}

func (s *directCheck) mend() (steps []string) {
	if s.has(Refused) {
		return []string{"Today's mapping refuses records that were delivered. Correct it, and audit again. `forebay mapping test` shows the reasons."}
	}
	if s.has(Repeated, Unknown, Filtered) {
		steps = append(steps, "Delete the extra rows, and audit again.")
	}
	if s.has(Ahead, Kept) {
		steps = append(steps, "Delete the rows that have a greater version, or whose values no later record replaces.")
	}
	switch {
	case s.lack.beyondLog:
		steps = append(steps, s.backfillCommand())
	case s.lack.some:
		steps = append(steps, "The log still reaches these offsets, so "+hint.Command("audit", nil, "--sink", hint.Word(s.Sink))+" names the steps.")
	}
	return steps
}

func (s *directCheck) backfillCommand() string {
	from := timeText(s.lack.from)
	if s.lack.from <= 0 || (s.lack.early > 0 && s.audit.Since.Oldest) {
		from = "oldest"
	}
	if s.built.Repair.Table != nil {
		return hint.Command("sinks backfill", []string{s.Sink}, "--from", from, "--apply")
	}
	return hint.Command("sinks backfill", []string{s.Sink}, "--from", from) + ", and the steps that it names."
}
