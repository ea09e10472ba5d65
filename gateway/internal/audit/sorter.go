package audit

import (
	"bufio"
	"cmp"
	"container/heap"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"forebay/internal/record"
)

// role says which side an item comes from.
type role uint8

const (
	found    role = iota // read back from Kafka or a destination
	wanted               // a record of the log, as it should be read back
	filtered             // a record that today's filter leaves out
	refused              // a record that today's mapping refuses
	further              // stands beside each wanted row of a record but the first
	roles
)

// roleOf takes what today's mapping makes of a record.
func roleOf(rows int, isRefused bool) role {
	switch {
	case isRefused:
		return refused
	case rows == 0:
		return filtered
	}
	return wanted
}

// item is a record or a row, without its values.
type item struct {
	offset int64
	digest uint64
	seq    uint64
	lane   uint32
	// stream is an index into its check's list of partitions.
	stream uint32
	role   role
	// rest has the further parts of an item with a key.
	rest string
}

func (it item) batch() record.BatchID { return record.BatchID{Lane: it.lane, Seq: it.seq} }

func byOffset(a, b item) int {
	if a.stream != b.stream {
		return cmp.Compare(a.stream, b.stream)
	}
	return cmp.Or(cmp.Compare(a.offset, b.offset), cmp.Compare(a.digest, b.digest))
}

func byContent(a, b item) int {
	return cmp.Or(cmp.Compare(a.lane, b.lane), cmp.Compare(a.seq, b.seq), cmp.Compare(a.digest, b.digest), cmp.Compare(a.role, b.role), byOffset(a, b))
}

const (
	// runItems bounds the items in memory, to 14 MiB. runBuffer is what each run takes in a merge.
	runItems, runBuffer = 1 << 18, 8 << 10
	// runRestBytes bounds their rests.
	runRestBytes = 16 << 20
	// maxEncoded bounds an item in a run, in bytes, without its rest.
	maxEncoded = 9 + 5*binary.MaxVarintLen64
)

// errScratch marks a failure of the temporary file. It ends the audit.
var errScratch = errors.New("the temporary file cannot be used: set TMPDIR to a directory with room")

// sorter sorts any number of items. It writes sorted runs into one file, and merges them.
type sorter struct {
	order     func(a, b item) int
	limit     int
	items     []item
	restBytes int
	// file is nil before the first run. ends holds the end of each run in it.
	file *os.File
	ends []int64
}

func newSorter(order func(a, b item) int) *sorter { return &sorter{order: order, limit: runItems} }

func (s *sorter) add(it item) error {
	s.items = append(s.items, it)
	s.restBytes += len(it.rest)
	if len(s.items) < s.limit && s.restBytes < runRestBytes {
		return nil
	}
	return s.spill()
}

func (s *sorter) close() {
	if s.file != nil {
		_ = s.file.Close() // nothing in it is needed
	}
	s.file, s.items, s.ends = nil, nil, nil
}

func (s *sorter) spill() error {
	slices.SortFunc(s.items, s.order)
	if err := s.writeRun(); err != nil {
		return fmt.Errorf("%w (%w)", errScratch, err)
	}
	clear(s.items)
	s.items = s.items[:0]
	s.restBytes = 0
	return nil
}

func (s *sorter) writeRun() (err error) {
	if s.file == nil {
		// /tmp often lies in memory. Without its name, the file goes away even after a kill.
		if s.file, err = os.CreateTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "forebay-audit-"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
	}
	out := bufio.NewWriterSize(s.file, 8*runBuffer)
	var last item
	for _, it := range s.items {
		b := binary.LittleEndian.AppendUint64(append(out.AvailableBuffer(), byte(it.role)), it.digest)
		for _, n := range [...]int64{it.offset - last.offset, int64(it.seq - last.seq), int64(it.lane), int64(it.stream), int64(len(it.rest))} {
			b = binary.AppendVarint(b, n)
		}
		_, _ = out.Write(b) // Flush has the error
		_, _ = out.WriteString(it.rest)
		last = it
	}
	if err := out.Flush(); err != nil {
		return err
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.ends = append(s.ends, end)
	return err
}

// drain passes on all items in order, and empties the sorter.
func (s *sorter) drain(ctx context.Context, each func(item) error) error {
	defer s.close()
	if s.file != nil {
		return s.merge(ctx, each)
	}
	slices.SortFunc(s.items, s.order)
	for _, it := range s.items {
		if err := each(it); err != nil {
			return err
		}
	}
	return nil
}

func (s *sorter) merge(ctx context.Context, each func(item) error) error {
	if err := s.spill(); err != nil {
		return err
	}
	all, start := &runs{order: s.order}, int64(0)
	for _, end := range s.ends {
		r := &spillReader{in: bufio.NewReaderSize(io.NewSectionReader(s.file, start, end-start), runBuffer)}
		if more, err := r.next(); err != nil {
			return err
		} else if more {
			heap.Push(all, r)
		}
		start = end
	}
	for all.Len() > 0 && ctx.Err() == nil {
		if err := each(all.list[0].item); err != nil {
			return err
		}
		switch more, err := all.list[0].next(); {
		case err != nil:
			return err
		case more:
			heap.Fix(all, 0)
		default:
			heap.Pop(all)
		}
	}
	return context.Cause(ctx)
}

// spillReader reads one sorted run. item is its current item.
type spillReader struct {
	in *bufio.Reader
	item
}

func (r *spillReader) next() (more bool, err error) {
	b, err := r.in.Peek(maxEncoded)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("%w (%w)", errScratch, err)
	}
	if len(b) == 0 {
		return false, nil
	}
	at := 9
	number := func() int64 {
		n, size := binary.Varint(b[at:])
		at += size
		return n
	}
	r.role, r.digest = role(b[0]), binary.LittleEndian.Uint64(b[1:])
	r.offset += number()
	r.seq += uint64(number())
	r.lane, r.stream = uint32(number()), uint32(number())
	rest := make([]byte, number())
	_, _ = r.in.Discard(at) // Peek has buffered them
	if _, err := io.ReadFull(r.in, rest); err != nil {
		return false, fmt.Errorf("%w (%w)", errScratch, err)
	}
	r.rest = string(rest)
	return true, nil
}

// runs is a heap.
type runs struct {
	order func(a, b item) int
	list  []*spillReader
}

func (h *runs) Len() int           { return len(h.list) }
func (h *runs) Less(i, j int) bool { return h.order(h.list[i].item, h.list[j].item) < 0 }
func (h *runs) Swap(i, j int)      { h.list[i], h.list[j] = h.list[j], h.list[i] }
func (h *runs) Push(r any)         { h.list = append(h.list, r.(*spillReader)) }

func (h *runs) Pop() any {
	last := h.list[len(h.list)-1]
	h.list = h.list[:len(h.list)-1]
	return last
}
