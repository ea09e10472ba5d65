// Package bulk delivers batches as HTTP requests. It contains the code that the sink kinds http,
// opensearch and clickhouse share: splitting a batch into chunks, retrying requests, isolating the
// records that a server rejects, authentication and compression. Each kind supplies a [Protocol],
// which encodes its records and sends its requests.
//
// DESIGN.md explains the design, and what happens after a crash at each step.
package bulk

import (
	"context"
	"errors"
	"sync"

	"forebay/sinks"
)

// Protocol is the part that differs between kinds.
type Protocol interface {
	// Encode appends a row to a body, and says where it goes. Rows share a request only if their
	// targets are equal. An error refuses the record. One goroutine calls it at a time.
	Encode(dst []byte, row *sinks.Row, slot sinks.Slot) (out []byte, target Target, err error)
	// Send makes one request. With nil, the server has taken each record that Send has not marked.
	// After an error, only the marks count. Several calls may run at once, and beside Encode.
	Send(ctx context.Context, p *Piece) error
}

// Target is where a record goes, in a form of the protocol's choice.
type Target struct {
	Path, Headers string
	// Delete marks a request for one record, without a body. So its success does not show that the
	// server takes the sink's format.
	Delete bool
}

// Config describes a sink to [New].
type Config struct {
	Client   *Client
	Protocol Protocol
	Mapper   sinks.Mapper
	// Destination is that of [sinks.Sink].
	Destination string
	// Rows has the options for the mapper.
	Rows sinks.Rows
	// Apply maps a record during a delivery. The default is [sinks.ApplyAll].
	Apply func(context.Context, sinks.Mapper, *sinks.Record, *sinks.Rows) (refused, err error)
	// Single gives each record a request of its own.
	Single bool
	// Replaces is true if a record that comes again does no harm, and one out of order does.
	Replaces bool
	// Prepare runs before an attempt's first record is encoded. It may be nil.
	Prepare func(context.Context) error
	// Probe makes a request without records, to clear a [Suspected] verdict. It may be nil.
	Probe func(context.Context, Target) error
	// Trial is Send without effect: the server checks the records, and stores none. It marks no
	// record. A kind sets it if sending parts of an [Unexplained] request could store records twice.
	Trial func(context.Context, *Piece) error
	// KeyOf names what an encoded record changes at the server, such as a document. A trial keeps
	// the order of equal names, besides that of Kafka's keys. It may be nil.
	KeyOf func(encoded []byte, target Target) string
}

// Sink implements [sinks.Sink]. A kind embeds it.
type Sink struct {
	config  Config
	options *Options
	id      sinks.Identity
	open    bool

	progress progress
	early    earlyRecords
	trust    trust
	chunks   sync.Pool
}

// New returns a sink that is not open.
func New(c Config) *Sink {
	if c.Apply == nil {
		c.Apply = sinks.ApplyAll
	}
	return &Sink{config: c, options: c.Client.options}
}

// Open implements [sinks.Sink]. It contacts nobody.
func (s *Sink) Open(_ context.Context, id sinks.Identity) error {
	s.id, s.open = id, true
	return nil
}

// Destination implements [sinks.Sink].
func (s *Sink) Destination() string { return s.config.Destination }

// Identity returns that of the last Open.
func (s *Sink) Identity() *sinks.Identity { return &s.id }

// Close implements [sinks.Sink]. The progress of an unfinished batch is kept.
func (s *Sink) Close() error {
	s.open = false
	s.config.Client.Close()
	return nil
}

// Deliver implements [sinks.Sink].
func (s *Sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if err := s.id.CheckBatch(&b); err != nil {
		return err
	}
	if s.progress.turnTo(b.ID) && b.DropsRefused {
		s.trust.lose()
	}
	a := &attempt{sink: s, batch: &b, trial: newTrial(s, &b)}
	refused, err := a.run(ctx)
	if a.doubted.Load() || a.refusals.tooMany {
		s.progress.forgetRejections(s.config.Replaces)
	}
	if err != nil {
		return err
	}
	if err := settle(ctx, refused); err != nil {
		if b.Trial == nil { // the operator may cure the cause at the server
			s.progress.forgetRejections(s.config.Replaces)
		}
		return err
	}
	if a.halted.Load() {
		return errors.New("the batch is incomplete: sending stopped at a refused record that should block the sink, but settle accepted the refusal")
	}
	s.progress = progress{}
	s.early.forgetThrough(b.ID.Seq)
	return nil
}

// Preview implements [sinks.Previewer].
func (s *Sink) Preview(context.Context) (sinks.Preview, error) {
	rows := s.config.Rows
	rows.List = nil
	line := func(dst []byte, row *sinks.Row) ([]byte, error) {
		out, _, err := s.config.Protocol.Encode(dst, row, sinks.Slot{})
		return out, err
	}
	return sinks.Preview{Mapper: s.config.Mapper, Rows: &rows, Line: line, Caveat: "this preview does not contact the server, which may reject additional records"}, nil
}
