package logfile

import (
	"errors"
	"fmt"
	"io"

	"forebay/internal/base/dirs"
)

// ScanWindow is how many bytes a full scan reads at a time. headerWindow is the same for a scan of
// headers only.
const (
	ScanWindow   = 1 << 20
	headerWindow = 16 << 10
)

// PageSize is how many bytes one bad sector makes unreadable.
const PageSize = 4 << 10

// BadFrame says where and why a frame failed its checks.
type BadFrame struct {
	Offset          int64
	Index           uint64
	Expected, Found string
	Err             error // the system's error if the bytes could not be read
}

// Scanner reads the frames of one segment. A returned body aliases Buf until the next call.
type Scanner struct {
	r           io.ReaderAt
	size        int64
	HeadersOnly bool   // bodies are neither read nor checked
	Off         int64  // where the next frame's length prefix begins
	Next        uint64 // the index that the next frame must have
	Term        uint64 // the last frame's term; the next must not be lower
	Chain       uint32
	Buf         []byte
	bufStart    int64
	// SystemErr is the first failed read that says nothing about the bytes, such as ENOMEM. All
	// results after it are void.
	SystemErr error
	// UnreadableEnd is the byte at which the last unreadable page ends, or 0 if there is none.
	UnreadableEnd int64
}

// NewScanner returns a Scanner of a segment that has size bytes and begins with entry first.
func NewScanner(r io.ReaderAt, size int64, first uint64) *Scanner {
	return &Scanner{r: r, size: size, Next: first}
}

// ScanBytes returns a Scanner over frames that are in memory already.
func ScanBytes(b []byte, first uint64) Scanner {
	return Scanner{size: int64(len(b)), Next: first, Buf: b}
}

// window returns the bytes at off, n of them, or fewer at the end of the segment.
func (s *Scanner) window(off int64, n int) ([]byte, error) {
	if rest := s.size - off; int64(n) > rest {
		n = int(max(rest, 0))
	}
	if off >= s.bufStart && off+int64(n) <= s.bufStart+int64(len(s.Buf)) {
		return s.Buf[off-s.bufStart:][:n], nil
	}
	want := ScanWindow
	if s.HeadersOnly {
		want = headerWindow
	}
	want = int(min(int64(max(want, n)), s.size-off))
	// Keep the buffered part of the window, usually the start of a frame.
	kept := 0
	if have := s.bufStart + int64(len(s.Buf)) - off; off >= s.bufStart && have > 0 {
		kept = int(have)
	}
	old := s.Buf[len(s.Buf)-kept:]
	if cap(s.Buf) < want {
		s.Buf = make([]byte, want)
	}
	copy(s.Buf[:want], old)
	s.Buf, s.bufStart = s.Buf[:want], off
	got, err := s.r.ReadAt(s.Buf[kept:], off+int64(kept))
	got += kept
	if got < want {
		s.Buf = s.Buf[:got]
		// The bytes before a bad sector are good. Fail only if the caller needs more.
		if got < n && err != nil && !errors.Is(err, io.EOF) {
			if dirs.Unreadable(err) {
				s.UnreadableEnd = max(s.UnreadableEnd, min((off+int64(got))/PageSize*PageSize+PageSize, s.size))
			} else if s.SystemErr == nil {
				s.SystemErr = err
			}
			return nil, err
		}
	}
	return s.Buf[:min(n, got)], nil
}

// Done reports whether the scanner has reached the end of the segment.
func (s *Scanner) Done() bool { return s.Off >= s.size }

