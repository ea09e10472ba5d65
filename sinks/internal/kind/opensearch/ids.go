package opensearch

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
)

// The parts of an id without key, before any count of rewinds.
const placeParts, originParts = 5, 4

// idOf returns bytes that the encoder uses again. A data stream replaces no document, so there a
// rewind gives new ids.
func (e *encoder) idOf(row *sinks.Row, slot sinks.Slot, stream bool) ([]byte, error) {
	if e.settings.keyed() {
		return e.keyID(row)
	}
	if e.settings.IDs == afterOrigin {
		e.text = appendOriginID(e.text[:0], row.Record)
	} else {
		e.text = e.appendPlaceID(e.text[:0], row.Record, slot)
	}
	if stream && e.id.Rewinds > 0 {
		e.text = strconv.AppendUint(append(e.text, '~'), e.id.Rewinds, 10)
		if e.settings.IDs == afterOrigin { // the count begins again in a new log
			e.text = strconv.AppendInt(append(e.text, '-'), slot.CutAt, 10)
		}
	}
	return e.text, nil
}

// appendPlaceID names a record by its place in the log.
func (e *encoder) appendPlaceID(id []byte, rec *sinks.Record, slot sinks.Slot) []byte {
	id = append(id, e.id.LogID...)
	id = strconv.AppendUint(append(id, '~'), uint64(e.id.Lane), 10)
	id = strconv.AppendUint(append(id, '-'), slot.Seq, 10)
	return appendOffset(append(id, '~'), rec)
}

// appendOriginID names a record in the same way in every log. The hash tells apart the records
// that have had one offset.
func appendOriginID(id []byte, rec *sinks.Record) []byte {
	var sum [8]byte
	binary.BigEndian.PutUint64(sum[:], hashOf(rec))
	id = append(appendOffset(id, rec), '~')
	return hex.AppendEncode(id, sum[:])
}

func appendOffset(id []byte, rec *sinks.Record) []byte {
	id = append(id, rec.Topic...)
	id = strconv.AppendInt(append(id, '~'), int64(rec.Partition), 10)
	return strconv.AppendInt(append(id, '~'), rec.Offset, 10)
}

// hashOf covers timestamp, key, value and headers. Ids have it, so it must not change.
func hashOf(rec *sinks.Record) uint64 {
	sum := record.FingerprintOf(rec).Hash
	for _, h := range rec.Headers {
		// A dead letter that is made again has another batch, and may have another reason.
		if string(h.Key) == record.HeaderErrorBatch || string(h.Key) == record.HeaderErrorReason {
			continue
		}
		var words [24]byte
		binary.BigEndian.PutUint64(words[:], sum)
		binary.BigEndian.PutUint64(words[8:], xxhash.Sum64(h.Key))
		binary.BigEndian.PutUint64(words[16:], xxhash.Sum64(h.Value))
		sum = xxhash.Sum64(words[:])
	}
	return sum
}

// parsedID is an id without key.
type parsedID struct {
	// naming is "" if the id has neither form.
	naming naming
	// plain lacks a data stream's count of rewinds.
	plain, topic string
	// logID and batch are those of a place in the log.
	logID string
	batch record.BatchID
}

func parseID(id string) parsedID {
	parts := strings.Split(id, "~")
	if len(parts) < originParts {
		return parsedID{}
	}
	if batch, err := record.ParseBatchID(parts[1]); err == nil && len(parts) >= placeParts {
		return parsedID{naming: afterLog, plain: strings.Join(parts[:placeParts], "~"), topic: parts[2], logID: parts[0], batch: batch}
	}
	return parsedID{naming: afterOrigin, plain: strings.Join(parts[:originParts], "~"), topic: parts[0]}
}

// record returns the topic, partition and offset that an id names.
func (id parsedID) record() (_ sinks.Record, named bool) {
	parts := strings.Split(id.plain, "~")
	switch id.naming {
	case afterLog:
		parts = parts[2:]
	case "":
		return sinks.Record{}, false
	}
	partition, err := strconv.ParseInt(parts[1], 10, 32)
	if err != nil {
		return sinks.Record{}, false
	}
	offset, err := strconv.ParseInt(parts[2], 10, 64)
	return sinks.Record{Topic: id.topic, Partition: int32(partition), Offset: offset}, err == nil
}

// keyID is the text of the key's only column, or a JSON list of the texts of several.
func (e *encoder) keyID(row *sinks.Row) (id []byte, err error) {
	e.text = append(e.text[:0], '[')
	for _, source := range e.key {
		if e.part, err = source(e.part[:0], row); err != nil {
			return nil, err
		}
		e.text = append(typed.AppendQuoted(e.text, e.part), ',')
	}
	id = e.part
	if len(e.key) > 1 {
		id = append(e.text[:len(e.text)-1], ']')
	}
	if len(id) == 0 || len(id) > maxID || !utf8.Valid(id) {
		return nil, fmt.Errorf("a document ID must be 1 to %d bytes of valid UTF-8 (got %d bytes); use toBase64(…) for binary keys", maxID, len(id))
	}
	return id, nil
}
