package audit

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/base/hint"
	"forebay/internal/record"
	"forebay/sinks"
)

// damage holds each lane's first and last batch with a difference.
type damage map[uint32]struct{ first, last uint64 }

func (d damage) add(id record.BatchID) {
	lane := d[id.Lane]
	lane.first, lane.last = min(cmp.Or(lane.first, id.Seq), id.Seq), max(lane.last, id.Seq)
	d[id.Lane] = lane
}

// String names the damaged range of each lane.
func (d damage) String() string {
	var ranges []string
	for _, k := range slices.Sorted(maps.Keys(d)) {
		text := fmt.Sprintf("%d-%d", k, d[k].first)
		if d[k].last > d[k].first {
			text += fmt.Sprintf(" to %d-%d", k, d[k].last)
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ", ")
}

// bounds names the first and the last damaged batch of every lane. A lane without damage gets the
// empty range at the sink's cursor.
func (s *logSource) bounds() (from, to string) {
	var firsts, lasts []string
	for _, v := range s.audit.views {
		state, _ := v.Sink(s.Sink)
		lane, cursor := s.damage[v.Form.Lane], cmp.Or(state.Cursor, v.LastSeq()+1)
		firsts = append(firsts, fmt.Sprintf("%d-%d", v.Form.Lane, cmp.Or(lane.first, cursor)))
		last := cmp.Or(lane.last, cursor-1)
		if _, kept := v.Batch(last); !kept { // a replay would refuse that name
			to = "newest"
		}
		lasts = append(lasts, fmt.Sprintf("%d-%d", v.Form.Lane, last))
	}
	if s.damagedFromOldest() {
		firsts = []string{"oldest"}
	}
	return strings.Join(firsts, ","), cmp.Or(to, strings.Join(lasts, ","))
}

// damagedFromOldest tells whether the damage begins with a batch that retention takes next. Its
// name would be refused by the time that the command is typed.
func (s *logSource) damagedFromOldest() bool {
	// "oldest" would also bring the batches from before the sink's start.
	startedLate := s.excused.has(beforeStart) || s.excused.has(beforeJoin)
	return !startedLate && s.audit.Since.Oldest && slices.ContainsFunc(s.audit.views, func(v *view) bool {
		_, whole := v.Reach()
		return !whole && s.damage[v.Form.Lane].first == v.FirstSeq()
	})
}

// advise says how to mend a sink that differs, or that lacks records which it would take today.
func (s *logSource) advise() {
	if s.Verdict == Differs {
		s.noteEarlierMapping()
		if !s.audit.Since.Oldest {
			s.Notes = append(s.Notes, "Earlier batches may also differ. To include them, run the audit without --since.")
		}
	}
	if !s.traits.Files {
		for k, lane := range s.refusals.passing {
			s.damage.add(record.BatchID{Lane: k, Seq: lane.first})
			s.damage.add(record.BatchID{Lane: k, Seq: lane.last})
		}
		for number := range s.refusals.passingShares {
			s.damaged.add(s.shares[number])
		}
	}
	for k, lane := range s.damage { // a run is mended whole
		v := s.audit.views[k]
		first, _ := v.RunOf(s.Sink, lane.first)
		s.damage.add(record.BatchID{Lane: k, Seq: max(first, v.FirstSeq())})
	}
	if s.Verdict == Differs || len(s.damage) > 0 {
		s.Mend = s.mend()
	}
	if s.traits.Files && len(s.refusals.passing) > 0 {
		s.Mend = append(s.Mend, "The current mapping accepts records that were refused in batches "+s.refusals.passing.String()+". "+
			hint.Command("parked redrive", nil, "--all --sink", hint.Word(s.Sink))+" delivers the ones that are parked. "+
			"For the others, replay those batches into a new directory without --as-delivered.")
	}
}

const correctMapping = "The current mapping refuses records that were delivered earlier, so a rewind would lose them. " +
	"Correct the mapping, and run the audit again. `forebay mapping test` shows why the records are refused."

// rewindSteps delivers the batches again. byHand is what to do before the resume, for a kind
// without --apply.
func (s *logSource) rewindSteps(from, byHand string) []string {
	if s.built.Repair.Table != nil {
		return []string{s.rewindCommand(from, "--apply")}
	}
	return s.rewindByHand(from, byHand)
}

func (s *logSource) rewindByHand(from, step string) []string {
	return []string{s.rewindCommand(from), step, hint.Command("sinks resume", []string{s.Sink}) + ", with the flags that the rewind prints."}
}

func (s *logSource) rewindCommand(to string, flags ...string) string {
	flags = slices.Insert(flags, 0, "--to", s.withTopics(to))
	if len(s.refusals.passing) > 0 {
		flags = append(flags, "--with-refused")
	}
	return hint.Command("sinks rewind", []string{s.Sink}, flags...)
}

func (s *logSource) mend() []string {
	if rows, byOffset := s.comparison.(*offsetComparison); byOffset {
		return s.mendOffsets(rows)
	}
	return s.mendKeys()
}

func (s *logSource) mendKeys() (steps []string) {
	if s.excused.has(unmappable) {
		return []string{correctMapping}
	}
	if s.has(Unknown, Repeated) {
		steps = append(steps, "Delete the rows that match no record, and the extra rows of duplicated keys, because no record will replace them.")
	}
	from, _ := s.bounds()
	switch {
	case len(s.damage) == 0:
		return steps
	case s.traits.Totals: // they can only be computed again as a whole
		return append(steps, s.rewindCommand("oldest", "--apply"))
	case s.has(Ahead):
		return append(steps, "A record cannot replace a row that has a higher version. Lower the version of those rows or set it to NULL, and then run the audit again.")
	case s.has(Kept):
		return append(steps, s.rewindByHand(from, "Delete the rows whose values no later record can replace.")...)
	}
	return append(steps, s.rewindSteps(from, "If the rewind reports rows that must be deleted, delete them.")...)
}

func (s *logSource) mendOffsets(rows *offsetComparison) []string {
	from, to := s.bounds()
	switch {
	case s.traits.Files:
		if s.has(Absent) && s.has(Unknown) && s.traits.Anonymous {
			s.Notes = append(s.Notes, "In this file format, a row with different values matches no record, and its record counts as absent.")
		} else if s.has(Absent) {
			s.Notes = append(s.Notes, "If a consumer has moved or deleted a file, its records also count as absent.")
		}
		return s.replaySteps(from, to)
	case s.has(Refused) || s.excused.has(unmappable):
		return []string{correctMapping}
	case s.has(Repeated):
		return []string{"Delete the extra rows, and run the audit again. A rewind is rejected as long as there are more rows than records."}
	case s.has(Filtered):
		return []string{"If the current filter is correct, delete the rows that it excludes, and run the audit again. " +
			"A rewind is rejected as long as it would restore fewer rows than it deletes."}
	case s.excused.has(sharedOffset):
		return s.copySteps("some offsets have additional rows")
	}
	why := s.untraceable(rows.streams)
	mayBeOthers := s.has(Absent) || s.getsPosts(rows.streams) || why != ""
	if s.deletion.Inherited && s.deletion.Matches > 0 && mayBeOthers {
		return s.copySteps("the table contains rows from another log")
	}
	if why != "" {
		if s.backfilled() {
			return s.copySteps(why + ", and a rewind cannot redeliver the records that the sink backfilled from Kafka")
		}
		if !logIsWhole(s.audit.views) {
			return s.copySteps(why + ", and the log no longer contains all records")
		}
		from = "oldest"
		s.damaged.hasUnknown = s.damaged.hasUnknown || why != s.traits.Untraceable // only a whole rewind has all rows at those offsets
	}
	for k, surplus := range rows.surplus {
		if damaged, has := s.damage[k]; from == "oldest" || (has && damaged.first <= surplus.last) {
			return s.copySteps("these offsets have more rows than records")
		}
	}
	const deleteRows = "Delete the rows that will be redelivered, following the instructions that the rewind prints."
	if s.deletion.Linked {
		return s.rewindByHand(from, deleteRows+" First check the effect of the table's triggers and foreign keys.")
	}
	return s.rewindSteps(from, deleteRows)
}

// countDeletion asks an SQL sink what a rewind would find, if one may be advised. That can scan the whole table.
func (s *logSource) countDeletion(ctx context.Context) (err error) {
	rows, byOffset := s.comparison.(*offsetComparison)
	showsAdvice := s.audit.live == nil || len(s.Differences) > 0 // the continuous audit advises only on a difference
	mayAdviseRewind := len(s.damage) > 0 || (showsAdvice && s.excused.has(recordedRefusal))
	if !byOffset || s.built.Repair.Table == nil || !mayAdviseRewind {
		return nil
	}
	d := sinks.Deletion{LogID: s.audit.views[0].Form.LogID.String(), Tables: map[string][]string{}}
	for _, st := range rows.streams {
		if table := st.name.Table; table != "" {
			d.Spans = append(d.Spans, sinks.Span{Topic: st.Topic, Partition: st.Number, First: st.span.First, Last: st.span.Last})
			d.Tables[table] = append(d.Tables[table], st.Topic)
		}
	}
	if s.deletion, err = s.built.Repair.Table.Deleter().CountRows(ctx, d); err != nil {
		return context.Cause(ctx) // the verdict stands, and the rewind counts again
	}
	return nil
}

func (s *logSource) getsPosts(streams []stream) bool {
	return slices.ContainsFunc(streams, func(st stream) bool { return !s.audit.File.ReadsFromKafka(st.Topic) })
}

// untraceable says why a rewind cannot tell the rows of its batches from older ones, or returns "".
func (s *logSource) untraceable(streams []stream) string {
	for lane, view := range s.audit.views {
		from := positions.Offsets{}
		maps.Copy(from, s.refusals.lowest[uint32(lane)]) // a rewind's DELETE covers their offsets too
		for _, st := range streams {
			if int(st.batch.Lane) == lane {
				from.Include(st.partition, st.span.First)
			}
		}
		if why := positions.WhyReused(view, from); why != "" {
			return why
		}
	}
	for id := range s.batches {
		b, _ := s.audit.views[id.Lane].Batch(id.Seq)
		if slices.ContainsFunc(b.Letters, func(c record.LetterCount) bool { return c.Sink == s.Sink && c.DeadLetters > 0 }) {
			return "a dead letter can have the same offset as other rows"
		}
	}
	return s.traits.Untraceable
}

// copySteps mends a table that a rewind would harm.
func (s *logSource) copySteps(why string) []string {
	refusal := "Do not rewind, because a rewind could delete rows that would not be redelivered: " + why + "."
	if s.audit.File.LettersOnly(s.Sink) {
		return []string{refusal, "Read the dead letters with `forebay wal cat --batch BATCH`, and correct their rows manually."}
	}
	return []string{
		refusal,
		"Copy the configuration file to replay.toml, and point the sink at a new table in that copy.",
		s.replayCommand(s.bounds()),
		"Copy the absent or different rows from the new table into the original table.",
	}
}

func (s *logSource) replayCommand(from, to string) string {
	flags := []string{"-c replay.toml --sink", hint.Word(s.Sink), "--from", from, "--to", to}
	if s.excused.has(recordedRefusal) || s.excused.has(unmappable) || s.has(Refused) {
		flags = append(flags, "--refused refused.jsonl") // or the replay stops at the first
	}
	return hint.Command("replay", nil, flags...)
}

func (s *logSource) replaySteps(from, to string) []string {
	// Without --refused, a mapping that refuses a delivered record stops the replay.
	flags := []string{"-c replay.toml --sink", hint.Word(s.Sink), "--from", from, "--to", to, "--as-delivered"}
	return []string{
		"Copy the configuration file to replay.toml, and point the sink at an empty directory or prefix in that copy.",
		hint.Command("replay", nil, flags...),
		"Replace the old files with the new ones, for these batches only: " + s.damage.String() + ". " +
			"Delete the old files of those batches in every folder, except for the files that the replay tells you to keep.",
	}
}
