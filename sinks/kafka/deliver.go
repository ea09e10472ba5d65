package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
)

// maxPasses bounds how often one attempt starts to write its batch.
const maxPasses = 4

// Deliver writes the batch and its mark in one transaction.
func (s *Sink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if err := s.id.CheckBatch(&b); err != nil {
		return err
	}
	a := &attempt{
		s: s, batch: b, settle: settle, began: time.Now(),
		leftOut: map[int]error{}, unusable: map[string]error{},
	}
	probed := false
	for pass := 1; ; pass++ {
		err := a.write(ctx)
		if err == nil {
			return nil
		}
		err = s.giveUp(ctx, err)
		switch {
		case pass == maxPasses || a.settled:
			return err
		case errors.Is(err, errStartOver):
		case blamesRecord(err) && !probed:
			probed = true
			if err := a.probe(ctx); err != nil {
				return s.giveUp(ctx, err)
			}
		default:
			return err
		}
	}
}

// attempt is one call of Deliver. It identifies records by their index in the batch, because a
// batch may hold one topic, partition and offset twice.
type attempt struct {
	s      *Sink
	batch  record.Batch
	settle sinks.Settle
	began  time.Time

	// leftOut holds the records that each further scan refuses, with the reasons. The brokers have
	// rejected them, or their refusal is settled.
	leftOut map[int]error
	// unusable holds the topics that take no record, with the reasons.
	unusable map[string]error
	// refusals and places are the refused records of the last scan.
	refusals sinks.Refusals
	places   []int
	// settled is true once settle was called.
	settled bool
}

// write makes the batch durable, unless it is there already.
func (a *attempt) write(ctx context.Context) error {
	s, seq := a.s, a.batch.ID.Seq
	if err := s.ready(ctx); err != nil {
		return err
	}
	if seq <= s.mark.seq {
		return nil
	}
	if s.blocked == seq && a.batch.Trial == nil {
		if err := a.settleFirst(ctx); err != nil {
			return err
		}
	}
	return a.timed(ctx, func(limited context.Context) error {
		if err := s.before(limited, "produce"); err != nil {
			return err
		}
		if err := a.produce(limited); err != nil {
			return err
		}
		if !a.settled {
			if err := a.settleRefusals(ctx); err != nil {
				return err
			}
		} else if len(a.places) != len(a.leftOut) {
			return errors.New("more records were refused after the batch's refusals had been recorded; the next attempt will record them")
		}
		// Check the mark again. The topic may have been restored while the batch was written, and
		// the new mark would hide that. A fenced leader goes on to its commit, which fails.
		if err := s.ready(ctx); err != nil && !errors.Is(err, sinks.ErrFenced) {
			return err
		}
		next := s.mark
		next.seq, next.Positions = seq, a.batch.StoredPositions()
		return s.commit(ctx, next)
	})
}

// settleFirst settles the refusals before anything is written. A blocked batch would otherwise be
// written and aborted once a minute, until an operator comes.
func (a *attempt) settleFirst(ctx context.Context) error {
	err := a.scan(ctx, func(int, *message) error { return nil })
	if err != nil || len(a.places) == 0 {
		return err
	}
	if err := a.settleRefusals(ctx); err != nil {
		return err
	}
	for _, place := range a.places {
		a.leftOut[place] = errors.New("the record has already been recorded as refused")
	}
	return nil
}

func (a *attempt) settleRefusals(ctx context.Context) error {
	a.settled, a.s.blocked = true, 0
	err := a.settle(ctx, a.refusals.List())
	if err != nil && len(a.places) > 0 && a.batch.Trial == nil {
		a.s.blocked = a.batch.ID.Seq
	}
	return err
}

// timed runs the work of one transaction, with a context that ends at the transaction's time-out.
func (a *attempt) timed(ctx context.Context, work func(limited context.Context) error) error {
	limited, cancel := context.WithTimeoutCause(ctx, a.s.producer.timeout, errOverrun)
	defer cancel()
	err := work(limited)
	overrun := errors.Is(context.Cause(limited), errOverrun)
	if overrun && (isFenced(err) || isAny(err, context.DeadlineExceeded, errOverrun)) {
		return a.s.overran()
	}
	return err
}

