package audit

import (
	"cmp"
	"encoding/binary"
	"strings"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// byKey brings the items of a key together: its rows, its delivered changes, and its later ones.
// The rest of each item begins with the key's spelling, a rank and the place in the log.
func byKey(a, b item) int {
	if a.digest != b.digest {
		return cmp.Compare(a.digest, b.digest)
	}
	return strings.Compare(a.rest, b.rest)
}

const (
	rankRow = iota
	rankDelivered
	rankLater
)

func (it item) key() readback.Key {
	r := restReader{it.rest}
	return readback.Key{Digest: it.digest, Spelling: r.word()}
}

// effect is the part of a [readback.Write] that the audit's own model of upserts uses.
type effect struct {
	Table   readback.TableID
	Key     readback.Key
	Version readback.Version
	Cells   []readback.Cell
	Members []readback.Member
	Amounts []readback.Amount
	// These are flags of the write.
	Delete, SoftDelete, Unordered bool
}

func effectOf(w *readback.Write) effect {
	return effect{
		Table: *readback.TableOf(w), Key: w.Key, Version: w.Version, Cells: w.Cells, Members: w.Members, Amounts: w.Amounts,
		Delete: w.Is(readback.Deletes), SoftDelete: w.Is(readback.SoftDeletes), Unordered: w.Is(readback.Unordered),
	}
}

// change is a write or a delete, with its record.
type change struct {
	effect
	batch     record.BatchID
	stream    uint32
	offset    int64
	timestamp int64
	letter    bool
	// These are those of [given].
	later, certain, earlier bool
	isDeleted               bool
	age                     aging.Age
	// source is zero outside a search for missing rows.
	source changeSource
	// Changes are sorted by the time at, and then by nth, which grows in the order of each sequence.
	at  int64
	nth uint64
}

// sequence numbers the changes that reach the sink in a known order. Those are the changes of one
// lane if their batches are known, and otherwise only those of one partition.
func (c *change) sequence() uint32 {
	if c.batch.Seq > 0 {
		return c.batch.Lane
	}
	return c.stream
}

func (c *change) rank() int {
	if c.later {
		return rankLater
	}
	return rankDelivered
}

func (c *change) item(w *restWriter) item {
	w.word(c.Key.Spelling)
	w.number(c.rank())
	w.word(uint64(c.at))
	w.word(c.nth)
	w.number(int(c.Table))
	w.word(uint64(c.timestamp))
	w.flags(c.Delete, c.SoftDelete, c.Unordered, c.letter, c.certain, c.earlier, c.isDeleted, c.source.isUnwritten)
	w.number(int(c.age))
	w.number(int(c.source.hash))
	w.number(c.source.writes)
	w.number(c.source.index)
	w.text(string(c.Version))
	w.number(len(c.Cells))
	for _, cell := range c.Cells {
		w.word(cell.Digest)
		w.flags(cell.Keeps, cell.Unset, cell.Open)
	}
	w.members(c.Members)
	w.number(len(c.Amounts))
	for _, amount := range c.Amounts {
		w.number(int(amount.Function))
		w.number(int(amount.FloatBits))
		w.text(amount.Number)
	}
	return item{role: wanted, digest: c.Key.Digest, lane: c.batch.Lane, seq: c.batch.Seq, stream: c.stream, offset: c.offset, rest: w.take()}
}

func (it item) change() *change {
	c := &change{batch: it.batch(), stream: it.stream, offset: it.offset}
	r := restReader{it.rest}
	c.Key = readback.Key{Digest: it.digest, Spelling: r.word()}
	c.later = r.number() == rankLater
	c.at = int64(r.word())
	c.nth = r.word()
	c.Table = readback.TableID(r.number())
	c.timestamp = int64(r.word())
	r.flags(&c.Delete, &c.SoftDelete, &c.Unordered, &c.letter, &c.certain, &c.earlier, &c.isDeleted, &c.source.isUnwritten)
	c.age = aging.Age(r.number())
	c.source.hash = deletions.Hash(r.number())
	c.source.writes = r.number()
	c.source.index = r.number()
	c.Version = readback.Version(r.text())
	c.Cells = make([]readback.Cell, r.number())
	for i := range c.Cells {
		cell := &c.Cells[i]
		cell.Digest = r.word()
		r.flags(&cell.Keeps, &cell.Unset, &cell.Open)
	}
	c.Members = r.members()
	for range r.number() {
		c.Amounts = append(c.Amounts, readback.Amount{Function: readback.Function(r.number()), FloatBits: uint8(r.number()), Number: r.text()})
	}
	return c
}

// storedRow is a row that was read back by its key.
type storedRow struct {
	table   readback.TableID
	key     readback.Key
	name    string
	version readback.Version
	cells   []uint64
	members []readback.Member
	totals  []string
	batch   record.BatchID
	origin  origin
	// placed is true if stream and offset are those of the record that the row names.
	placed bool
	stream uint32
	offset int64
}

func (s *storedRow) item(w *restWriter) item {
	w.word(s.key.Spelling)
	w.number(rankRow)
	w.number(int(s.table))
	w.number(int(s.origin))
	w.flags(s.placed)
	w.text(s.name)
	w.text(string(s.version))
	w.number(len(s.cells))
	for _, digest := range s.cells {
		w.word(digest)
	}
	w.members(s.members)
	w.number(len(s.totals))
	for _, total := range s.totals {
		w.text(total)
	}
	return item{role: found, digest: s.key.Digest, lane: s.batch.Lane, seq: s.batch.Seq, stream: s.stream, offset: s.offset, rest: w.take()}
}

func (it item) storedRow() *storedRow {
	s := &storedRow{batch: it.batch(), stream: it.stream, offset: it.offset}
	r := restReader{it.rest}
	s.key = readback.Key{Digest: it.digest, Spelling: r.word()}
	r.number() // rank
	s.table = readback.TableID(r.number())
	s.origin = origin(r.number())
	r.flags(&s.placed)
	s.name = r.text()
	s.version = readback.Version(r.text())
	s.cells = make([]uint64, r.number())
	for i := range s.cells {
		s.cells[i] = r.word()
	}
	s.members = r.members()
	for range r.number() {
		s.totals = append(s.totals, r.text())
	}
	return s
}

// restWriter builds the rest of an item.
type restWriter struct{ b []byte }

func (w *restWriter) word(n uint64) { w.b = binary.BigEndian.AppendUint64(w.b, n) }

func (w *restWriter) number(n int) { w.b = binary.AppendUvarint(w.b, uint64(n)) }

func (w *restWriter) text(s string) {
	w.number(len(s))
	w.b = append(w.b, s...)
}

func (w *restWriter) flags(all ...bool) {
	var bits int
	for i, set := range all {
		if set {
			bits |= 1 << i
		}
	}
	w.number(bits)
}

func (w *restWriter) members(all []readback.Member) {
	w.number(len(all))
	for _, m := range all {
		w.word(m.Name)
		w.word(m.Digest)
	}
}

func (w *restWriter) take() string {
	rest := string(w.b)
	w.b = w.b[:0]
	return rest
}

// restReader reads what a restWriter has written.
type restReader struct{ s string }

func (r *restReader) next(n int) string {
	part := r.s[:n]
	r.s = r.s[n:]
	return part
}

func (r *restReader) word() uint64 { return binary.BigEndian.Uint64([]byte(r.next(8))) }

func (r *restReader) number() int {
	n, size := binary.Uvarint([]byte(r.s[:min(len(r.s), binary.MaxVarintLen64)]))
	r.next(size)
	return int(n)
}

func (r *restReader) text() string { return r.next(r.number()) }

func (r *restReader) flags(all ...*bool) {
	bits := r.number()
	for i, flag := range all {
		*flag = bits&(1<<i) != 0
	}
}

func (r *restReader) members() []readback.Member {
	all := make([]readback.Member, r.number())
	for i := range all {
		all[i].Name = r.word()
		all[i].Digest = r.word()
	}
	return all
}
