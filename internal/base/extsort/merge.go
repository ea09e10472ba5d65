package extsort

import (
	"bufio"
	"container/heap"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
)

// merge joins runs into longer ones, until all can be read at a time.
func (s *Sorter[T]) merge(ctx context.Context, each func(T) error) error {
	if err := s.spill(); err != nil {
		return err
	}
	s.items = nil
	for {
		some := s.takeRuns()
		if len(s.stored) == 0 {
			s.stored = some
			return s.mergeRuns(ctx, some, each)
		}
		if err := s.writeRun(func(write func(T) error) error { return s.mergeRuns(ctx, some, write) }); err != nil {
			return err
		}
	}
}

// takeRuns removes the oldest runs from the list, as many as mergeBytes allows.
func (s *Sorter[T]) takeRuns() []extent {
	n, memory := 0, 0
	for ; n < len(s.stored); n++ {
		memory += s.stored[n].memory
		if n >= 2 && memory > mergeBytes {
			break
		}
	}
	taken := s.stored[:n]
	s.stored = s.stored[n:]
	return taken
}

func (s *Sorter[T]) mergeRuns(ctx context.Context, some []extent, each func(T) error) error {
	all := &runs[T]{order: s.Order}
	for _, e := range some {
		r := &run[T]{in: bufio.NewReaderSize(io.NewSectionReader(s.file, e.start, e.size), runBuffer), parse: s.Parse}
		if more, err := r.next(); err != nil {
			return err
		} else if more {
			heap.Push(all, r)
		}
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

// run reads one sorted run. item is its current item.
type run[T any] struct {
	in      *bufio.Reader
	parse   func([]byte, T) T
	encoded []byte
	item    T
}

func (r *run[T]) next() (more bool, err error) {
	size, err := binary.ReadUvarint(r.in)
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	if err == nil {
		r.encoded = slices.Grow(r.encoded[:0], int(size))[:size]
		_, err = io.ReadFull(r.in, r.encoded)
	}
	if err != nil {
		return false, fileError(err)
	}
	r.item = r.parse(r.encoded, r.item)
	return true, nil
}

// runs is a heap.
type runs[T any] struct {
	order func(a, b T) int
	list  []*run[T]
}

func (h *runs[T]) Len() int           { return len(h.list) }
func (h *runs[T]) Less(i, j int) bool { return h.order(h.list[i].item, h.list[j].item) < 0 }
func (h *runs[T]) Swap(i, j int)      { h.list[i], h.list[j] = h.list[j], h.list[i] }
func (h *runs[T]) Push(r any)         { h.list = append(h.list, r.(*run[T])) }

func (h *runs[T]) Pop() any {
	last := h.list[len(h.list)-1]
	h.list = h.list[:len(h.list)-1]
	return last
}
