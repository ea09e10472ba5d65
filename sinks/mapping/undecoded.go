package mapping

import (
	"fmt"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
)

// Of consecutive records of one topic, the first examinedRecords are all examined, and then one in
// examineEvery. That is a prime, so that records which alternate in a pattern are all represented.
const examinedRecords, examineEvery = 128, 17

// changeWatch finds Debezium's events among the records that a mapping reads without "unwrap".
type changeWatch struct {
	detector envelope.Detector
	// topic is that of the last record, and records counts the consecutive ones that it has had.
	topic   string
	records int
	// reported is true if one of those has revealed Debezium, so the others need no check.
	reported bool
}

// examines counts a record, and tells whether to look for Debezium in it.
func (w *changeWatch) examines(topic string) bool {
	if topic != w.topic {
		w.topic, w.records, w.reported = topic, 0, false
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
	if found.Enveloped {
		what, unwrap = "Debezium change events", unwrapDebezium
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
