package state

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"forebay/internal/record"
)

// A snapshot consists of snapshotMagic, its version, the fields of the state, and the
// little-endian CRC-32C of all that. Version 2 adds the list of given-up batch numbers. Version 3
// adds that list and the fields of history. Version 4 adds both, and the fields of letterState.
// Version 5 adds the receipts to those, version 6 the fingerprints, version 7 the runs, and
// version 8 the backfills. Marshal writes the lowest version that can hold the state.
const (
	snapshotMagic             = "FBst"
	snapshotPlain        byte = 1
	snapshotNumbered     byte = 2
	snapshotHistory      byte = 3
	snapshotLetters      byte = 4
	snapshotReceipts     byte = 5
	snapshotFingerprints byte = 6
	snapshotRuns         byte = 7
	snapshotBackfills    byte = 8
)

func castagnoli(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// Marshal appends the snapshot of the state to dst. Equal states give equal bytes.
func (s *State) Marshal(dst []byte) []byte {
	from := len(dst)
	unused, history, letters, version := s.unused(), s.history(), s.letterState(), snapshotPlain
	switch {
	case s.hasBackfills():
		version = snapshotBackfills
	case s.hasRuns():
		version = snapshotRuns
	case s.hasFingerprints():
		version = snapshotFingerprints
	case s.hasReceipts():
		version = snapshotReceipts
	case !letters.empty():
		version = snapshotLetters
	case !history.empty():
		version = snapshotHistory
	case len(unused) > 0:
		version = snapshotNumbered
	}
	c := coder{buf: append(append(dst, snapshotMagic...), version)}
	s.fields(&c)
	if version >= snapshotNumbered {
		list(&c, &unused, codeSeqRange)
	}
	if version >= snapshotHistory {
		history.fields(&c)
	}
	if version >= snapshotLetters {
		letters.fields(&c)
	}
	if version >= snapshotReceipts {
		s.codeReceipts(&c)
	}
	if version >= snapshotFingerprints {
		s.codeFingerprints(&c)
	}
	if version >= snapshotRuns {
		s.codeRuns(&c)
	}
	if version >= snapshotBackfills {
		s.codeBackfills(&c)
	}
	return binary.LittleEndian.AppendUint32(c.buf, castagnoli(c.buf[from:]))
}

// Unmarshal reads a snapshot, and keeps no reference to data. It accepts only bytes that Marshal
// would write. Its error is a *FormatError, or wraps ErrVersion.
func Unmarshal(data []byte) (*State, error) {
	head := len(snapshotMagic) + 1
	if len(data) < head+4 || string(data[:head-1]) != snapshotMagic {
		return nil, &FormatError{What: "not a lane snapshot", Offset: 0}
	}
	version := data[head-1]
	if version < snapshotPlain || version > snapshotBackfills {
		return nil, fmt.Errorf("%w: snapshot version %d was written by a newer version of Forebay; upgrade this node", ErrVersion, version)
	}
	body := data[:len(data)-4]
	if castagnoli(body) != binary.LittleEndian.Uint32(data[len(body):]) {
		return nil, &FormatError{What: "snapshot checksum mismatch", Offset: len(body)}
	}
	s := New()
	c := coder{buf: body, off: head, reading: true, names: map[string]string{}}
	s.fields(&c)
	var unused []seqRange
	if version >= snapshotNumbered {
		list(&c, &unused, codeSeqRange)
	}
	if version >= snapshotHistory {
		var h history
		h.fields(&c)
		s.restoreHistory(h)
	}
	var m letterState
	if version >= snapshotLetters {
		m.fields(&c)
	}
	if version >= snapshotReceipts {
		s.codeReceipts(&c)
	}
	if version >= snapshotFingerprints {
		s.codeFingerprints(&c)
	}
	if version >= snapshotRuns {
		s.codeRuns(&c)
	}
	if version >= snapshotBackfills {
		s.codeBackfills(&c)
	}
	if c.err == nil && c.off != len(body) {
		c.fail("unexpected bytes after the snapshot")
	}
	if c.err == nil && !s.numberBatches(unused) {
		c.fail("inconsistent snapshot: number of batches")
	}
	if c.err == nil {
		s.restoreLetters(&c, m)
		s.rebuild(&c)
	}
	if c.err != nil {
		return nil, c.err
	}
	if again := s.Marshal(make([]byte, 0, len(data))); !bytes.Equal(again, data) {
		return nil, &FormatError{What: "snapshot is not in canonical form", Offset: firstDifference(again, data)}
	}
	return s, nil
}

func firstDifference(a, b []byte) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}

func (s *State) fields(c *coder) {
	c.bool(&s.formed)
	if s.formed {
		s.form.fields(c)
	}
	c.u64(&s.term)
	c.i64(&s.clock)
	c.u64(&s.applied)
	s.codeTopics(c)
	s.codeOpen(c)
	c.u64(&s.lastSeq)
	c.i64(&s.lastCutAt)
	list(c, &s.batches, codeBatch)
	list(c, &s.sinks, codeSink)
	s.parked.fields(c)
	list(c, &s.gaps, codeGap)
	c.u64(&s.gapsForgotten)
	list(c, &s.changes, codeChange)
	list(c, &s.dropped, codeDropped)
	codeSorted(c, &s.values, (*coder).str)
}

