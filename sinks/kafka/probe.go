package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/sinks"
)

// blamesRecord tells whether the brokers have rejected records because of their content or size.
func blamesRecord(err error) bool {
	return isAny(err, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge)
}

// isUnexplained tells whether the brokers have failed records for good, and blame neither the
// records, nor the transaction, nor a permission.
func isUnexplained(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok || (code.Retriable && !errors.Is(err, kerr.CorruptMessage)) || blamesRecord(err) || isFenced(err) {
		return false
	}
	return !isAny(err, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
		kerr.SaslAuthenticationFailed, kerr.InvalidTxnState, kerr.InvalidProducerIDMapping, kerr.UnknownProducerID, kerr.OutOfOrderSequenceNumber)
}

// candidate is a record that the brokers may reject.
type candidate struct {
	place  int
	record kgo.Record
}

// probe finds the records that the brokers reject, and adds them to leftOut. One bad record makes
// the brokers reject many others with it. So probe sends the batch in pieces, and halves those
// that fail. Its transaction is never committed.
func (a *attempt) probe(ctx context.Context) error {
	s := a.s
	if err := s.ready(ctx); err != nil {
		return err
	}
	err := a.timed(ctx, func(ctx context.Context) error {
		var piece []candidate
		copies, bytes := newSlab(slabBytes, slabRecords), 0
		err := a.scan(ctx, func(place int, m *message) error {
			if err := s.producer.writesTo(m.Topic); err != nil {
				return s.writing(m.Topic, err)
			}
			piece = append(piece, candidate{place, *copies.add(m)})
			bytes += m.size
			if bytes < slabBytes && len(piece) < slabRecords {
				return nil
			}
			err := a.sift(ctx, piece)
			piece, copies, bytes = nil, newSlab(slabBytes, slabRecords), 0
			return err
		})
		if err != nil {
			return err
		}
		return a.sift(ctx, piece)
	})
	if err == nil {
		s.disconnect() // the next producer aborts the transaction
	}
	return err
}

// sift sends records. It blames only a record that the brokers reject when it comes alone.
func (a *attempt) sift(ctx context.Context, piece []candidate) error {
	if len(piece) == 0 {
		return nil
	}
	errs, err := a.s.producer.try(ctx, piece)
	if err != nil {
		return fmt.Errorf("searching for the records that the brokers at %s reject: %w", a.s.brokers(), err)
	}
	var failed []candidate
	for i, err := range errs {
		if err != nil && !blamesRecord(err) {
			return a.s.writing(piece[i].record.Topic, err)
		}
		if err != nil {
			failed = append(failed, piece[i])
		}
	}
	if len(piece) == 1 && len(failed) == 1 {
		if len(a.leftOut) == sinks.MaxRefusals {
			return fmt.Errorf("%w: more than %d in one batch: %s", sinks.ErrTooManyRefusals, sinks.MaxRefusals, errs[0].Error())
		}
		a.leftOut[piece[0].place] = fmt.Errorf("topic %s rejected the record: %s", a.s.quoted(piece[0].record.Topic), errs[0].Error())
		return nil
	}
	half := len(failed) / 2
	if err := a.sift(ctx, failed[:half]); err != nil {
		return err
	}
	return a.sift(ctx, failed[half:])
}

// try sends records, and returns the brokers' answer for each.
func (p *producer) try(ctx context.Context, piece []candidate) ([]error, error) {
	errs := make([]error, len(piece))
	for i, c := range piece {
		p.Produce(ctx, &c.record, func(_ *kgo.Record, err error) { errs[i] = err })
	}
	return errs, p.Flush(ctx)
}
