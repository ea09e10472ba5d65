package backfill

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"slices"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/base/extsort"
	"forebay/internal/record"
	"forebay/sinks"
)

// spoolBlock is the size at which a spool writes its buffer.
const spoolBlock = 256 << 10

// spool holds fetched records as blocks, in a file without a name. It is never synced, because
// Kafka has them. Once it is filled, any number of goroutines may read it.
type spool struct {
	file   *os.File
	size   int64
	blocks map[positions.Partition][]spooledBlock
	// ends has the offset at which each partition goes on, if it has moved.
	ends           positions.Offsets
	records, bytes int64
	// largest is the size of the largest block.
	largest int64

	buffer record.Buffer
	sealer *record.Sealer
}

type spooledBlock struct {
	at       int64
	size     int
	checksum uint32
}

func newSpool(dir string) (*spool, error) {
	file, err := extsort.TempFile(dir)
	if err != nil {
		return nil, fmt.Errorf("creating the temporary file for a backfill chunk: %w", err)
	}
	return &spool{file: file, blocks: map[positions.Partition][]spooledBlock{}, ends: positions.Offsets{}, sealer: record.NewSealer(record.None)}, nil
}

// close frees the file. s may be nil.
func (s *spool) close() {
	if s != nil {
		_ = s.file.Close() // nothing in it is needed
	}
}

// add takes a record. A flush must come before one of another partition.
func (s *spool) add(rec *record.Record) error {
	if s.buffer.Empty() {
		s.buffer.Reset(rec.Topic, record.TopicID{}, rec.Partition, rec.Offset)
	}
	if err := s.buffer.Append(rec); err != nil {
		return err
	}
	s.records++
	s.bytes += rec.Size()
	if s.buffer.Size() < spoolBlock {
		return nil
	}
	return s.flush()
}

func (s *spool) flush() error {
	if s.buffer.Empty() {
		return nil
	}
	block := s.sealer.Seal([]*record.Buffer{&s.buffer}, nil)
	if _, err := s.file.WriteAt(block, s.size); err != nil {
		return fmt.Errorf("writing a backfill chunk: %w", err)
	}
	span := s.buffer.Span()
	p := positions.Partition{Topic: span.Topic, Number: span.Partition}
	s.blocks[p] = append(s.blocks[p], spooledBlock{s.size, len(block), crc32.ChecksumIEEE(block)})
	s.size += int64(len(block))
	s.largest = max(s.largest, int64(len(block)))
	s.buffer.Reset("", record.TopicID{}, 0, 0)
	if len(block) >= record.LargeBytes {
		s.buffer = record.Buffer{}
	}
	return nil
}

// read goes partition by partition, so the order does not depend on that of the fetches.
func (s *spool) read(ctx context.Context, fn func(*record.Record) error) error {
	r := spoolReader{file: s.file, bytes: record.NewBuffer(int(s.largest))}
	defer record.Recycle(r.bytes)
	for _, p := range slices.SortedFunc(maps.Keys(s.blocks), positions.Partition.Compare) {
		for _, block := range s.blocks[p] {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err := r.read(block, fn); err != nil {
				return err
			}
		}
	}
	return nil
}

// spoolReader has the buffers of one read.
type spoolReader struct {
	file    *os.File
	bytes   []byte
	decoder record.Decoder
	record  record.Record
}

func (r *spoolReader) read(block spooledBlock, fn func(*record.Record) error) error {
	r.bytes = r.bytes[:block.size]
	if _, err := r.file.ReadAt(r.bytes, block.at); err != nil {
		return errSpool(err)
	}
	if crc32.ChecksumIEEE(r.bytes) != block.checksum {
		return errSpool(errors.New("checksum mismatch"))
	}
	if err := r.decoder.Open(r.bytes, nil); err != nil {
		return errSpool(err)
	}
	for {
		if more, err := r.decoder.Next(&r.record); !more {
			return err
		}
		if err := fn(&r.record); err != nil {
			return err
		}
	}
}

// errSpool has the sink opened again, so that the chunk is fetched anew.
func errSpool(err error) error {
	return sinks.Reopen(fmt.Errorf("reading a backfill chunk from the data directory: %w", err))
}
