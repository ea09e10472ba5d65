package format

import (
	"cmp"
	"slices"
)

const (
	// maxSpools takes the place of maxOpen in a table.
	maxSpools = 64
	// maxStreams bounds the spools whose file stays open. One begins at streamBytes.
	maxStreams, streamBytes = 2, 1 << 20
	// unsealedBytes is what the open parts share for the rows that are not yet sealed.
	unsealedBytes = maxSpools * ChunkBytes
	blockBytes    = 64 << 10
	// maxChunks bounds the columns times the row groups of the open files, whose footers are in
	// memory. A record without a mapping has bareLeaves columns.
	maxChunks, bareLeaves = 32_000, 8
)

// spools keeps the open files of a table in memory, so that one reading can serve many partitions.
// When the memory is full, the largest file ends, and its partition begins another.
type spools struct {
	*Format
	create  CreateInTable
	streams int
	// used counts the blocks that are not idle.
	used int
	idle [][]byte
}

// spool holds the bytes that a partition's file has not got yet.
type spool struct {
	all       *spools
	partition string
	blocks    [][]byte
	size      int64
	// file is nil until the spool streams.
	file TableFile
}

func (s *spools) newOutput(partition string) *output {
	to := &spool{all: s, partition: partition}
	return &output{spool: to, parquet: s.schema.NewWriter(to, s.codec)}
}

func (s *spool) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if s.size%blockBytes == 0 {
			if err := s.addBlock(); err != nil {
				return 0, err
			}
		}
		last := &s.blocks[len(s.blocks)-1]
		n := min(len(rest), blockBytes-len(*last))
		*last, rest, s.size = append(*last, rest[:n]...), rest[n:], s.size+int64(n)
	}
	return len(p), nil
}

func (s *spool) addBlock() error {
	if s.file != nil || (s.size >= streamBytes && s.all.streams < maxStreams) {
		if err := s.stream(); err != nil {
			return err
		}
	}
	block, ok := pop(&s.all.idle)
	if !ok {
		block = make([]byte, 0, blockBytes)
	}
	s.blocks = append(s.blocks, block)
	s.all.used++
	return nil
}

// stream passes the blocks on to the file, which it creates if need be.
func (s *spool) stream() (err error) {
	if s.file == nil {
		if s.file, err = s.all.create(s.partition); err != nil {
			return s.all.Discreet(err)
		}
		s.all.streams++
	}
	for _, block := range s.blocks {
		if _, err := s.file.Write(block); err != nil {
			return s.all.Discreet(err)
		}
		s.all.idle = append(s.all.idle, block[:0])
		s.all.used--
	}
	s.blocks = s.blocks[:0]
	return nil
}

// complete ends a file. One without rows is never created.
func (s *spools) complete(o *output) error {
	if o.spool.size == 0 && o.held() == 0 {
		return nil
	}
	if err := o.parquet.Close(); err != nil {
		return err
	}
	if err := o.spool.stream(); err != nil {
		return err
	}
	s.streams--
	return s.Discreet(o.spool.file.Complete(o.parquet.Summary()))
}

// roll ends the files that are large enough, and then the largest in memory until the rest fits.
func (s *spools) roll(open []*part) error {
	large := func(p *part) bool {
		return p.out.spool.size >= s.table.FileBytes || p.out.groups*max(len(s.watched), bareLeaves)*len(open) > maxChunks
	}
	for {
		var p *part
		switch i := slices.IndexFunc(open, large); {
		case i >= 0:
			p = open[i]
		case (s.used-len(open))*blockBytes > int(s.cfg.Layout.RowGroupBytes): // the full blocks
			p = slices.MaxFunc(open, func(a, b *part) int { return cmp.Compare(len(a.out.spool.blocks), len(b.out.spool.blocks)) })
		default:
			return nil
		}
		if err := s.complete(p.out); err != nil {
			return err
		}
		p.out = s.newOutput(p.Folder)
	}
}

// share is the size from which an open part's rows are sealed.
func (s *files) share() int {
	if s.sealBytes*len(s.open) <= unsealedBytes { // a division for each record would be noticeable
		return s.sealBytes
	}
	return unsealedBytes / len(s.open)
}

// openSpool is openPart in a table. Each share shrinks, so the parts give up their large buffers.
func (s *files) openSpool(p *part) error {
	s.waiting -= cap(p.rows.bytes)
	s.open, p.out = append(s.open, p), s.spools.newOutput(p.Folder)
	for _, other := range s.open {
		if other != p && cap(other.rows.bytes) > 2*s.share() {
			if err := s.flush(other); err != nil {
				return err
			}
			other.rows = chunk{}
		}
	}
	return nil
}
