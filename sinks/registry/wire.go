package registry

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// A record with one of these headers has no schema id before its key or value.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

const (
	// prefixBytes is the size of the magic byte 0 and a schema id.
	prefixBytes = 5
	guidBytes   = 16
)

// Ref is what a record calls its schema: an id, which counts within one context, or a GUID.
type Ref struct {
	ID     int
	GUID   [guidBytes]byte
	ByGUID bool
}

// String returns the id or the GUID as the registry writes it.
func (r Ref) String() string {
	if r.ByGUID {
		return uuidText(string(r.GUID[:]))
	}
	return strconv.Itoa(r.ID)
}

// ParseGUID undoes [Ref.String] for a GUID.
func ParseGUID(text string) (r Ref, ok bool) {
	raw, _ := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	r.ByGUID = true
	copy(r.GUID[:], raw)
	return r, strings.EqualFold(r.String(), text)
}

// Split returns the schema id of a key or value, and the bytes after it.
func Split(data string) (id int, payload string, err error) {
	switch {
	case len(data) < prefixBytes:
		return 0, "", fmt.Errorf("not in the schema registry wire format: %d bytes are too few to contain a schema ID", len(data))
	case data[0] != 0:
		return 0, "", errors.New("not in the schema registry wire format: the first byte is not 0")
	case data[1] >= 0x80:
		return 0, "", errors.New("not in the schema registry wire format: the schema ID is negative")
	}
	return int(binary.BigEndian.Uint32([]byte(data[1:prefixBytes]))), data[prefixBytes:], nil
}

// SplitHeader reads a [KeyHeader] or [ValueHeader]. indexes are Protobuf's message indexes.
func SplitHeader(header []byte) (r Ref, indexes string, err error) {
	if len(header) > guidBytes && header[0] == 1 {
		return Ref{GUID: [guidBytes]byte(header[1:]), ByGUID: true}, string(header[1+guidBytes:]), nil
	}
	if r.ID, indexes, err = Split(string(header)); err != nil {
		return r, "", errors.New("contains neither a schema GUID nor a schema ID")
	}
	return r, indexes, nil
}

// DecodeBare is [Schema.Decode] for a key or value whose schema is named in a header.
func (s *Schema) DecodeBare(indexes, data string, host Host) (Decoded, error) {
	payload, err := s.JoinIndexes(indexes, data)
	if err != nil {
		return Decoded{}, err
	}
	return s.Decode(payload, host)
}

// JoinIndexes returns the payload that a key or value would have if its schema were not named in a
// header.
func (s *Schema) JoinIndexes(indexes, data string) (payload string, _ error) {
	r := avroReader{data: indexes}
	var err error
	if c, ok := s.codec.(*protobufCodec); ok {
		_, err = c.message(&r) // so that no data is taken for an index
	}
	if err == nil && r.data != "" {
		err = fmt.Errorf("%d unexpected trailing bytes", len(r.data))
	}
	if err != nil {
		return "", fmt.Errorf("invalid header for schema ID %v: %w", s.ref(), err)
	}
	return indexes + data, nil
}
