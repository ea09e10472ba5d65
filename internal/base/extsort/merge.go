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

func (s *Sorter[T]) merge(ctx context.Context, each func(T) error) error {
	if err := s.spill(); err != nil {
		return err
	}
	s.items = nil
	all, start := &runs[T]{order: s.Order}, int64(0)
	for _, end := range s.ends {
		r := &run[T]{in: bufio.NewReaderSize(io.NewSectionReader(s.file, start, end-start), runBuffer), parse: s.Parse}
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
