package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/internal/base/advice"
)

// repeatWindow is how long a logged error counts as said.
const repeatWindow = time.Minute

// repeatHandler keeps one fault from filling the log. All lanes share Kafka and the destinations,
// and many sinks may share a server.
//
//   - A line about a sink or the intake drops to the debug level if another lane has just logged it.
//   - An error that has just been logged loses its advice.
type repeatHandler struct {
	slog.Handler
	said *saidLately
	// attrs are those of WithAttrs.
	attrs []slog.Attr
}

func newRepeatHandler(next slog.Handler) repeatHandler {
	return repeatHandler{Handler: next, said: &saidLately{by: map[string]saying{}}}
}

// Handle implements slog.Handler.
func (h repeatHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelWarn {
		return h.Handler.Handle(ctx, r)
	}
	own := slices.Collect(r.Attrs)
	level := r.Level
	if line, lane := sharedLine(r.Message, slices.Concat(h.attrs, own)); line != "" && h.said.byAnother(line, lane, r.Time) {
		level = slog.LevelDebug
	}
	if !h.Enabled(ctx, level) {
		return nil
	}
	shortened := slog.NewRecord(r.Time, level, r.Message, r.PC)
	speaker := fmt.Sprint(h.attrs, own)
	for _, a := range own {
		if err, ok := a.Value.Any().(error); ok {
			// The summary lacks the table and the batch, by which the errors of one server differ.
			if cause := advice.Summary(err); cause != err.Error() && h.said.byAnother(r.Message+cause, speaker, r.Time) {
				a = slog.String(a.Key, cause)
			}
		}
		shortened.AddAttrs(a)
	}
	return h.Handler.Handle(ctx, shortened)
}

// sharedLine returns a line without its lane, if it reports the failure of a sink or of the intake.
// A line that names a batch is never the same in two lanes.
func sharedLine(message string, attrs []slog.Attr) (line, lane string) {
	has := func(key string) bool {
		return slices.ContainsFunc(attrs, func(a slog.Attr) bool { return a.Key == key })
	}
	sinkFails := has("sink") && has("error")
	if !sinkFails && !has("problem") {
		return "", ""
	}
	parts := []string{message}
	for _, a := range attrs {
		switch a.Key {
		case "lane":
			lane = a.Value.String()
		case "term":
		default:
			parts = append(parts, a.String())
		}
	}
	return strings.Join(parts, " "), lane
}

// WithAttrs implements slog.Handler.
func (h repeatHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return repeatHandler{h.Handler.WithAttrs(attrs), h.said, slices.Concat(h.attrs, attrs)}
}

// WithGroup implements slog.Handler.
func (h repeatHandler) WithGroup(name string) slog.Handler {
	return repeatHandler{h.Handler.WithGroup(name), h.said, h.attrs}
}

// mostSayings bounds the texts that are remembered. Further ones are logged in full.
const mostSayings = 1024

// saidLately remembers who first said a text. It is safe for concurrent use.
type saidLately struct {
	mu sync.Mutex
	by map[string]saying
}

type saying struct {
	speaker string
	at      time.Time
}

// byAnother tells whether another speaker has said the text within repeatWindow. If not, it
// remembers this one.
func (s *saidLately) byAnother(text, speaker string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.by, func(_ string, said saying) bool { return now.Sub(said.at) > repeatWindow })
	if first, known := s.by[text]; known {
		return first.speaker != speaker
	}
	if len(s.by) < mostSayings {
		s.by[text] = saying{speaker, now}
	}
	return false
}