// Frame decodes the frame at s.Off and moves past it. The body is nil with HeadersOnly.
func (s *Scanner) Frame() (Header, []byte, *BadFrame) {
	// Ask only for the smallest frame, because the bytes after this frame may be unreadable.
	head, err := s.window(s.Off, 1+HeaderSize)
	if err != nil {
		return Header{}, nil, s.unreadable(err)
	}
	length, n, err := decodePrefix(head)
	if err != nil {
		return Header{}, nil, s.bad(s.Off, err)
	}
	if head, err = s.window(s.Off, n+HeaderSize); err != nil {
		return Header{}, nil, s.unreadable(err)
	}
	h, err := decodeHeader(head[n:])
	if err != nil {
		return Header{}, nil, s.bad(s.Off+int64(n), err)
	}
	if length != HeaderSize+h.bodyLen() {
		return Header{}, nil, s.bad(s.Off, &frameError{
			fmt.Sprintf("length %d", HeaderSize+h.bodyLen()), fmt.Sprintf("length %d", length),
		})
	}
	if h.Index != s.Next {
		return Header{}, nil, s.bad(s.Off, &frameError{fmt.Sprintf("entry %d", s.Next), fmt.Sprintf("entry %d", h.Index)})
	}
	if h.Term < s.Term {
		return Header{}, nil, s.bad(s.Off, &frameError{fmt.Sprintf("term %d or later",
			s.Term), fmt.Sprintf("term %d", h.Term)})
	}
	end := s.Off + int64(n+length)
	if end > s.size {
		return Header{}, nil, s.bad(s.Off, &frameError{fmt.Sprintf("a frame up to byte %d",
			end), fmt.Sprintf("the end of the file at byte %d", s.size)})
	}
	var body []byte
	if !s.HeadersOnly {
		whole, err := s.window(s.Off, n+length)
		if err != nil {
			return Header{}, nil, s.unreadable(err)
		}
		body = whole[min(n+HeaderSize, len(whole)):]
		if err := h.checkBody(body); err != nil {
			return Header{}, nil, s.bad(s.Off+int64(n+HeaderSize), err)
		}
	}
	s.Off, s.Next, s.Term, s.Chain = end, h.Index+1, h.Term, Chain(s.Chain, h.CRC)
	return h, body, nil
}

func (s *Scanner) bad(off int64, err error) *BadFrame {
	f := &BadFrame{Offset: off, Index: s.Next, Expected: "a complete frame", Found: err.Error()}
	if fe, ok := errors.AsType[*frameError](err); ok {
		f.Expected, f.Found = fe.expected, fe.found
	}
	return f
}

func (s *Scanner) unreadable(err error) *BadFrame {
	return &BadFrame{Offset: s.Off, Index: s.Next, Expected: "readable bytes", Found: err.Error(), Err: err}
}

// Resync moves to the next frame after s.Off that has a whole header and a plausible index. It
// returns that header and the frame's offset. It skips unreadable pages.
func (s *Scanner) Resync() (Header, int64, bool) {
	for from := s.Off + 1; from < s.size && s.SystemErr == nil; {
		b, err := s.window(from, HeaderSize)
		if err != nil || len(b) == 0 {
			from = (from/PageSize + 1) * PageSize
			continue
		}
		b = s.Buf[from-s.bufStart:] // search everything that is buffered
		i := findMagic(b)
		if i < 0 {
			from += int64(max(len(b)-1, 1))
			continue
		}
		at := from + int64(i)
		if h, start, ok := s.plausible(at); ok {
			s.Off, s.Next = start, h.Index
			return h, start, true
		}
		from = at + 1
	}
	return Header{}, 0, false
}

// plausible reports whether a header at byte at belongs to a later frame of this segment. It also
// returns where that frame's length prefix begins.
func (s *Scanner) plausible(at int64) (Header, int64, bool) {
	b, err := s.window(at, HeaderSize)
	if err != nil {
		return Header{}, 0, false
	}
	h, err := decodeHeader(b)
	if err != nil || h.Index < s.Next || h.Mark.Index >= h.Index || h.Term < s.Term {
		return Header{}, 0, false
	}
	length := HeaderSize + h.bodyLen()
	n := uvarintLen(uint64(length))
	start := at - int64(n)
	if start <= s.Off {
		return Header{}, 0, false
	}
	// Each skipped entry takes at least a header, which bounds the jump in the index.
	if h.Index-s.Next > uint64(at-s.Off)/HeaderSize+1 {
		return Header{}, 0, false
	}
	prefix, err := s.window(start, n)
	if err != nil {
		return Header{}, 0, false
	}
	if got, _, err := decodePrefix(prefix); err != nil || got != length {
		return Header{}, 0, false
	}
	return h, start, true
}

// SkipGap lets the next frame have any index from s.Next on. An export may have gaps.
func (s *Scanner) SkipGap() error {
	h, err := s.HeaderAt(s.Off)
	if err != nil {
		return err
	}
	if h.Index < s.Next {
		return fmt.Errorf("entry %d is out of order after entry %d", h.Index, s.Next-1)
	}
	s.Next = h.Index
	return nil
}

// HeaderAt decodes the header of the frame that begins at byte off.
func (s *Scanner) HeaderAt(off int64) (Header, error) {
	b, err := s.window(off, uvarintLen(HeaderSize+MaxEntry)+HeaderSize)
	if err != nil {
		return Header{}, err
	}
	_, n, err := decodePrefix(b)
	if err != nil {
		return Header{}, err
	}
	return decodeHeader(b[n:])
}
