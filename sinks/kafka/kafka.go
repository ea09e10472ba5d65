// Package kafka implements the sink that writes batches to Kafka topics. Delivery is exactly-once
// for consumers that use the read_committed isolation level.
//
// A single transaction contains both the records of a batch and its mark. The mark is the batch's
// number, stored as the committed offset of a consumer group. Each lane has its own consumer group
// and transactional ID. A new leader first fences the previous leader's producer, and then reads
// the mark. DESIGN.md explains why each step is safe.
//
// A Sink must be used by only one goroutine at a time. The exceptions are Notices and NoticeSet,
// which may be called concurrently with the other methods.
package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/base/kafkaauth"
	"forebay/internal/base/setting"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
)

// renewInterval is how often an idle sink writes its mark again. Kafka forgets an offset after
// offsets.retention.minutes, which is at least one minute.
const renewInterval = 30 * time.Second

// Sink is the Kafka sink of one lane.
type Sink struct {
	cfg     *Settings
	env     sinks.Env
	builder *builder
	slabs   sync.Pool // of *slab
	// login is nil without SASL. currentTLS gives nil without TLS.
	login      *kafkaauth.Login
	currentTLS func() (*tls.Config, error)
	// readers says what the gateway reads, or is nil. See SetSource.
	readers     func(topic string) []sinks.Reader
	findOrigins sinks.FindOrigins
	// compressor measures large records. It is nil without compression.
	compressor kgo.Compressor

	open bool
	id   sinks.Identity
	// producer is nil after a failure. The next call makes a new one.
	producer *producer
	// mark is the last one that was read or written. renewed is the time of the last write.
	mark    mark
	renewed time.Time
	// positionsRefused is when the brokers last refused positions. It is zero while they take
	// them.
	positionsRefused time.Time
	// cursor is the log's cursor, as far as the sink knows. It goes into the next mark.
	cursor uint64
	// timeout is the transaction time-out that the next producer asks for. granted is the last one
	// that the brokers accepted.
	timeout, granted time.Duration
	// blocked is the batch whose refusals could not be settled, or 0.
	blocked uint64
	// deniedSince has the topics that the brokers have let the sink describe, and outlives the producers.
	// A topic's time is zero unless the permission is missing now.
	deniedSince map[string]time.Time
	// packing rises when a record needs that.
	packing packing
	lookout lookout
	notices notice.Set

	// Tests replace dial and before. before runs ahead of each step that changes Kafka.
	dial   func(ctx context.Context, network, address string) (net.Conn, error)
	before func(ctx context.Context, step string) error
}

var (
	_ sinks.Adoptable  = (*Sink)(nil)
	_ sinks.Forgetter  = (*Sink)(nil)
	_ sinks.Watcher    = (*Sink)(nil)
	_ sinks.Advancer   = (*Sink)(nil)
	_ sinks.Previewer  = (*Sink)(nil)
	_ sinks.LoopGuard  = (*Sink)(nil)
	_ sinks.OriginUser = (*Sink)(nil)
	_ sinks.Notifier   = (*Sink)(nil)
	_ sinks.Warner     = (*Sink)(nil)
	_ notice.Reporter  = (*Sink)(nil)

	_ sinks.TopicSettings = (*Settings)(nil)
)

func newSink(cfg *Settings, env sinks.Env) (*Sink, error) {
	if len(cfg.Brokers) == 0 { // the library would fall back to an address of its own
		return nil, &sinks.SettingError{Key: "brokers", Err: setting.ErrRequired}
	}
	b, err := newBuilder(cfg, env.Mapper)
	if err != nil {
		return nil, err
	}
	if env.Logger == nil {
		env.Logger = slog.New(slog.DiscardHandler)
	}
	timeout := time.Duration(cfg.TransactionTimeout)
	s := &Sink{
		cfg: cfg, env: env, builder: b, timeout: timeout, granted: timeout, deniedSince: map[string]time.Time{},
		dial: new(net.Dialer).DialContext, before: func(context.Context, string) error { return nil },
		currentTLS:  kafkaauth.RenewingTLS(func() *setting.ClientTLS { return cfg.TLS }),
		findOrigins: func(context.Context, []string, []string) ([]sinks.Origin, error) { return nil, nil },
		lookout:     lookout{flows: map[flow]bool{}},
	}
	if s.compressor, err = kgo.DefaultCompressor(cfg.codec()); err != nil {
		return nil, &sinks.SettingError{Key: "compression", Err: err}
	}
	s.login = kafkaauth.NewLogin(s.currentSASL)
	return s, nil
}

// SetSource says what the gateway reads, so that the sink refuses to write there. Call it before
// Open.
func (s *Sink) SetSource(readers func(topic string) []sinks.Reader) { s.readers = readers }

// Destination implements [sinks.Sink].
func (s *Sink) Destination() string { return s.cfg.destination() }

