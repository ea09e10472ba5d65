package audit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/offline"
	"forebay/gateway/internal/positions"
	"forebay/internal/base/hint"
	"forebay/internal/record"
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
func (s *sinkCheck) bounds() (from, to string) {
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
func (s *sinkCheck) damagedFromOldest() bool {
	// "oldest" would also bring the batches from before the sink's start.
	return s.exempt.early == 0 && s.audit.Since.Oldest && slices.ContainsFunc(s.audit.views, func(v *offline.View) bool {
		_, whole := v.Reach()
		return !whole && s.damage[v.Form.Lane].first == v.FirstSeq()
	})
}

// advise says how to mend a sink that differs.
func (s *sinkCheck) advise() {
	has := func(kinds ...Kind) bool {
		return slices.ContainsFunc(s.Differences, func(d *Difference) bool { return slices.Contains(kinds, d.Kind) })
	}
	if !s.audit.Since.Oldest {
		s.Notes = append(s.Notes, "Earlier batches may differ too. An audit without --since covers them.")
	}
	for k, lane := range s.damage { // a run is mended whole
		v := s.audit.views[k]
		first, _ := v.RunOf(s.Sink, lane.first)
		s.damage.add(record.BatchID{Lane: k, Seq: max(first, v.FirstSeq())})
	}
	from, to := s.bounds()
	if s.traits.Files {
		if has(Absent) && has(Unknown) && s.traits.Anonymous {
			s.Notes = append(s.Notes, "In this format a row with other values matches no record, and its record counts as absent.")
		} else if has(Absent) {
			s.Notes = append(s.Notes, "The records of a file that a consumer has taken count as absent, too.")
		}
		s.Mend = s.replaySteps(from, to)
		return
	}
	if has(Repeated) && positions.Adoption(s.audit.views[0]) > 0 {
		s.Notes = append(s.Notes, "If the topic was made anew before the adoption, the extra rows may be the old topic's. Do not delete those.")
	}
	if !has(Absent, Changed) {
		s.Mend = []string{"Delete the extra rows. Or deliver again, as follows."}
	}
	s.Mend = append(s.Mend,
		hint.Command("sinks rewind", []string{s.Sink}, "--to", from),
		"Delete the rows that come again, as the rewind says.",
		hint.Command("sinks resume", []string{s.Sink}),
	)
}

func (s *sinkCheck) replaySteps(from, to string) []string {
	if s.audit.File.LettersOnly(s.Sink) {
		return []string{"A replay has no dead letters. Restore the files, or read the letters with `forebay wal cat --batch BATCH`."}
	}
	flags := []string{"-c replay.toml --sink", hint.Word(s.Sink), "--from", from, "--to", to}
	if s.exempt.refused+s.exempt.unmappable > 0 || slices.ContainsFunc(s.Differences, func(d *Difference) bool { return d.Kind == Refused }) {
		flags = append(flags, "--refused refused.jsonl") // or the replay stops at the first
	}
	use := "Use the new files in place of the old ones, for these batches only: " + s.damage.String() + "."
	for id := range s.unlike {
		if lane := s.damage[id.Lane]; lane.first <= id.Seq && id.Seq <= lane.last {
			use = "Keep the old files, and take only the records that differ from the new ones. A replay takes today's topics, " +
				"has no dead letters or redrives, and repeats what the sink refused or had before an adoption."
		}
	}
	return []string{
		"Copy the configuration to replay.toml, and give the sink an empty directory or prefix there.",
		hint.Command("replay", nil, flags...),
		use,
	}
}
