package datafile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks/format"
)

// waitingBytes bounds the rows of the partitions whose file is not open.
const waitingBytes = 32 << 20

// Sorter writes packed rows into the files of their partitions. One file is open at a time.
type Sorter struct {
	// Written is told each row with the location of its file. It may be nil.
	Written func(location string, row []byte)

	writer      *Writer
	made        *made
	partitioner *partitioner
	key         []byte

	// open is the file of the partition openKey, or nil. It ends after room more bytes of rows.
	open    *Output
	openKey string
	room    int64
	// waiting has the rows of other partitions, which take held bytes.
	waiting map[string][][]byte
	held    int
}

// NewSorter serves the rows of k's table.
func (w *Writer) NewSorter(k *Keyed, table *Table, create Create) *Sorter {
	return &Sorter{
		writer:      w,
		made:        &made{binding: k.bound, create: create, metrics: metricsOf(table)},
		partitioner: newPartitioner(k.bound.partitions),
		waiting:     map[string][][]byte{},
	}
}

// heldBytes includes the row's place in its list.
func heldBytes(row []byte) int { return cap(row) + 48 }

// Write keeps the row of a [State].
func (s *Sorter) Write(row []byte) (err error) {
	if s.key, err = s.partitioner.appendOfPacked(s.key[:0], s.made.schema, row); err != nil {
		return err
	}
	if s.open == nil || s.openKey == string(s.key) {
		return s.writeTo(string(s.key), row)
	}
	s.waiting[string(s.key)] = append(s.waiting[string(s.key)], row)
	s.held += heldBytes(row)
	switch {
	case len(s.waiting)+len(s.made.files) > format.MaxTablePartitions:
		return Unfit(fmt.Errorf("%w: %s", format.ErrPartitions, coarser))
	case s.held > waitingBytes:
		return s.drainTo(waitingBytes * 3 / 4)
	}
	return nil
}

// drainTo writes the longest of the waiting partitions, until at most so many bytes wait.
func (s *Sorter) drainTo(held int) error {
	longestFirst := func(a, b string) int { return cmp.Or(len(s.waiting[b])-len(s.waiting[a]), cmp.Compare(a, b)) }
	for _, key := range slices.SortedFunc(maps.Keys(s.waiting), longestFirst) {
		if s.held <= held {
			break
		}
		for _, row := range s.waiting[key] {
			if err := s.writeTo(key, row); err != nil {
				return err
			}
			s.held -= heldBytes(row)
		}
		delete(s.waiting, key)
	}
	return nil
}

func (s *Sorter) writeTo(key string, row []byte) error {
	if s.open == nil || key != s.openKey || s.room <= 0 {
		if err := s.beginFile(key); err != nil {
			return err
		}
	}
	s.room -= int64(len(row))
	err := s.open.Write(row)
	if err == nil && s.Written != nil {
		s.Written(s.open.file.location, row)
	}
	return err
}

func (s *Sorter) beginFile(key string) error {
	if err := s.endFile(); err != nil {
		return err
	}
	m := s.made
	values, folder, err := m.partitionOf([]byte(key))
	if err != nil {
		return err
	}
	s.open = s.writer.NewOutput(m.table, m.schema, Partition{Values: values, Folder: folder}, m.create)
	s.open.made = m // all files share the bound on statistics
	s.openKey = key
	s.room = m.table.fileBytes()
	return nil
}

func (s *Sorter) endFile() error {
	if s.open == nil {
		return nil
	}
	_, err := s.open.Close()
	return err
}

// Close writes the waiting rows, and returns all files.
func (s *Sorter) Close() ([]iceberg.DataFile, error) {
	if err := s.drainTo(0); err != nil {
		return nil, err
	}
	err := s.endFile()
	s.writer.tooFine.Store(len(s.made.files) > manyFiles)
	return s.made.files, err
}
