// Package logwriter writes the process log in the background, so that logging never blocks on
// whatever reads the output.
//
// The reader, such as a log shipper, journald or a paused terminal, may stall. Lines are then
// buffered in memory up to a limit, and any further lines are dropped and counted. When the reader
// resumes, it receives the number of dropped lines in their place. No lines are dropped as long as
// the reader keeps up.
package logwriter

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// room bounds the bytes that wait for the reader. A second buffer of this size may be on its
	// way to the reader.
	room = 1 << 20
	// stillTimeout is how long Close waits for a reader that takes nothing.
	stillTimeout = time.Second
	// closeTimeout is how long Close waits for a slow reader.
	closeTimeout = 5 * time.Second
)

// Writer is an io.Writer that never blocks. It is safe for concurrent use. Each Write must hold
// whole lines. The destination gets one Write per line.
type Writer struct {
	to io.Writer
	// missing formats the line that reports the number of dropped lines.
	missing func(lines uint64) []byte

	mu      sync.Mutex
	waiting []byte // lines that the reader has yet to get
	spare   []byte // the buffer that is not in use
	lost    uint64 // lines dropped after those that wait
	ended   bool

	leftOut atomic.Uint64
	written atomic.Uint64 // lines that the reader took
	news    chan struct{}
	done    chan struct{}
}

// New returns a writer and starts its goroutine, which ends with Close. missing formats the line
// that reports dropped lines.
func New(to io.Writer, missing func(lines uint64) []byte) *Writer {
	w := &Writer{to: to, missing: missing, news: make(chan struct{}, 1), done: make(chan struct{})}
	go w.run()
	return w
}

// Write queues lines, or drops them if the buffer is full. It never fails.
func (w *Writer) Write(lines []byte) (int, error) {
	w.mu.Lock()
	// After a drop, no line is queued until run has taken the count. The count therefore appears
	// in the right place.
	if w.ended || w.lost > 0 || (len(w.waiting) > 0 && len(w.waiting)+len(lines) > room) {
		n := count(lines)
		w.lost += n
		w.leftOut.Add(n)
	} else {
		w.waiting = append(w.waiting, lines...)
	}
	w.mu.Unlock()
	w.wake()
	return len(lines), nil
}

// LeftOut returns how many lines were dropped, for lack of room or by a failed write.
func (w *Writer) LeftOut() uint64 { return w.leftOut.Load() }

// Close writes the waiting lines while the reader takes them. It gives up after one second without
// progress, and after five seconds in any case. Later lines are dropped.
func (w *Writer) Close() {
	w.mu.Lock()
	w.ended = true
	w.mu.Unlock()
	w.wake()
	enough := time.NewTimer(closeTimeout)
	defer enough.Stop()
	look := time.NewTicker(stillTimeout)
	defer look.Stop()
	for before := w.written.Load(); ; {
		select {
		case <-w.done:
			return
		case <-enough.C:
			return
		case <-look.C:
			now := w.written.Load()
			if now == before {
				return
			}
			before = now
		}
	}
}

func (w *Writer) wake() {
	select {
	case w.news <- struct{}{}:
	default:
	}
}

// run writes the queued lines until Close.
func (w *Writer) run() {
	defer close(w.done)
	var untold uint64
	for range w.news {
		lines, lost, ended := w.take()
		untold += lost + w.put(lines)
		if untold > 0 {
			// If this write fails too, it is retried after the next line.
			if _, err := w.to.Write(w.missing(untold)); err == nil {
				untold = 0
			}
		}
		if ended {
			return
		}
	}
}

// take returns the waiting lines, the number dropped after them, and whether Close was called.
func (w *Writer) take() (lines []byte, lost uint64, ended bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	lines, lost = w.waiting, w.lost
	w.waiting, w.spare, w.lost = w.spare[:0], lines, 0
	return lines, lost, w.ended
}

// put writes lines one by one, and returns how many writes failed.
func (w *Writer) put(lines []byte) (refused uint64) {
	for len(lines) > 0 {
		end := bytes.IndexByte(lines, '\n') + 1
		if end == 0 {
			end = len(lines)
		}
		if _, err := w.to.Write(lines[:end]); err != nil {
			refused++
		} else {
			w.written.Add(1)
		}
		lines = lines[end:]
	}
	w.leftOut.Add(refused)
	return refused
}

// count returns the number of lines.
func count(lines []byte) uint64 {
	n := uint64(bytes.Count(lines, []byte("\n")))
	if !bytes.HasSuffix(lines, []byte("\n")) {
		n++
	}
	return n
}
