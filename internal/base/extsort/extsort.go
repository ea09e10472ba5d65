// Package extsort sorts any number of items in bounded memory. It writes sorted runs into one
// temporary file, and merges them. A sorter is for one goroutine.
package extsort

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

const (
	// runBuffer is the memory that each run takes in a merge.
	runBuffer = 8 << 10
	// runTextBytes bounds the sum of Config.TextBytes in memory.
	runTextBytes = 16 << 20
)

// ErrTempFile marks a failure of the temporary file.
var ErrTempFile = errors.New("a temporary file cannot be used")

func fileError(err error) error { return fmt.Errorf("%w: %w", ErrTempFile, err) }

// Config describes the items of a sorter. All fields are required.
type Config[T any] struct {
	// Dir takes the temporary file. Advice ends the error if that fails.
	Dir, Advice string
	// RunItems bounds the items in memory.
	RunItems int
	Order    func(a, b T) int
	// TextBytes is the size of what an item points to.
	TextBytes func(T) int
	// Append encodes an item, and Parse decodes it. Both get the one before it in its run, so that
	// they can store differences. Parse must not keep the bytes.
	Append func(dst []byte, item, previous T) []byte
	Parse  func(encoded []byte, previous T) T
}

// Sorter collects items.
type Sorter[T any] struct {
	Config[T]
	items     []T
	textBytes int
	// file is nil before the first run. ends holds the end of each run in it.
	file *os.File
	ends []int64
}

// New makes no file yet.
func New[T any](c Config[T]) *Sorter[T] { return &Sorter[T]{Config: c} }

// TempFile returns a file without a name, which goes away even after a kill.
func TempFile(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, "forebay-sort-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// Add takes an item.
func (s *Sorter[T]) Add(item T) error {
	s.items = append(s.items, item)
	s.textBytes += s.TextBytes(item)
	if len(s.items) < s.RunItems && s.textBytes < runTextBytes {
		return nil
	}
	return s.spill()
}

// Close empties the sorter.
func (s *Sorter[T]) Close() {
	if s.file != nil {
		_ = s.file.Close() // nothing in it is needed
	}
	*s = Sorter[T]{Config: s.Config}
}

func (s *Sorter[T]) spill() error {
	slices.SortFunc(s.items, s.Order)
	if err := s.writeRun(); err != nil {
		return fmt.Errorf("%w: %s", fileError(err), s.Advice)
	}
	clear(s.items)
	s.items = s.items[:0]
	s.textBytes = 0
	return nil
}

func (s *Sorter[T]) writeRun() (err error) {
	if s.file == nil {
		if s.file, err = TempFile(s.Dir); err != nil {
			return err
		}
	}
	out := bufio.NewWriterSize(s.file, 8*runBuffer)
	var previous T
	var encoded []byte
	for _, item := range s.items {
		encoded = s.Append(encoded[:0], item, previous)
		size := binary.AppendUvarint(out.AvailableBuffer(), uint64(len(encoded)))
		_, _ = out.Write(size) // Flush has the error
		_, _ = out.Write(encoded)
		previous = item
	}
	if err := out.Flush(); err != nil {
		return err
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.ends = append(s.ends, end)
	return err
}

// Drain passes on all items in order, and empties the sorter.
func (s *Sorter[T]) Drain(ctx context.Context, each func(T) error) error {
	defer s.Close()
	if s.file != nil {
		return s.merge(ctx, each)
	}
	slices.SortFunc(s.items, s.Order)
	for _, item := range s.items {
		if err := each(item); err != nil {
			return err
		}
	}
	return nil
}
