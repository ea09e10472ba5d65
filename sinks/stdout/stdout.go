// Package stdout implements a sink that writes each batch to a stream as lines of text, to be read
// by a person or piped into another program.
// The strongest guarantee that it supports is at-least-once, because a stream does not record how
// much of a batch an earlier attempt wrote.
// The sink reads each batch twice. The first pass finds the refused records, so that they are
// settled before any output is written. The second pass writes the lines.
// Every write contains only complete lines, so the output of different lanes never interleaves
// within a line. If a write is interrupted in the middle of a line, the next attempt starts on a
// new line.
package stdout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/lines"
)

const (
	// chunkBytes is the size of one write. A longer line is written whole.
	chunkBytes = 64 << 10
	// keepBytes bounds the buffer that is kept from one batch to the next.
	keepBytes = 4 << 20
)

// Config is the argument of [New]. [Settings] is its form in a configuration file.
type Config struct {
	// Writer takes the lines. In the program it is os.Stdout. If several lanes share it, it must
	// finish one Write before it begins another, as an *os.File does.
	Writer io.Writer
	// Format is jsonl (the default) or raw.
	Format lines.Format
	// Encoding applies to bytes in jsonl. The default is utf8, which people can read.
	Encoding lines.Encoding
	// Lines overrides the encoding for value, key or headers. It also says what raw does with line
	// breaks.
	Lines lines.Options
	// Mapper transforms each record. Without one, records are written as they are.
	Mapper sinks.Mapper
}

// Sink is the stdout sink of one lane. Package sinks has the rules for calling it.
type Sink struct {
	cfg     Config
	encoder *lines.Encoder
	// stubborn runs the writes, because a pipe that nobody reads blocks for ever.
	stubborn sinks.Stubborn
	buf      []byte
	open     bool
	id       sinks.Identity
	// torn is true if the last write stopped within a line.
	torn bool
}

// New checks cfg.
func New(cfg Config) (*Sink, error) {
	var errs []error
	d := defaults()
	cfg.Format = cmp.Or(cfg.Format, d.Format)
	cfg.Encoding = cmp.Or(cfg.Encoding, d.Encoding)
	if cfg.Writer == nil {
		errs = append(errs, errors.New("a writer is required"))
	}
	if cfg.Format == lines.CSV {
		errs = append(errs, errors.New(`format "csv" is not supported: use "jsonl" or "raw"`))
	}
	encoder, err := lines.New(cfg.Format, cfg.Encoding, sinks.Columns(cfg.Mapper), cfg.Lines)
	if err := errors.Join(append(errs, err)...); err != nil {
		return nil, err
	}
	return &Sink{cfg: cfg, encoder: encoder}, nil
}

// Destination is the same for all stdout sinks, because a process has one standard output.
func (s *Sink) Destination() string { return "stdout" }

// Open only notes the identity. A stream has no owner.
func (s *Sink) Open(_ context.Context, id sinks.Identity) error {
	s.open, s.id = true, id
	return nil
}

// Close leaves the stream open, because the sink does not own it.
func (s *Sink) Close() error {
	s.open = false
	return nil
}

// Deliver writes the batch's lines.
func (s *Sink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if err := s.id.CheckBatch(&b); err != nil {
		return err
	}
	if err := s.stubborn.Wait(ctx); err != nil {
		return err
	}
	defer s.dropLargeBuffer()
	var refusals sinks.Refusals
	err := s.each(ctx, &b, refusals.Add, func(buf []byte) ([]byte, error) { return buf[:0], nil })
	if err != nil {
		return fmt.Errorf("checking batch %v: %w", record.ShortBatch(b.ID), err)
	}
	if err := settle(ctx, refusals.List()); err != nil {
		return err
	}
	// The first reading has already refused these records.
	skip := func(*record.Record, error) error { return nil }
	err = s.each(ctx, &b, skip, func(buf []byte) ([]byte, error) {
		if len(buf) < chunkBytes {
			return buf, nil
		}
		return s.write(ctx, buf)
	})
	if err == nil {
		s.buf, err = s.write(ctx, s.buf)
	}
	if err != nil {
		return fmt.Errorf("writing batch %v: %w", record.ShortBatch(b.ID), err)
	}
	return nil
}

// dropLargeBuffer keeps an idle sink from holding the line of a large record.
func (s *Sink) dropLargeBuffer() {
	if cap(s.buf) > keepBytes {
		s.buf = nil
	}
}

// each encodes the batch into s.buf. After the lines of each record it calls line with the buffer,
// and continues with the buffer that line returns.
func (s *Sink) each(ctx context.Context, b *record.Batch, refuse func(*record.Record, error) error, line func(buf []byte) ([]byte, error)) error {
	encoding := sinks.Preview{Mapper: s.cfg.Mapper, Line: s.encoder.Append, Rows: &sinks.Rows{StoresNil: true}}
	s.buf = s.buf[:0]
	return b.Read(ctx, func(rec *record.Record) error {
		buf, rows, refused, err := encoding.Append(ctx, s.buf, rec)
		if refused != nil {
			return refuse(rec, refused)
		}
		if rows == 0 {
			return err
		}
		s.buf, err = line(buf)
		return err
	})
}

// write writes whole lines and returns the emptied buffer. It returns nil instead if a hung write
// may still be reading the buffer.
func (s *Sink) write(ctx context.Context, buf []byte) ([]byte, error) {
	if s.torn {
		buf = append(buf, 0)
		copy(buf[1:], buf)
		buf[0] = '\n'
	}
	var n int
	err := s.stubborn.Do(ctx, func() (err error) {
		n, err = s.cfg.Writer.Write(buf)
		return err
	})
	switch {
	case err == nil:
		s.torn = false
		return buf[:0], nil
	case s.stubborn.Hung():
		s.torn = true
		return nil, err
	}
	if n > 0 && n <= len(buf) {
		s.torn = buf[n-1] != '\n'
	}
	return buf[:0], err
}
