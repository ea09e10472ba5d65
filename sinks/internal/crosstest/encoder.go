package crosstest

import (
	"forebay/sinks"
	"forebay/sinks/registry/registrytest"
)

// Encoder produces the records of one story, and registers their schemas.
type Encoder struct {
	story    *story
	topic    string
	registry *registrytest.Registry
	// valueIDs and keyIDs have the schema id of each version that is registered.
	valueIDs, keyIDs []int
}

func newEncoder(s *story, topic string, registry *registrytest.Registry) *Encoder {
	e := &Encoder{story: s, topic: topic, registry: registry}
	if !s.registersLate {
		e.register(versionCount - 1)
	}
	return e
}

// Batch returns the records of the batch with an index, or nil if the story has ended. Request each
// batch only when the previous one has been delivered, because some stories register a schema when
// it is first used.
func (e *Encoder) Batch(index int) (records []sinks.Record) {
	if index >= len(e.story.batches) {
		return nil
	}
	for _, ev := range e.story.batches[index].events {
		e.register(ev.version)
		records = append(records, sinks.Record{
			Topic: e.topic, Offset: ev.offset, Timestamp: 1_700_000_000_000, Key: e.keyOf(ev), Value: e.valueOf(ev),
		})
	}
	return records
}

// register adds the versions up to the given one to the registry, if the format has one.
func (e *Encoder) register(version int) {
	s := e.story
	for next := len(e.valueIDs); next <= version && s.format.schema != nil; next++ {
		e.valueIDs = append(e.valueIDs, e.registry.Add(e.topic+"-value", s.format.schema(s.versions[next])))
		if !s.hasTextKey() {
			e.keyIDs = append(e.keyIDs, e.registry.Add(e.topic+"-key", s.format.schema(s.keyType(next))))
		}
	}
}

func (e *Encoder) keyOf(ev event) []byte {
	switch s := e.story; {
	case s.hasTextKey():
		return []byte(ev.key.spelled)
	case s.hasPlainKey:
		return e.frame(e.keyIDs, ev.version, ev.key)
	default:
		return e.frame(e.keyIDs, ev.version, value{dataType: s.keyType(ev.version), parts: []value{ev.key}})
	}
}

func (e *Encoder) valueOf(ev event) []byte {
	switch {
	case ev.row.null:
		return nil
	case e.story.format.hasEnvelopes:
		return encodeChange(ev)
	}
	return e.frame(e.valueIDs, ev.version, ev.row)
}

func (e *Encoder) frame(ids []int, version int, v value) []byte {
	f := e.story.format
	if f.schema == nil {
		return f.encode(v)
	}
	return registrytest.Frame(ids[version], f.encode(v)...)
}
