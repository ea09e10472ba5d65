package lanefile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"forebay/replicate/state"
)

// A snapshot's data begins with the byte payloadFormat. Raft's index and term follow, each a
// little-endian u64. The marshalled state comes last.
const (
	payloadFormat = 1
	payloadHeader = 1 + 2*8
)

// Payload is the data of a snapshot that is being taken.
type Payload []byte

// NewPayload returns a snapshot's data for the state. [Payload.At] must complete it, because Raft
// names the index and the term only later.
func NewPayload(st *state.State) Payload { return st.Marshal(make([]byte, payloadHeader)) }

// At fills in the index and the term, and returns the complete data.
func (p Payload) At(index, term uint64) []byte {
	p[0] = payloadFormat
	binary.LittleEndian.PutUint64(p[1:], index)
	binary.LittleEndian.PutUint64(p[9:], term)
	return p
}

// DecodePayload reads a snapshot's data.
func DecodePayload(r io.Reader) (st *state.State, index, term uint64, err error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, 0, 0, fmt.Errorf("restoring a snapshot: %w", err)
	}
	if len(data) < payloadHeader || data[0] != payloadFormat {
		return nil, 0, 0, errors.New("restoring a snapshot: its data has a format that this version of Forebay does not support")
	}
	index, term = binary.LittleEndian.Uint64(data[1:]), binary.LittleEndian.Uint64(data[9:])
	if st, err = state.Unmarshal(data[payloadHeader:]); err != nil {
		return nil, 0, 0, fmt.Errorf("restoring a snapshot: %w", err)
	}
	return st, index, term, nil
}
