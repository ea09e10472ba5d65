package sinks

import (
	"errors"
	"fmt"
	"strings"

	"forebay/internal/record"
)

const (
	// MaxRefusals bounds the records that one attempt may refuse. With more, the fault lies with
	// the mapping or the encoding, not with the records.
	MaxRefusals = 100_000
	// maxReason bounds the reason of one refusal, in bytes.
	maxReason = 256
)

// ErrTooManyRefusals ends an attempt that refused more than MaxRefusals records. It is temporary:
// the same batch is delivered once the settings are changed.
var ErrTooManyRefusals = errors.New("too many records refused")

// Refusals collects the records that an attempt leaves out. The zero value is ready to use. It
// serves one attempt and one goroutine.
type Refusals struct {
	list  []Refusal
	topic string
}

// Add refuses rec. It keeps no reference to rec's memory.
func (r *Refusals) Add(rec *Record, reason error) error {
	if errors.As(reason, new(Missing)) { // the sink has called Map, not Apply
		return reason
	}
	if len(r.list) == MaxRefusals {
		return &record.RefusalsFullError{List: r.list, Err: fmt.Errorf("%w: more than %d in one batch, the last %s/%d offset %d: %w",
			ErrTooManyRefusals, MaxRefusals, rec.Topic, rec.Partition, rec.Offset, reason)}
	}
	if r.topic != rec.Topic {
		r.topic = strings.Clone(rec.Topic)
	}
	r.list = append(r.list, Refusal{
		RecordID: RecordID{Topic: r.topic, Partition: rec.Partition, Offset: rec.Offset},
		Reason:   record.Shorten(reason.Error(), maxReason),
	})
	return nil
}

// List returns the refusals in order, or nil if there are none.
func (r *Refusals) List() []Refusal { return r.list }
