package mapping

import (
	"fmt"

	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
)

// changeWatch finds Debezium's events among the records that a mapping reads as plain JSON.
type changeWatch struct {
	detector envelope.Detector
	// reported is the last topic in which it found some. That topic needs no further checks.
	reported *string
}

func (p *Program) noticeChangeEvent(fields []typed.Field) {
	w, rec := &p.changes, p.run.rec
	if p.Unwraps() || p.config.AcceptUndecoded || w.reported != nil && *w.reported == rec.Topic {
		return
	}
	found := w.detector.Detect(rec, fields)
	if found.Sign == "" {
		return
	}
	w.reported = new(rec.Topic)
	what, unwrap := "flattened Debezium events", unwrapFlat
	if found.Enveloped {
		what, unwrap = "Debezium change events", unwrapDebezium
	}
	p.notices.add("topic "+rec.Topic, func() string {
		return fmt.Sprintf("topic %q appears to contain %s, because its records have %s. "+
			"Read as plain JSON, their decimals are stored as base64 text and their dates and times as bare numbers. "+
			"Replace mapping.fields with unwrap = %q, or set mapping.acceptUndecoded = true if the stored values are right",
			rec.Topic, what, found.Sign, unwrap)
	})
}