// produce sends the records, and returns nil once the brokers have taken all of them.
func (a *attempt) produce(ctx context.Context) error {
	w := newWindow(ctx, a.s)
	defer w.cancel(nil)
	err := a.scan(w.ctx, func(_ int, m *message) error { return w.add(m) })
	return w.finish(err)
}

// scan reads the batch through the mapping. It collects the refusals, and passes each message to
// take.
func (a *attempt) scan(ctx context.Context, take func(place int, m *message) error) error {
	a.refusals, a.places = sinks.Refusals{}, a.places[:0]
	rows := sinks.Rows{StoresNil: true}
	place := -1
	takeOne := func(m *message) error {
		if m.size > a.s.packing.limit(m.limit) {
			a.s.packing = packToLimit
			if m.size > m.limit {
				a.s.packing = packByHand
			}
			return fmt.Errorf("%w: it contains a large record", errStartOver)
		}
		return take(place, m)
	}
	return a.batch.Read(ctx, func(rec *record.Record) (err error) {
		place++
		reason := a.leftOut[place]
		if reason == nil {
			reason, err = sinks.ApplyAll(ctx, a.s.env.Mapper, rec, &rows)
		}
		if reason == nil && err == nil {
			reason, err = a.takeAll(ctx, rows.List, takeOne)
		}
		if reason == nil {
			return err
		}
		a.places = append(a.places, place)
		return a.refusals.Add(rec, reason)
	})
}

// takeAll passes the messages of one record to take, or returns the reason to refuse them all.
// Several are checked first, because a message that is sent cannot be taken back.
func (a *attempt) takeAll(ctx context.Context, rows []sinks.Row, take func(*message) error) (reason, err error) {
	for i := 0; len(rows) > 1 && i < len(rows); i++ {
		if _, reason, err := a.prepare(ctx, &rows[i]); reason != nil {
			return sinks.InRow(reason, i, len(rows)), nil
		} else if err != nil {
			return nil, err
		}
	}
	for i := range rows {
		m, reason, err := a.prepare(ctx, &rows[i])
		if reason != nil && i > 0 {
			return nil, fmt.Errorf("%w: a topic changed between the messages of one record", errStartOver)
		}
		if m == nil {
			return reason, err
		}
		if err := take(m); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// prepare returns the message of a row, or the reason to refuse it, or an error of the attempt.
func (a *attempt) prepare(ctx context.Context, row *sinks.Row) (m *message, reason, err error) {
	s, rec := a.s, row.Record
	if m, reason = s.builder.build(row); reason != nil {
		return nil, reason, nil
	}
	if reason := a.unusable[m.Topic]; reason != nil {
		return nil, reason, nil
	}
	// A cached topic description is enough to accept a record. A refusal needs a description that
	// was fetched during this attempt.
	t := s.producer.topics[m.Topic]
	cached := t != nil && a.began.Sub(t.asked) < topicAge
	if cached {
		reason = s.place(t, m, rec)
	}
	if !cached || (reason != nil && t.asked.Before(a.began)) {
		t, err = s.topic(ctx, m.Topic, rec.Topic)
		if unusable := new(unusableError); errors.As(err, &unusable) {
			a.unusable[strings.Clone(m.Topic)] = err
			return nil, err, nil
		}
		if err != nil {
			return nil, nil, err
		}
		reason = s.place(t, m, rec)
	}
	// New partitions cannot be removed, and move the keys of other producers. So they need Like.
	if m.Partition >= t.partitions && !t.fixed && s.cfg.Like != "" && s.followsPartitions() {
		if err := s.grow(ctx, t, rec); err != nil {
			return nil, nil, err
		}
		reason = s.place(t, m, rec)
	}
	if reason != nil {
		return nil, reason, nil
	}
	s.noteAge(t, m, a.began)
	if s.cfg.Like != "" {
		s.lookout.noteFlow(rec.Topic, t)
	}
	return m, nil, nil
}

// writing adds the topic and the brokers to the error of a record.
func (s *Sink) writing(topic string, err error) error {
	if isUnexplained(err) {
		err = &sinks.UnexplainedError{Err: err}
	}
	return fmt.Errorf("writing to topic %s at %s: %w", s.quoted(topic), s.brokers(), err)
}
