package terminal

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Screen is where a table is read. The zero value is a pipe or a file.
type Screen struct {
	// Width and Height count characters. Width is 0 for a pipe or a file.
	Width, Height int
	// Terminal is true if the stream is a terminal. A pipe may be given a Width, too.
	Terminal bool
	// Expand rewrites a text before it is wrapped, because it may make it longer. It may be nil.
	Expand func(text string) string
	// Now is the time at which the screen is drawn.
	Now time.Time
}

const (
	// minWidth is the least width that tables are laid out for.
	minWidth = 40
	// defaultWidth is for a terminal without a size, such as a serial line or a container's.
	defaultWidth = 80
)

// Measure returns the screen behind a stream. A width above 0 overrides the stream's own.
func Measure(w io.Writer, width int) Screen {
	s := Screen{Now: time.Now()}
	if size := windowSize(w); size != nil {
		s.Terminal, s.Width, s.Height = true, cmp.Or(int(size.Col), defaultWidth), int(size.Row)
	}
	if width > 0 {
		s.Width = width
	}
	if s.Width > 0 {
		s.Width = max(s.Width, minWidth)
	}
	return s
}

// IsTerminal tells whether a stream is a terminal. It does not look through an [Escaper].
func IsTerminal(w io.Writer) bool { return windowSize(w) != nil }

// windowSize returns nil for a stream that is not a terminal.
func windowSize(w io.Writer) *unix.Winsize {
	f, ok := w.(*os.File)
	if !ok {
		return nil
	}
	conn, err := f.SyscallConn()
	if err != nil {
		return nil
	}
	var (
		size     *unix.Winsize
		ioctlErr error
	)
	err = conn.Control(func(fd uintptr) { size, ioctlErr = unix.IoctlGetWinsize(int(fd), unix.TIOCGWINSZ) })
	if err != nil || ioctlErr != nil {
		return nil
	}
	return size
}

// Redraw returns the text that replaces a terminal's content with a frame, without flicker.
// The frame is cut to the screen's height, so that its top stays in sight.
//
// The text moves the cursor, so it must bypass any [Escaper]. Redraw escapes the frame itself.
func (s Screen) Redraw(frame string, first bool) string {
	const home, clearAll, clearLine, clearBelow = "\x1b[H", "\x1b[2J", "\x1b[K", "\x1b[J"
	var out strings.Builder
	if first {
		out.WriteString(clearAll)
	}
	out.WriteString(home)
	lines := strings.Split(strings.TrimRight(frame, "\n"), "\n")
	footer, free := s.Now.UTC().Format("15:04:05Z")+", Ctrl-C exits", s.Height-spareRows
	for i, line := range lines {
		line = Plain(line)
		free -= s.rowsOf(line)
		if free < 0 && s.Height > 0 {
			footer += fmt.Sprintf("; %d more lines", len(lines)-i)
			break
		}
		out.WriteString(clearLine + line + "\n")
	}
	return out.String() + clearLine + footer + "\n" + clearBelow
}
