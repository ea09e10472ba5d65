package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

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
	return strings.Join(firsts, ","), cmp.Or(to, strings.Join(lasts, ","))
}

// advise says how to mend a sink that differs.
func (s *sinkCheck) advise() {
	has := func(kinds ...Kind) bool {
		return slices.ContainsFunc(s.Differences, func(d *Difference) bool { return slices.Contains(kinds, d.Kind) })
	}
	if !s.audit.Since.Oldest {
		s.Notes = append(s.Notes, "Earlier batches may differ too. An audit without --since covers them.")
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
	steps := []string{
		"Copy the configuration to replay.toml, and give the sink an empty directory or prefix there.",
		hint.Command("replay", nil, "-c replay.toml --sink", hint.Word(s.Sink), "--from", from, "--to", to),
		"Use the new files in place of those with the same batch numbers.",
	}
	if s.exempt.refused+s.exempt.adopted > 0 || routesTo(s.audit.File, s.Sink) > 1 {
		steps = append(steps, "Keep the old files. A replay has no dead letters or redrives, and leaves out no refused or adopted records.")
	}
	return steps
}
