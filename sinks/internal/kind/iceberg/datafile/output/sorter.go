package output

import (
	"cmp"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks/format"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/parquet"
)

// maxWaitingBytes bounds the buffered rows of the partitions that have no open file.
const maxWaitingBytes = 32 << 20

// SorterConfig configures a [Sorter]. All fields are required.
type SorterConfig struct {
	// Collector is shared by all files, so that they also share its limit on statistics.
	Collector *Collector
	// Schema is the schema that packed the rows.
	Schema     *parquet.Schema
	Partitions []partition.Field
	Encoding   Encoding
	// FileBytes is the size of the packed rows after which a file is closed.
	FileBytes int64
	// ErrPartitions is returned if the rows span more than [format.MaxTablePartitions] partitions.
	ErrPartitions error
	// OnClose receives the number of files once all rows have been written.
	OnClose func(files int)
}

// Sorter writes packed rows to the files of their partitions. It keeps one file open at a time,
// and buffers the rows of the other partitions.
type Sorter struct {
	// Written, if it is not nil, is called with each written row and the location of its file.
	Written func(location string, row []byte)

	cfg         SorterConfig
	partitioner *partition.Partitioner
	key         []byte

	// current is the open file, or nil. It belongs to the partition currentKey, and is closed after
	// another remainingBytes of rows.
	current        *File
	currentKey     string
	remainingBytes int64
	// waiting buffers the rows of other partitions, which use waitingBytes of memory.
	waiting      map[string][][]byte
	waitingBytes int
}

// NewSorter returns a Sorter that has not created any file yet.
func NewSorter(cfg SorterConfig) *Sorter {
	return &Sorter{cfg: cfg, partitioner: partition.NewPartitioner(cfg.Partitions), waiting: map[string][][]byte{}}
}

// memoryOf returns the memory that a buffered row uses, including its entry in the list.
func memoryOf(row []byte) int { return cap(row) + 48 }

// Write adds one row. The Sorter may retain the row, so the caller must not modify it afterwards.
func (s *Sorter) Write(row []byte) (err error) {
	if s.key, err = s.partitioner.AppendPacked(s.key[:0], s.cfg.Schema, row); err != nil {
		return err
	}
	if s.current == nil || s.currentKey == string(s.key) {
		return s.writeTo(string(s.key), row)
	}
	s.waiting[string(s.key)] = append(s.waiting[string(s.key)], row)
	s.waitingBytes += memoryOf(row)
	switch {
	case len(s.waiting)+len(s.cfg.Collector.files) > format.MaxTablePartitions:
		return s.cfg.ErrPartitions
	case s.waitingBytes > maxWaitingBytes:
		return s.drainTo(maxWaitingBytes * 3 / 4)
	}
	return nil
}

// drainTo writes the buffered partitions, those with the most rows first, until at most limit
// bytes remain buffered.
func (s *Sorter) drainTo(limit int) error {
	longestFirst := func(a, b string) int { return cmp.Or(len(s.waiting[b])-len(s.waiting[a]), cmp.Compare(a, b)) }
	for _, key := range slices.SortedFunc(maps.Keys(s.waiting), longestFirst) {
		if s.waitingBytes <= limit {
			break
		}
		for _, row := range s.waiting[key] {
			if err := s.writeTo(key, row); err != nil {
				return err
			}
			s.waitingBytes -= memoryOf(row)
		}
		delete(s.waiting, key)
	}
	return nil
}

func (s *Sorter) writeTo(key string, row []byte) error {
	if s.current == nil || key != s.currentKey || s.remainingBytes <= 0 {
		if err := s.beginFile(key); err != nil {
			return err
		}
	}
	s.remainingBytes -= int64(len(row))
	err := s.current.Write(row)
	if err == nil && s.Written != nil {
		s.Written(s.current.open.location, row)
	}
	return err
}

func (s *Sorter) beginFile(key string) error {
	if err := s.endFile(); err != nil {
		return err
	}
	p, err := partition.FromKey(s.cfg.Partitions, []byte(key))
	if err != nil {
		return err
	}
	s.current = s.cfg.Collector.NewFile(s.cfg.Schema, p, s.cfg.Encoding)
	s.currentKey = key
	s.remainingBytes = s.cfg.FileBytes
	return nil
}

func (s *Sorter) endFile() error {
	if s.current == nil {
		return nil
	}
	_, err := s.current.Close()
	return err
}

// Close writes the buffered rows, and returns all files.
func (s *Sorter) Close() ([]iceberg.DataFile, error) {
	if err := s.drainTo(0); err != nil {
		return nil, err
	}
	err := s.endFile()
	files := s.cfg.Collector.files
	s.cfg.OnClose(len(files))
	return files, err
}
