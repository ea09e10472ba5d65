package statusview

import (
	"fmt"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
)

// historyNotes describes the sinks that are being backfilled from Kafka, and those that are ahead
// of the log after an adoption.
func historyNotes(sinks []sinkSum) (notes []string) {
	for _, s := range sinks {
		if s.Backfill != nil {
			progress := backfillProgressText(s.Backfill) + retentionMarginText(s.Backfill)
			notes = append(notes, fmt.Sprintf("sink %s: %s", s.Name, progress))
		}
		if s.AheadOfLog > 0 {
			const format = "sink %s: waiting for the log to catch up with it after the adoption: %s left"
			notes = append(notes, fmt.Sprintf(format, s.Name, display.Count(int(s.AheadOfLog), "offset")))
		}
	}
	return notes
}

func backfillProgressText(b *api.SinkBackfill) string {
	if b.Starting {
		return "the backfill is still looking up its starting offsets in Kafka"
	}
	text := display.Count(int(b.Left), "offset") + " left to backfill"
	if b.OffsetsPerSecond != nil {
		text += fmt.Sprintf(", %.0f/s", *b.OffsetsPerSecond)
	}
	if b.SecondsToGo != nil {
		text += ", " + api.Age(*b.SecondsToGo) + " remaining"
	}
	return text
}

// retentionMarginText says how close Kafka's retention is to deleting records that the backfill
// still needs. The text continues that of backfillProgressText.
func retentionMarginText(b *api.SinkBackfill) string {
	r := b.Retention
	switch {
	case b.RetentionError != "":
		return "; Kafka's retention is unknown: " + b.RetentionError
	case r == nil:
		return ""
	case r.Expired > 0:
		return "; Kafka has already deleted " + display.Count(int(r.Expired), "offset") + " that the sink needs"
	}
	text := "; the sink is " + display.Count(int(r.MarginOffsets), "offset") + " ahead of Kafka's retention"
	if when := r.Deadline(); when != "" {
		text += ", which may overtake it " + when
	}
	return text
}
