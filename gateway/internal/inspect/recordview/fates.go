package recordview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate/state"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// schemaWait bounds the wait of one filter for a schema registry.
const schemaWait = 3 * time.Second

// judge works out a record's fate at each sink. Deliveries go on meanwhile. So it asks in the
// order in which a record moves on: cursors, refusals, parked records, letters.
type judge struct {
	log      *lane
	settings Sinks
	viewer   viewer
	id       record.RecordID
	passages []passage
	parked   []record.Parked
	dropped  []state.DroppedRecord
	// complete says that all letters have been searched.
	complete bool
}

// passage is a sighting with its fates. A refusal is FateRefused until verdicts tells more.
type passage struct {
	sighting
	shown api.Passage
}

// add judges a sighting.
func (j *judge) add(ctx context.Context, at sighting, rec *record.Record) {
	batch := j.log.id(at.seq)
	shown := api.Passage{Batch: batch.String(), Record: new(j.viewer.see(ctx, rec, batch, glimpseBytes)), Sinks: []api.SinkFate{}}
	if at.cutAt != 0 {
		shown.CutAt = new(time.UnixMilli(at.cutAt).UTC())
	}
	if at.parcel != nil {
		shown.As = api.FateDeadLetter
		if at.parcel.From == "" {
			shown.As = api.FateRedriven
		}
	}
	for _, s := range j.log.Sinks() {
		if at.parcel == nil || at.parcel.To == s.Name {
			fate, detail := j.fateAt(ctx, s, at, rec)
			shown.Sinks = append(shown.Sinks, api.SinkFate{Sink: s.Name, Fate: fate, Detail: detail})
		}
	}
	j.passages = append(j.passages, passage{at, shown})
}

func (j *judge) fateAt(ctx context.Context, s record.SinkState, at sighting, rec *record.Record) (api.Fate, string) {
	if at.parcel == nil && bypasses(s, at.seq) {
		return j.fateInBackfill(ctx, s, rec)
	}
	refused, sure := j.log.HasRefused(s.Name, at.seq, j.id)
	selected, err := selectionOf(j.log, s.Name, j.settings[s.Name], at.seq)
	verdict := selection.Included
	if at.parcel == nil {
		verdict = selected.Judge(rec)
	}
	dones := j.log.Dones(at.seq)
	done := slices.IndexFunc(dones, func(d record.Done) bool { return d.Sink == s.Name })
	switch {
	case refused:
		return api.FateRefused, "The sink refused the record. What happened to the record afterward is unknown."
	case err != nil:
		return api.FateUnknown, api.OneLine(err)
	case verdict == selection.OtherTopic:
		return api.FateNotRouted, "This topic is not routed to the sink."
	case verdict == selection.Adopted:
		return api.FateAdopted, "The destination was already past this offset when it was adopted."
	case at.cutAt == 0 || s.Cursor <= at.seq:
		why := j.whyWaiting(s, at)
		if keep, err := j.keeps(ctx, s.Name, rec); err == nil && !keep {
			why += " The current mapping will skip the record."
		}
		return api.FateWaiting, why
	case at.seq < j.log.FirstSeq():
		return api.FateUnknown, "The batch has just been removed from the log."
	case done < 0:
		return api.FateBeforeStart, "The sink started after this batch, or had a different name at the time."
	}
	fate, detail := j.delivered(ctx, s.Name, rec, sure)
	if deleted, err := deletions.ListOf(j.log, s.Name); err == nil && deleted.Has(rec) {
		detail += " Its rows were later deleted on purpose (deletion " + deleted.DeletionOf(rec) + ")."
	}
	if _, last := j.log.RunOf(s.Name, at.seq); last > at.seq {
		detail = " The batch was gathered with others and delivered as batch " + short(j.log.id(last)) + "." + detail
	}
	return fate, "Batch delivered at " + moment(dones[done].DoneAt) + "." + detail
}

func (j *judge) whyWaiting(s record.SinkState, at sighting) string {
	switch c, configured := j.settings[s.Name]; {
	case !configured:
		return "The sink is not configured."
	case s.Paused:
		return "The sink is paused."
	case s.Detached:
		return "The sink will receive the batch after its backfill."
	case at.cutAt == 0 && s.Behind == 0:
		return "The batch has not been cut yet."
	case c.Gathering().Time > 0:
		return "The sink gathers batches for up to " + c.Gather.Time.String() + ", and is at batch " + short(j.log.id(s.Cursor)) + "."
	}
	return "The sink is at batch " + short(j.log.id(s.Cursor)) + "."
}

// delivered judges a record of a delivered batch. sure says that the sink has not refused it.
func (j *judge) delivered(ctx context.Context, sink string, rec *record.Record, sure bool) (api.Fate, string) {
	c, configured := j.settings[sink]
	switch keep, err := j.keeps(ctx, sink, rec); {
	case !configured:
		return api.FateUnknown, " The sink is no longer configured, so its mapping is unknown."
	case err != nil:
		return api.FateUnknown, " The current mapping fails: " + record.Shorten(api.OneLine(err), maxReason)
	case !keep:
		return api.FateFiltered, " The current mapping filters the record out."
	case !sure:
		return api.FateUnknown, " The log no longer records which of the batch's records the sink refused."
	case c.Delivery == sinks.AtMostOnce.String():
		return api.FateUnknown, " An at-most-once sink marks a batch as delivered before writing it, so the write may not have completed."
	case c.Mapping != nil:
		return api.FateWritten, " The current mapping keeps the record."
	}
	return api.FateWritten, ""
}

