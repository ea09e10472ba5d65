package support

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"strings"
	"sync"

	"forebay/internal/record"
)

const (
	// maxRecent bounds the bytes of a Recent.
	maxRecent = 512 << 10
	// maxLine bounds one line of the program's log, in bytes.
	maxLine = 16 << 10
)

// Recent keeps the newest lines of the program's log, without the quotes of records. The zero
// value is empty. It is safe for concurrent use.
type Recent struct {
	mu    sync.Mutex
	lines []string
	bytes int
}

// Handler logs into r, from the level info on.
func (r *Recent) Handler() slog.Handler { return slog.NewTextHandler(r, nil) }

// Write takes one line.
func (r *Recent) Write(p []byte) (int, error) {
	// Shorten may return a substring. Cloning it lets the rest of the text be freed.
	line := strings.Clone(record.Shorten(record.Redact(strings.TrimRight(string(p), "\r\n")), maxLine))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines, r.bytes = append(r.lines, line), r.bytes+len(line)+1
	for r.bytes > maxRecent {
		r.bytes -= len(r.lines[0]) + 1
		r.lines[0], r.lines = "", r.lines[1:]
	}
	return len(p), nil
}

// Scrub rewrites the lines that are kept. It is for secrets that the caller is about to forget.
func (r *Recent) Scrub(scrub func(string) string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, line := range r.lines {
		r.lines[i] = scrub(line)
		r.bytes += len(r.lines[i]) - len(line)
	}
}

// String returns the lines, oldest first.
func (r *Recent) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.lines) == 0 {
		return ""
	}
	return strings.Join(r.lines, "\n") + "\n"
}

// ownLine matches a line of the program's log in either format, and a line of Go's crash report.
var ownLine = regexp.MustCompile(`^(time=\d{4}-\S+ level=[A-Z]+ msg=` +
	`|\{"time":"\d{4}-[^"]+","level":"[A-Z]+","msg":` +
	`|panic: runtime error: |fatal error: |goroutine \d+ .*\]:$|created by \S+( in goroutine \d+)?$` +
	`|\s+\S+\.(go|s):\d+( \+0x[0-9a-f]+.*)?$|[\w./-]+\.[\w.()*\[\]]+\([0-9a-fx?{}, ._]*\)$)`)

// Log adds the newest lines of a saved log. It keeps only lines that look like the program's own,
// because a journal also has the records of a stdout sink.
func (r *Report) Log(name string, from io.Reader) {
	var (
		kept    Recent
		foreign int
	)
	reader := bufio.NewReaderSize(from, maxLine)
	for begins := true; ; {
		part, more, err := reader.ReadLine()
		if err != nil {
			if !errors.Is(err, io.EOF) {
				r.Lacks(name, err)
			}
			break
		}
		if begins && ownLine.Match(part) {
			_, _ = kept.Write(arguments.ReplaceAll(part, []byte("(...)")))
		} else if begins {
			foreign++
		}
		begins = !more
	}
	if foreign > 0 {
		r.Lacks(name, fmt.Errorf("lines omitted because they do not look like Forebay's log output: %d (if you use journalctl, pass -o cat)", foreign))
	}
	r.Text(name, kept.String())
}
