package mapping

import (
	"fmt"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
)

// Among consecutive records of one topic, the first examinedRecords are all examined, and after
// that one in examineEvery. The latter is a prime, so that every kind of record in a repeating
// pattern is examined.
const examinedRecords, examineEvery = 128, 17

// changeWatch finds Debezium's events among the records that a mapping reads without "unwrap".
type changeWatch struct {
	detector envelope.Detector
	// topic is the topic of the last record, and records counts its consecutive records.
	topic   string
	records int
	// reported is true once one of those records was recognized, so the others need no check.
	reported bool
}

// examines counts a record, and reports whether to check it for signs of Debezium.
func (w *changeWatch) examines(topic string) bool {
	if topic != w.topic {
		w.topic = topic
		w.records = 0
		w.reported = false
	}
	w.records++
	return !w.reported && (w.records <= examinedRecords || w.records%examineEvery == 0)
}

func (w *changeWatch) check(p *Program, fields []typed.Field) {
	rec := p.run.rec
	if p.IsCopy() || p.config.AcceptUndecoded || !w.examines(rec.Topic) {
		return
	}
	found := w.detector.Detect(rec, fields)
	if found.Sign == "" {
		return
	}
	w.reported = true
	what, unwrap := "flattened Debezium events", unwrapFlat
	switch {
	case found.Enveloped:
		what, unwrap = "Debezium change events", unwrapDebezium
	case found.Outbox:
		what, unwrap = "Debezium outbox events", unwrapConnect
	}
	effect := "Because the events are read as plain JSON, decimals are stored as base64 text, and dates and times as plain numbers."
	if p.config.DecodesFields() {
		effect = "Because the events are read as ordinary records, deletes and placeholders for unchanged values are stored like any other data."
	}
	p.run.warn(notice.UndecodedEvents, notice.Subject{Table: rec.Topic}, func() (message, next string) {
		return fmt.Sprintf("topic %q appears to contain %s, because its records have %s. %s", rec.Topic, what, found.Sign, effect),
			fmt.Sprintf("Replace mapping.fields with unwrap = %q, or set mapping.acceptUndecoded = true if the stored values are correct", unwrap)
	})
}
