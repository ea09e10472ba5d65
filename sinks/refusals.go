package sinks

import (
	"errors"
	"fmt"
	"strings"

	"forebay/internal/record"
)

const (
	// MaxRefusals is the maximum number of records that one attempt may refuse. A higher number
	// indicates a problem with the mapping or the encoding rather than with individual records.
	MaxRefusals = 100_000
	// maxReason bounds the reason of one refusal, in bytes.
	maxReason = 256
)

// ErrTooManyRefusals fails an attempt that has refused more than [MaxRefusals] records. The error
// is temporary, because the same batch can be delivered after the settings are corrected.
var ErrTooManyRefusals = errors.New("too many records refused")

// Refusals collects the records that an attempt refuses. The zero value is ready to use. Use a
// separate value for each attempt. It is not safe for concurrent use.
type Refusals struct {
	list  []Refusal
	topic string
}

// Add records that rec is refused for the given reason, without retaining any of rec's memory. If
// Add returns an error, the attempt must fail with that error. That happens when [MaxRefusals] is
// exceeded, or when the reason is a [Missing].
func (r *Refusals) Add(rec *Record, reason error) error {
	if errors.As(reason, new(Missing)) { // the sink has called Map, not Apply
		return reason
	}
	if len(r.list) == MaxRefusals {
		return &record.RefusalsFullError{List: r.list, Err: fmt.Errorf("%w: more than %d in one batch; the last one was %s/%d offset %d: %w",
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

// List returns the refusals in the order in which they were added, or nil if there are none.
func (r *Refusals) List() []Refusal { return r.list }
