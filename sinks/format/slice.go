package format

import (
	"context"
	"errors"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/leftover"
)

// The memory of a record and of a header in a slice, besides their bytes.
const recordBytes, headerBytes = 112, 48

func weightOf(rec *record.Record) int {
	return int(rec.Size()) + recordBytes + headerBytes*len(rec.Headers)
}

// slice holds copies of records that follow each other, and what became of them.
type slice struct {
	records []record.Record
	headers []record.Header
	bytes   []byte
	topic   string
	weight  int

	encoder *encoder
	// mapped counts the records that are done, and size the bytes of their rows.
	mapped, size int
	refusals     []refusal
	leftOut      int64
	misfits      record.Findings
	unstored     leftover.Fields
	// found is that of the encoder.
	found *foundColumns
}

type refusal struct {
	rec    *record.Record
	reason error
}

// reset empties the slice, and makes room for some bytes.
func (s *slice) reset(room int) {
	if s.bytes == nil {
		s.bytes = make([]byte, 0, room)
	}
	*s = slice{records: s.records[:0], headers: s.headers[:0], bytes: s.bytes[:0], encoder: s.encoder}
}

func (s *slice) add(rec *record.Record, weight int) {
	if s.topic != rec.Topic {
		s.topic = strings.Clone(rec.Topic)
	}
	s.records, s.weight = append(s.records, *rec), s.weight+weight
	own, first := &s.records[len(s.records)-1], len(s.headers)
	for _, h := range rec.Headers {
		s.headers = append(s.headers, record.Header{Key: s.copy(h.Key), Value: s.copy(h.Value)})
	}
	own.Topic, own.Key, own.Value, own.Headers = s.topic, s.copy(rec.Key), s.copy(rec.Value), s.headers[first:]
}

// copy keeps nil apart from empty.
func (s *slice) copy(b []byte) []byte {
	if b == nil {
		return nil
	}
	start := len(s.bytes)
	s.bytes = append(s.bytes, b...)
	return s.bytes[start:len(s.bytes):len(s.bytes)]
}

// mapSlice encodes the records of a job. It stops early if their rows outgrow the job.
func (f *Format) mapSlice(ctx context.Context, j *job, r reading) error {
	s := &j.slice
	if s.encoder == nil {
		s.encoder = f.newEncoder()
		s.encoder.rows.Room = jobSpareBytes
	}
	e := s.encoder
	e.begin(r)
	defer e.end(ctx)
	var tally record.Tally // the jobs would wait for each other at that of the attempt
	counting := tally.Attach(ctx)
	for ; s.mapped < len(s.records) && j.rows.size() < f.jobRowBytes(); s.mapped++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		rec := &s.records[s.mapped]
		refused, err := e.add(counting, rec, &j.rows)
		if err != nil {
			return err
		}
		if errors.Is(refused, sinks.ErrNoRoom) {
			s.encoder = nil // its mapper still holds the whole list
			break
		}
		if refused != nil { // the reason may point into the mapper's memory
			s.refusals = append(s.refusals, refusal{rec, errors.New(refused.Error())})
		}
	}
	s.leftOut, s.size = tally.LeftOut(), j.rows.size()
	s.misfits, s.unstored, s.found = e.misfits, e.unstored, e.found
	if f.Splits() || f.sealBytes > f.chunkBytes || s.size < f.chunkBytes/4 {
		// Few rows are joined with others first.
		return nil
	}
	return f.seal(&j.rows)
}

// jobRowBytes bounds the rows of a job, but for those of its last record.
func (f *Format) jobRowBytes() int { return f.chunkBytes * 3 / 2 }

// slicer spreads the records of one reading over the cores.
type slicer struct {
	*writing
	queue *queue
	// filling is the job that takes the next record, or nil.
	filling *job
	// limit bounds the weight of a slice. It falls if the rows are larger than their records.
	limit int
	// alone is the weight that the caller maps itself before it asks for a job.
	alone int
}

// readSliced is [record.Batch.Read] with writing.take, on all cores.
func (w *writing) readSliced(ctx context.Context, b *record.Batch) error {
	jobs, cancel := context.WithCancel(ctx)
	s := &slicer{writing: w, limit: w.chunkBytes, alone: ChunkBytes}
	s.queue = w.newQueue(ctx, func(j *job) error { return s.finish(ctx, j) })
	defer s.queue.close()
	defer cancel()
	if err := w.each(ctx, b, func(rec *record.Record) error { return s.add(jobs, rec) }); err != nil {
		return err
	}
	s.start(jobs)
	return s.queue.drain()
}

func (s *slicer) add(ctx context.Context, rec *record.Record) (err error) {
	weight := weightOf(rec)
	if s.filling != nil && s.filling.slice.weight+weight > s.limit {
		s.start(ctx)
	}
	if s.filling == nil && s.alone <= 0 && weight <= s.limit {
		if s.filling, err = s.queue.take(); err != nil {
			return err
		}
		if s.filling == nil {
			s.alone = ChunkBytes
		} else {
			s.filling.slice.reset(s.chunkBytes)
		}
	}
	if s.filling != nil {
		s.filling.slice.add(rec, weight)
		return nil
	}
	if err := s.queue.drain(); err != nil {
		return err
	}
	s.alone -= weight
	return s.take(ctx, rec)
}

func (s *slicer) start(ctx context.Context) {
	if j := s.filling; j != nil {
		s.filling = nil
		s.queue.start(j, func() error { return s.mapSlice(ctx, j, s.reading) })
	}
}

// finish takes the result of a job, and maps the records that the job has left.
func (s *slicer) finish(ctx context.Context, j *job) error {
	done := &j.slice
	if s.excludes(&j.rows) != nil { // the rows no longer tell their records
		return s.mapAgain(ctx, j)
	}
	record.AddLeftOut(ctx, done.leftOut)
	s.encoder.misfits.Add(&done.misfits)
	s.encoder.unstored.Merge(done.unstored)
	if done.found != nil {
		s.encoder.found.merge(done.found)
	}
	if err := s.encoder.checkFound(); err != nil {
		return err
	}
	for _, r := range done.refusals {
		if err := s.refuse(r.rec, r.reason); err != nil {
			return err
		}
	}
	if err := s.addChunk(&j.rows); err != nil {
		return err
	}
	if done.size >= s.jobRowBytes() || done.mapped < len(done.records) {
		s.limit = min(s.limit, done.weight/2)
	} else if done.size < s.chunkBytes/2 {
		s.limit = min(max(s.limit, done.weight*2), s.chunkBytes)
	}
	return s.takeAll(ctx, done.records[done.mapped:])
}

// mapAgain discards the result of a job, and takes its records one by one.
func (s *slicer) mapAgain(ctx context.Context, j *job) error {
	j.rows.reset()
	done, watch := &j.slice, s.encoder.watch
	s.encoder.watch = nil // the job has reported what it noticed
	err := s.takeAll(ctx, done.records[:done.mapped])
	s.encoder.watch = watch
	if err != nil {
		return err
	}
	return s.takeAll(ctx, done.records[done.mapped:])
}

func (s *slicer) takeAll(ctx context.Context, records []record.Record) error {
	for i := range records {
		if err := s.take(ctx, &records[i]); err != nil {
			return err
		}
	}
	return nil
}
