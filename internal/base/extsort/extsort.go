// Package extsort sorts any number of items in a bounded amount of memory. It writes sorted runs to
// a single temporary file, and then merges them. A sorter is not safe for concurrent use.
package extsort

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
)

const (
	// runBuffer is the memory that each run takes in a merge.
	runBuffer = 8 << 10
	// mergeBytes bounds the memory of the runs that are read at a time, if there are more than two.
	mergeBytes = 16 << 20
	// runTextBytes bounds the sum of Config.TextBytes in memory.
	runTextBytes = 16 << 20
)

// ErrTempFile marks a failure of the temporary file.
var ErrTempFile = errors.New("cannot use the temporary file for sorting")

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
	// file is nil before the first run. It has size bytes.
	file *os.File
	size int64
	// stored lists the runs in the file that are not merged yet.
	stored []extent
}

// extent is the place of a run in the file.
type extent struct {
	start, size int64
	// memory is what its reader needs: a buffer, and the largest item both encoded and parsed.
	memory int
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
	if err := s.writeRun(s.drainItems); err != nil {
		return err
	}
	clear(s.items)
	s.items = s.items[:0]
	s.textBytes = 0
	return nil
}

// writeRun appends the items that a source passes on, which must be in order.
func (s *Sorter[T]) writeRun(source func(each func(T) error) error) (err error) {
	if s.file == nil {
		if s.file, err = TempFile(s.Dir); err != nil {
			return s.writeError(err)
		}
	}
	out := bufio.NewWriterSize(s.file, 8*runBuffer)
	written := extent{start: s.size}
	var previous T
	var encoded []byte
	err = source(func(item T) error {
		encoded = s.Append(encoded[:0], item, previous)
		size := binary.AppendUvarint(out.AvailableBuffer(), uint64(len(encoded)))
		_, _ = out.Write(size) // Flush has the error
		_, _ = out.Write(encoded)
		written.size += int64(len(size) + len(encoded))
		written.memory = max(written.memory, runBuffer+len(encoded)+s.TextBytes(item))
		previous = item
		return nil
	})
	if err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return s.writeError(err)
	}
	s.size += written.size
	s.stored = append(s.stored, written)
	return nil
}

func (s *Sorter[T]) writeError(err error) error {
	return fmt.Errorf("%w: %s", fileError(err), s.Advice)
}

// Drain passes on all items in order, and empties the sorter.
func (s *Sorter[T]) Drain(ctx context.Context, each func(T) error) error {
	defer s.Close()
	return s.Scan(ctx, each)
}

// Scan passes on all items in order, and keeps them, so that more can be added. After an error, the sorter
// can only be closed.
func (s *Sorter[T]) Scan(ctx context.Context, each func(T) error) error {
	if s.file != nil {
		return s.merge(ctx, each)
	}
	return s.drainItems(each)
}

// drainItems passes on the items in memory, in order.
func (s *Sorter[T]) drainItems(each func(T) error) error {
	slices.SortFunc(s.items, s.Order)
	for _, item := range s.items {
		if err := each(item); err != nil {
			return err
		}
	}
	return nil
}