// codeSorted codes a map by its sorted keys.
func codeSorted[V any](c *coder, m *map[string]V, value func(*coder, *V)) {
	keys := slices.Sorted(maps.Keys(*m))
	list(c, &keys, func(c *coder, k *string) {
		c.str(k)
		v := (*m)[*k]
		value(c, &v)
		if c.reading {
			(*m)[*k] = v
		}
	})
}

func (s *State) codeTopics(c *coder) {
	codeSorted(c, &s.topics, func(c *coder, t **topic) {
		if c.reading {
			*t = &topic{partitions: map[int32]*partition{}}
		}
		c.id((*[16]byte)(&(*t).id))
		numbers := slices.Sorted(maps.Keys((*t).partitions))
		list(c, &numbers, func(c *coder, n *int32) {
			c.i32(n)
			p := (*t).partitions[*n]
			if c.reading {
				p = &partition{topic: *t, number: *n}
				(*t).partitions[*n] = p
			}
			c.i64(&p.next)
			c.bool(&p.split)
			list(c, &p.runs, codeRun)
		})
	})
}

func codeRun(c *coder, r *offsetRange) {
	c.i64(&r.first)
	c.i64(&r.last)
}

func (s *State) codeOpen(c *coder) {
	o := &s.open
	c.i64(&o.records)
	c.i64(&o.bytes)
	c.u64(&o.after)
	c.u64(&o.first)
	c.u64(&o.last)
	c.ascending(&o.skip)
	list(c, &o.early, codeU64)
	list(c, &s.large, func(c *coder, b **largeBlock) {
		if c.reading {
			*b = &largeBlock{}
		}
		list(c, &(*b).spans, codeSpan)
		parts := uint32((*b).parts)
		c.u32(&parts)
		if c.reading {
			(*b).parts = int(parts)
		}
		c.ascending(&(*b).indexes)
	})
}

func codeSpan(c *coder, sp *record.Span) {
	c.str(&sp.Topic)
	c.id((*[16]byte)(&sp.TopicID))
	c.i32(&sp.Partition)
	c.i64(&sp.Base)
	c.i64(&sp.First)
	c.i64(&sp.Last)
	c.i64(&sp.Records)
	c.i64(&sp.Bytes)
}

func codeBatch(c *coder, b *batch) {
	c.i64(&b.cutAt)
	c.i64(&b.records)
	c.i64(&b.bytes)
	c.u64(&b.first)
	c.u64(&b.last)
	c.ascending(&b.skip)
	c.ascending(&b.early)
	list(c, &b.ranges, func(c *coder, r *record.Range) {
		c.str(&r.Topic)
		c.i32(&r.Partition)
		c.i64(&r.First)
		c.i64(&r.Last)
	})
	list(c, &b.dones, func(c *coder, d *done) {
		c.str(&d.sink)
		c.u32(&d.attempts)
		c.i64(&d.startedAt)
		c.i64(&d.doneAt)
	})
}

func codeSink(c *coder, k **sink) {
	if c.reading {
		*k = &sink{}
	}
	c.str(&(*k).name)
	c.str(&(*k).destination)
	c.u64(&(*k).cursor)
	c.bool(&(*k).paused)
	c.i64(&(*k).parked)
	c.i64(&(*k).dropped)
	codeExclusions(c, &(*k).excluded)
}

func codeExclusions(c *coder, x *exclusions) {
	list(c, &x.partitions, func(c *coder, e *exclusion) {
		c.str(&e.topic)
		c.i32(&e.partition)
		list(c, &e.runs, codeRun)
	})
}

func (p *parkedRecords) fields(c *coder) {
	c.u64(&p.lastID)
	list(c, &p.refs, func(c *coder, r *ParkedRef) {
		c.u64(&r.ID)
		c.str(&r.Sink)
		c.u32(&r.Batch.Lane)
		c.u64(&r.Batch.Seq)
		codeRecordID(c, &r.Record)
		c.str(&r.Reason)
		c.i64(&r.Bytes)
		c.i64(&r.At)
		c.ascending(&r.Indexes)
		c.bool(&r.Copied)
	})
	ids := slices.Sorted(maps.Keys(p.copying))
	list(c, &ids, func(c *coder, id *uint64) {
		c.u64(id)
		v := p.copying[*id]
		if c.reading {
			v = &copying{}
			if p.copying == nil {
				p.copying = map[uint64]*copying{}
			}
			p.copying[*id] = v
		}
		c.u32(&v.parts)
		c.u32(&v.checksum)
		c.ascending(&v.indexes)
	})
}

func codeGap(c *coder, g *record.Gap) {
	c.str(&g.Topic)
	c.id((*[16]byte)(&g.TopicID))
	c.i32(&g.Partition)
	c.i64(&g.First)
	c.i64(&g.Last)
	codeReason(c, &g.Reason)
	c.i64(&g.At)
}

func codeChange(c *coder, t *TopicReplaced) {
	c.str(&t.Topic)
	c.id((*[16]byte)(&t.Old))
	c.id((*[16]byte)(&t.New))
	c.u64(&t.Suspect)
	c.u64(&t.Index)
	c.i64(&t.At)
}

func codeDropped(c *coder, d *DroppedRecord) {
	c.str(&d.Sink)
	c.u32(&d.Batch.Lane)
	c.u64(&d.Batch.Seq)
	codeRecordID(c, &d.Record)
	c.str(&d.Reason)
	c.i64(&d.At)
}
