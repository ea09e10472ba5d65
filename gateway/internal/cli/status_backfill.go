package cli

import (
	"fmt"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// detachedState is the state of a sink that has left the log.
func detachedState(s api.Sink) terminal.Brief {
	switch {
	case !s.Configured:
		return terminal.Brief{Full: "not configured, detached", Short: "not configured"}
	case s.State == "paused":
		return terminal.Brief{Full: "paused, detached", Short: "detached"}
	case !s.Works():
		return terminal.Brief{Full: s.State + ", in a backfill", Short: s.State}
	case s.HeldBy != "":
		return terminal.Brief{Full: "backfilling, held by " + s.HeldBy, Short: "backfilling, held"}
	}
	return terminal.Brief{Full: "backfilling", Short: "backfilling"}
}

// historyNotes describes the sinks that are behind the log, or ahead of it.
func historyNotes(sinks []sinkSum) (notes []string) {
	for _, s := range sinks {
		if s.Backfill != nil {
			notes = append(notes, fmt.Sprintf("sink %s: %s%s", s.Name, backfillPaceText(s.Backfill), kafkaMarginText(s.Backfill)))
		}
		if s.AheadOfLog > 0 {
			notes = append(notes, fmt.Sprintf("sink %s: waiting for the log to catch up with it after the adoption: %s left",
				s.Name, count(int(s.AheadOfLog), "offset")))
		}
	}
	return notes
}

func backfillPaceText(b *api.SinkBackfill) string {
	if b.Starting {
		return "the backfill is still looking up its starting offsets in Kafka"
	}
	text := count(int(b.Left), "offset") + " left to backfill"
	if b.OffsetsPerSecond != nil {
		text += fmt.Sprintf(", %.0f/s", *b.OffsetsPerSecond)
	}
	if b.SecondsToGo != nil {
		text += ", " + api.Age(*b.SecondsToGo) + " remaining"
	}
	return text
}

func kafkaMarginText(b *api.SinkBackfill) string {
	r := b.Retention
	switch {
	case b.RetentionError != "":
		return "; Kafka's retention is unknown: " + b.RetentionError
	case r == nil:
		return ""
	case r.Expired > 0:
		return fmt.Sprintf("; Kafka has already deleted %s that the sink needs", count(int(r.Expired), "offset"))
	}
	text := "; the sink is " + count(int(r.MarginOffsets), "offset") + " ahead of Kafka's retention"
	if when := r.Deadline(); when != "" {
		text += ", which may overtake it " + when
	}
	return text
}