// Open fences the lane's earlier producer, compares the mark with the log, and writes this term
// into the mark.
func (s *Sink) Open(ctx context.Context, id sinks.Identity) error {
	if s.open {
		return errors.New("the sink is already open")
	}
	id.Next.Seq = max(id.Next.Seq, 1)
	s.id, s.cursor, s.blocked = id, id.Next.Seq, 0
	if err := s.claim(ctx); err != nil {
		return fmt.Errorf("opening topic %q at %s: %w", s.cfg.Topic, s.brokers(), s.giveUp(ctx, err))
	}
	s.open = true
	s.reviewRestored(ctx)
	return nil
}

func (s *Sink) claim(ctx context.Context) error {
	found, err := s.takeOver(ctx)
	if err != nil {
		return err
	}
	id := &s.id
	next := mark{
		seq: id.Next.Seq - 1, Format: markFormat, Gateway: id.Gateway, LogID: id.LogID, Sink: id.Sink,
		Generation: id.Generation, Term: id.Term, Positions: id.Positions,
	}
	if found == nil {
		err = s.checkUnmarked(ctx)
	} else {
		err = s.carryOver(ctx, found, &next)
	}
	if err != nil {
		return err
	}
	if _, err := s.topic(ctx, s.cfg.Topic, ""); err != nil {
		return err
	}
	return s.commit(ctx, next)
}

// carryOver checks the stored mark, and copies into the next one what must stay.
func (s *Sink) carryOver(ctx context.Context, found, next *mark) error {
	if err := s.checkAgainstLog(found); err != nil {
		return err
	}
	next.Generation = max(next.Generation, found.Generation)
	if (found.seq > next.seq && !s.id.Forget) || (found.seq == next.seq && next.Positions == "") {
		if err := s.recallPositions(ctx, found); err != nil {
			return err
		}
		next.seq, next.Positions = found.seq, found.Positions
	}
	return nil
}

// ForgetsBatches implements [sinks.Forgetter].
func (*Sink) ForgetsBatches() {}

// takeOver starts a producer, which fences the lane's earlier one. It returns the mark, or nil if
// there is none. Only the new producer can change the mark, until it is fenced in turn.
func (s *Sink) takeOver(ctx context.Context) (*mark, error) {
	for {
		p, err := s.newProducer()
		if err != nil {
			return nil, err
		}
		s.producer = p
		err = p.diagnosed(ctx, p.name, func(ctx context.Context) error {
			// Check the mark first, so that another owner's sink or a deposed leader does not
			// fence the rightful producer.
			if _, err := s.readOwnMark(ctx, false); err != nil {
				return err
			}
			return p.fence(ctx)
		})
		if err == nil {
			s.granted = s.timeout
			return s.readOwnMark(ctx, true)
		}
		if err := s.lowerTimeout(err); err != nil {
			return nil, err
		}
		s.disconnect()
	}
}

// ready makes sure that the sink has a producer, and that the mark is still the one it knows.
func (s *Sink) ready(ctx context.Context) (err error) {
	var found *mark
	afterFailure := s.producer == nil
	if afterFailure {
		found, err = s.takeOver(ctx)
	} else {
		found, err = s.readOwnMark(ctx, false)
	}
	switch {
	case err != nil:
		return err
	case found == nil:
		return sinks.Reopen(fmt.Errorf("consumer group %q has lost its committed offset, which records the sink's progress", s.group()))
	case found.seq < s.mark.seq || found.Term < s.id.Term:
		return sinks.Reopen(fmt.Errorf("the committed offset of consumer group %q, which records the sink's progress, has moved backward", s.group()))
	}
	if err := s.recallPositions(ctx, found); err != nil {
		return err
	}
	s.mark = *found // it is ahead if the answer to a commit was lost
	if !afterFailure {
		return nil
	}
	// A batch may fail or stay blocked for days, and Watch is not called meanwhile.
	if err := s.renew(ctx); err != nil || s.producer != nil {
		return err
	}
	return s.ready(ctx)
}

// renew writes the mark and its positions again if they are old, so that Kafka keeps them.
func (s *Sink) renew(ctx context.Context) error {
	if time.Since(s.renewed) < renewInterval {
		return nil
	}
	return s.commit(ctx, s.mark)
}

// Watch checks the mark and renews it.
func (s *Sink) Watch(ctx context.Context) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	err := s.ready(ctx)
	if err == nil {
		err = s.renew(ctx)
	}
	if err != nil {
		return s.giveUp(ctx, err)
	}
	s.review(ctx)
	return nil
}

// Advanced notes the log's cursor for the next mark. Open uses the stored cursor to detect a log
// that is older than the mark.
func (s *Sink) Advanced(ctx context.Context, next, _ record.BatchID) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	s.cursor = next.Seq
	s.review(ctx)
	return nil
}

// Close implements [sinks.Sink]. No transaction is open between two calls.
func (s *Sink) Close() error {
	s.open = false
	s.disconnect()
	return nil
}

func (s *Sink) disconnect() {
	if s.producer != nil {
		s.producer.Close()
		s.producer = nil
	}
}

func (s *Sink) group() string   { return s.cfg.groupOf(s.id.Lane) }
func (s *Sink) brokers() string { return strings.Join(s.cfg.Brokers, ",") }
