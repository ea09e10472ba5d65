package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
)

// The lane's lock file has two slots for positions. One describes the batches that are already in
// the directory. The other is written and synced before the next batch is published. See DESIGN.md.

const (
	// slotPageBytes is the unit in which the slots alternate, so that either can grow. The first
	// page holds the term and the mark.
	slotPageBytes = 4096
	// slotHead is the format of a slot's header: the version, the serial number, the next batch and
	// the length of the text.
	slotHead      = "1 %020d %020d %010d "
	slotHeadBytes = 2 + 21 + 21 + 11
	slotSumBytes  = 1 + 8 + 1
)

// slot holds the positions of a directory that has exactly the batches below next.
type slot struct {
	// serial increases with each write, and decides between two slots with the same next.
	serial, next uint64
	text         string
}

func (s slot) encode() []byte {
	b := append(fmt.Appendf(nil, slotHead, s.serial, s.next, len(s.text)), s.text...)
	return fmt.Appendf(b, " %08x\n", crc32.Checksum(b, castagnoli))
}

// pageAt returns the offset of a page of slot i.
func pageAt(i, page int) int64 { return int64(1+2*page+i) * slotPageBytes }

func (s slot) write(w io.WriterAt, i int) error {
	for page, content := range slices.Collect(slices.Chunk(s.encode(), slotPageBytes)) {
		if _, err := w.WriteAt(content, pageAt(i, page)); err != nil {
			return err
		}
	}
	return nil
}

// readSlot returns the zero slot for missing or torn bytes.
func readSlot(r io.ReaderAt, i int) (slot, error) {
	var content []byte
	buf := make([]byte, slotPageBytes)
	for page := 0; ; page++ {
		n, err := r.ReadAt(buf, pageAt(i, page))
		if err != nil && !errors.Is(err, io.EOF) {
			return slot{}, err
		}
		content = append(content, buf[:n]...)
		s, size := parseSlotHead(content)
		if end := slotHeadBytes + size; len(content) >= end+slotSumBytes {
			s.text = string(content[slotHeadBytes:end])
			if bytes.HasPrefix(content, s.encode()) {
				return s, nil
			}
			return slot{}, nil
		}
		if n < slotPageBytes {
			return slot{}, nil
		}
	}
}

// parseSlotHead returns a slot without its text, and the text's length.
func parseSlotHead(b []byte) (s slot, size int) {
	head := string(b[:min(len(b), slotHeadBytes)])
	if _, err := fmt.Sscanf(head, slotHead, &s.serial, &s.next, &size); err != nil || size < 0 {
		return slot{}, 0
	}
	return s, size
}

type slots [2]slot

func readSlots(r io.ReaderAt) (both slots, err error) {
	for i := range both {
		if both[i], err = readSlot(r, i); err != nil {
			return slots{}, err
		}
	}
	return both, nil
}

func (b *slots) serial() uint64 { return max(b[0].serial, b[1].serial) }

// find returns the slot that applies while next is the directory's next batch. If neither slot
// applies, it returns the second, so that the first slot is filled first.
func (b *slots) find(next uint64) (i int, text string) {
	i, serial := 1, uint64(0)
	for j, s := range b {
		if s.next == next && s.serial > serial {
			i, serial, text = j, s.serial, s.text
		}
	}
	return i, text
}

// jump reports whether a single delivery moved the next batch from one number to the other, as the
// delivery of a run does.
func (b *slots) jump(from, to uint64) bool {
	return from > 0 && min(b[0].next, b[1].next) == from && max(b[0].next, b[1].next) == to
}

func (s *Sink) readPositions(ctx context.Context) error {
	lane := s.lane
	var both slots
	err := s.dir.stubborn.Do(ctx, func() (err error) {
		both, err = readSlots(lane)
		return err
	})
	if err != nil {
		return fmt.Errorf("reading the lane's positions: %w", err)
	}
	s.slots = both
	return nil
}

// storePositions makes the text of the positions durable. The text applies once the directory has
// all batches below next. An empty text is written only to invalidate the text of an attempt that
// published nothing.
func (s *Sink) storePositions(ctx context.Context, next uint64, text string) error {
	if text == "" && s.slots[0].next != next && s.slots[1].next != next {
		return nil
	}
	kept, _ := s.slots.find(s.aboveHeld())
	lane := s.lane
	ours := slot{serial: s.slots.serial() + 1, next: next, text: text}
	s.slots[1-kept] = ours // even a failed write may have taken effect
	err := s.asHolder(ctx, func() error {
		stored, err := readSlots(lane)
		if err != nil {
			return err
		}
		if stored.serial() >= ours.serial { // a hung call can outlast its opening, within one term
			return s.dir.errReplaced()
		}
		return ours.write(lane, 1-kept)
	})
	if err == nil {
		err = s.dir.stubborn.Do(ctx, lane.Sync) // without the lock, so that a successor need not wait
	}
	if err != nil {
		return fmt.Errorf("storing the lane's positions: %w", err)
	}
	return nil
}

// restorePositions copies the current positions into a lock file that was recreated.
func (s *Sink) restorePositions(ctx context.Context) error {
	next := s.aboveHeld()
	_, text := s.slots.find(next)
	return s.storePositions(ctx, next, text)
}

// aboveHeld returns the batch that follows all batches in the directory. It returns 0 if the lane
// has no cursor, no mark and no file.
func (s *Sink) aboveHeld() uint64 {
	next := s.firstUnmarked()
	for seq := range s.published {
		next = max(next, seq+1)
	}
	return next
}
