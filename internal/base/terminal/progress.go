package terminal

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// The least times between two lines of a Progress.
const (
	redrawEvery = 200 * time.Millisecond
	printEvery  = 10 * time.Second
)

// Progress tells how far a long command is. On a terminal it rewrites one line. Elsewhere it
// prints a line now and then. A short command prints nothing. It is safe for concurrent use.
type Progress struct {
	mu     sync.Mutex
	out    io.Writer
	screen Screen
	shown  time.Time
	drawn  bool // the terminal shows the line
}

// NewProgress returns a Progress on a stream. It moves the cursor, so the stream must bypass any
// [Escaper]. Progress escapes its lines itself.
func NewProgress(out io.Writer) *Progress {
	return &Progress{out: out, screen: Measure(out, 0), shown: time.Now()}
}

// Showf shows a line, unless one was shown a moment ago.
func (p *Progress) Showf(format string, args ...any) {
	p.show(redrawEvery, format, args...)
}

// Stepf is like Showf, but always replaces the line on a terminal. Use it when a step begins, so that
// the terminal does not show an earlier step while this one takes long.
func (p *Progress) Stepf(format string, args ...any) { p.show(0, format, args...) }

func (p *Progress) show(redrawAfter time.Duration, format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if since := time.Since(p.shown); since < redrawAfter || (since < printEvery && !p.screen.Terminal) {
		return
	}
	p.shown = time.Now()
	line := []rune(Plain(fmt.Sprintf(format, args...)))
	if !p.screen.Terminal {
		fmt.Fprintln(p.out, string(line))
		return
	}
	for Width(string(line)) >= p.screen.Width { // a wrapped line cannot be rewritten
		line = line[:len(line)-1]
	}
	fmt.Fprintf(p.out, "\r%s\x1b[K", string(line))
	p.drawn = true
}

// Clear removes the line from a terminal. Call it before printing anything else, and at the end.
func (p *Progress) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.drawn {
		fmt.Fprint(p.out, "\r\x1b[K")
		p.drawn = false
	}
}
