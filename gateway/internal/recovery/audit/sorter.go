package audit

import (
	"cmp"
	"encoding/binary"
	"os"

	"forebay/internal/base/extsort"
	"forebay/internal/record"
)

// role says which side an item comes from.
type role uint8

const (
	found    role = iota // read back from Kafka or a destination
	wanted               // a record of the source, as it should be read back
	filtered             // a record that today's filter leaves out
	refused              // a record that today's mapping refuses
	further              // stands beside each wanted row of a record but the first
	deleted              // a row that an operator has deleted on purpose
	expired              // a row that is older than expiresAfter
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
	// timestamp is set for a record without a batch.
	timestamp int64
	// rest has the further parts of an item with a key, or else the hash of its record during a search.
	rest string
}

func (it item) batch() record.BatchID { return record.BatchID{Lane: it.lane, Seq: it.seq} }

func byOffset(a, b item) int {
	if a.stream != b.stream {
		return cmp.Compare(a.stream, b.stream)
	}
	return cmp.Or(cmp.Compare(a.offset, b.offset), cmp.Compare(a.digest, b.digest))
}

// byContent decides which of several equal records a row belongs to. Within a batch, the first
// records get the rows. Without a batch the newest do, because a sink may have started after the others.
func byContent(a, b item) int {
	order := cmp.Or(cmp.Compare(a.lane, b.lane), cmp.Compare(a.seq, b.seq), cmp.Compare(a.digest, b.digest), cmp.Compare(a.role, b.role))
	switch {
	case order != 0:
		return order
	case a.seq > 0:
		return byOffset(a, b)
	}
	return cmp.Or(cmp.Compare(b.timestamp, a.timestamp), byOffset(b, a))
}

// runItems bounds the items that a sorter of the command has in memory, to 16 MiB.
const runItems = 1 << 18

type sorter = extsort.Sorter[item]

// Scratch says where an audit sorts.
type Scratch struct {
	// Dir takes the temporary files.
	Dir string
	// RunItems bounds the records and rows that each sorter has in memory. The default suits the command.
	RunItems int
}

// TempDir chooses the directory for temporary files. It prefers /var/tmp to /tmp, which is often in memory. A
// container with a read-only root may allow neither, but it has a data directory.
func TempDir(dataDir string) string {
	if chosen := os.Getenv("TMPDIR"); chosen != "" {
		return firstWritable(chosen, dataDir)
	}
	return firstWritable("/var/tmp", "/tmp", dataDir)
}

// firstWritable returns the first of dirs if none is writable, so that the sorter's error names that one.
func firstWritable(dirs ...string) string {
	for _, dir := range dirs {
		if probe, err := extsort.TempFile(dir); err == nil {
			_ = probe.Close() // nothing was written
			return dir
		}
	}
	return dirs[0]
}

func (s Scratch) newSorter(order func(a, b item) int) *sorter {
	return extsort.New(extsort.Config[item]{
		Dir: s.Dir, Advice: "set TMPDIR to a directory with enough free space",
		RunItems: cmp.Or(s.RunItems, runItems), Order: order, Append: appendItem, Parse: parseItem,
		TextBytes: func(it item) int { return len(it.rest) },
	})
}

func appendItem(b []byte, it, previous item) []byte {
	b = append(b, byte(it.role))
	b = binary.LittleEndian.AppendUint64(b, it.digest)
	for _, n := range [...]int64{it.offset - previous.offset, int64(it.seq - previous.seq), int64(it.lane), int64(it.stream), it.timestamp - previous.timestamp} {
		b = binary.AppendVarint(b, n)
	}
	return append(b, it.rest...)
}

func parseItem(b []byte, previous item) item {
	it := item{role: role(b[0]), digest: binary.LittleEndian.Uint64(b[1:])}
	b = b[9:]
	number := func() int64 {
		n, size := binary.Varint(b)
		b = b[size:]
		return n
	}
	it.offset = previous.offset + number()
	it.seq = previous.seq + uint64(number())
	it.lane = uint32(number())
	it.stream = uint32(number())
	it.timestamp = previous.timestamp + number()
	it.rest = string(b)
	return it
}