// keeps runs a sink's filter. The rest of a mapping can only refuse, and the log knows of that.
func (j *judge) keeps(ctx context.Context, sink string, rec *record.Record) (bool, error) {
	c := j.settings[sink]
	if c == nil || c.Mapping == nil || c.Mapping.When+c.Mapping.Each+c.Mapping.Unwrap == "" {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, schemaWait)
	defer cancel()
	if c.Mapping.Each != "" || c.Mapping.HasFields() || c.Mapping.Transforms() {
		return givesRows(ctx, sink, c, rec)
	}
	filter := *c.Mapping
	filter.Registries = mapping.RegistriesOf(c.Mapping)
	filter.Value, filter.Columns, filter.Schema = "", nil, nil
	mapper, err := sinkbuild.Mapper(&filter)
	if err != nil {
		return false, err
	}
	keep, refused, err := sinks.Apply(ctx, mapper, rec, new(sinks.Row))
	return keep, cmp.Or(err, refused)
}

// readRefusals adds to the known refusals. A record that is redriven meanwhile stays parked here.
func (j *judge) readRefusals() {
	for _, p := range j.log.ParkedAs(j.id) {
		if !slices.Contains(j.parked, p) {
			j.parked = append(j.parked, p)
		}
	}
	j.dropped = slices.DeleteFunc(j.log.Dropped(), func(d state.DroppedRecord) bool { return d.Record != j.id })
}

// lettersFrom returns the first batch that can carry the record as a letter, if any can.
func (j *judge) lettersFrom() (seq uint64, possible bool) {
	for _, p := range j.passages {
		if slices.ContainsFunc(p.shown.Sinks, func(s api.SinkFate) bool { return s.Fate == api.FateRefused || s.Fate == api.FateUnknown }) {
			return p.seq, true
		}
	}
	return 0, len(j.passages) == 0
}

// verdicts returns all passages, with what followed each refusal.
func (j *judge) verdicts() []api.Passage {
	j.readRefusals()
	for _, p := range j.parked {
		j.addReleased(p.Sink, p.Batch)
	}
	for _, d := range j.dropped {
		j.addReleased(d.Sink, d.Batch)
	}
	// A letter without a batch has the number 0, and comes last.
	slices.SortStableFunc(j.passages, func(a, b passage) int { return cmp.Compare(a.seq-1, b.seq-1) })
	all := []api.Passage{}
	for n, p := range j.passages {
		for i := range p.shown.Sinks {
			s := &p.shown.Sinks[i]
			s.Fate, s.Detail = j.afterRefusal(*s, p.seq, j.passages[n+1:])
		}
		all = append(all, p.shown)
	}
	return all
}

// addReleased adds a refusal that has outlasted its batch.
func (j *judge) addReleased(sink string, batch record.BatchID) {
	if batch.Seq >= j.log.FirstSeq() {
		return
	}
	i := slices.IndexFunc(j.passages, func(p passage) bool { return p.seq == batch.Seq && p.shown.Record == nil })
	if i < 0 {
		i = len(j.passages)
		j.passages = append(j.passages, passage{sighting{seq: batch.Seq}, api.Passage{Batch: batch.String()}})
	}
	shown := &j.passages[i].shown
	shown.Sinks = append(shown.Sinks, api.SinkFate{Sink: sink, Fate: api.FateRefused})
}

// afterRefusal tells what followed a refusal in a batch. Without one, the fate stays.
func (j *judge) afterRefusal(s api.SinkFate, seq uint64, later []passage) (api.Fate, string) {
	if s.Fate != api.FateRefused && s.Fate != api.FateUnknown {
		return s.Fate, s.Detail
	}
	for _, p := range j.parked {
		if p.Sink == s.Sink && p.Batch.Seq == seq {
			return api.FateParked, fmt.Sprintf("Parked as %s: %s", api.Place{Lane: p.Batch.Lane, At: p.ID}, record.MarkedReason(p.Reason))
		}
	}
	for _, d := range j.dropped {
		if d.Sink == s.Sink && d.Batch.Seq == seq {
			return api.FateDropped, "Refused: " + record.MarkedReason(d.Reason)
		}
	}
	for _, p := range later {
		switch {
		case p.note.Sink == s.Sink && p.note.Seq == seq:
			return api.FateDeadLetter, "Sent to " + cmp.Or(p.parcel.To, "a sink that was removed") + ": " + record.MarkedReason(p.note.Reason)
		case p.shown.As == api.FateRedriven && p.parcel.To == s.Sink:
			return api.FateRedriven, "The record was parked, and later redriven to the sink."
		}
	}
	// A renamed sink has no counts of its own, and its dead letters bear the old name.
	gaveUp := slices.ContainsFunc(j.log.Sinks(), func(k record.SinkState) bool { return k.Name == s.Sink && k.Parked+k.Dropped > 0 })
	if s.Fate == api.FateRefused && j.complete && gaveUp {
		return api.FateDropped, "The record was refused, and then dropped or discarded. The reason is no longer stored."
	}
	return s.Fate, s.Detail
}
