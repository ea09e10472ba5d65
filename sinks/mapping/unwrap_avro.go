package mapping

import (
	"errors"

	"forebay/sinks/internal/envelope"
)

// connectAvro implements [envelope.Reader.Avro].
func (r *evaluation) connectAvro(into *envelope.Avro, data []byte, isKey bool) (*envelope.Schema, error) {
	f, isFramed, err := r.frameOf(data, isKey)
	switch {
	case err != nil || !isFramed:
		return nil, err
	case !r.schemas.HasRegistry():
		return nil, errors.New("the value is not JSON, and has a schema ID like an Avro record: add [registries.NAME] with the urls of the schema registry")
	}
	schema, err := r.recentSchema(f.ref, isKey)
	if err == nil {
		err = r.checkHidden(schema, f.payload, isKey)
	}
	if err != nil {
		return nil, err
	}
	return envelope.ReadAvro(schema, into, f.payload)
}
