package replicate

import (
	"sync"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// TakesFingerprints returns an error that wraps state.ErrTooNew while some node cannot read blocks
// with fingerprints. Once it has returned nil, it does so for the rest of the term.
func (t *Term) TakesFingerprints() error {
	if t.lane.cfg.Readable == nil || t.fingerprints.Load() {
		return nil
	}
	err := t.lane.cfg.Readable(sampleWithFingerprint())
	if err == nil {
		t.fingerprints.Store(true)
	}
	return err
}

// sampleWithFingerprint makes a block with a fingerprint, to ask whether all nodes can read one.
var sampleWithFingerprint = sync.OnceValue(func() []byte {
	var run record.Buffer
	run.Reset("sample", record.TopicID{}, 0, 0)
	_ = run.Append(&record.Record{}) // an empty record is within every limit
	return record.NewSealer(record.None).SealWithFingerprints([]*record.Buffer{&run})
})

// Fingerprint is [state.State.Fingerprint].
func (v views) Fingerprint(topic string, partition int32) record.Fingerprint {
	return query(v, func(st *state.State) record.Fingerprint { return st.Fingerprint(topic, partition) })
}
