package mapping

import (
	"errors"

	"forebay/sinks/internal/envelope"
)

// connectAvro is [envelope.Reader.Avro].
func (r *evaluation) connectAvro(dst, data []byte, isKey bool) ([]byte, *envelope.Schema, error) {
	e := encoded{view(data), valuePart}
	if isKey {
		e.part = keyPart
	}
	if !isFramed(data) && r.idHeader(e.part) == nil {
		return dst, nil, nil
	}
	f, err := r.frame(e)
	switch {
	case isKey && (len(r.schemas.clients) == 0 || !f.bare && f.ref.ID == 0):
		// Such as a binary number.
		return dst, nil, nil
	case err != nil:
		return dst, nil, err
	case len(r.schemas.clients) == 0:
		return dst, nil, errors.New("the value is no JSON, and has a schema id as Avro does: add [registries.NAME] with its urls")
	}
	schema, err := r.schema("", f.ref)
	if err != nil {
		return dst, nil, err
	}
	return schema.AppendConnect(dst, f.payload)
}
