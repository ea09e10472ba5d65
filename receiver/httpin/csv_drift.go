package httpin

import (
	"bytes"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// lastHeaders has a hash of each topic's latest header row. Its zero value is ready.
type lastHeaders struct {
	mu     sync.Mutex
	hashes map[string]uint64
}

// replace stores a topic's hash, and reports whether the topic had another.
func (l *lastHeaders) replace(topic string, hash uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hashes == nil {
		l.hashes = map[string]uint64{}
	}
	last, known := l.hashes[topic]
	l.hashes[topic] = hash
	return known && last != hash
}

// noticeHeader warns if rows were stored as text under another header than the topic's last. A
// mapping reads such rows by position.
func (h *Handler) noticeHeader(q *envelope, text []byte, topic string, stored Answer) {
	if q.how.objects != nil {
		return
	}
	how, refused := q.declared()
	if refused != nil || !how.header || !h.lastHeaders.replace(topic, hashHeader(how, text)) {
		return
	}
	h.Metrics.headerChanges.WithLabelValues(h.Receiver).Inc()
	if h.Logger != nil && h.notices.on("header of "+topic).messages.Allow() {
		h.Logger.Warn("the header row of posted CSV has changed, so a mapping that reads by position may put values into the wrong columns: "+
			"set csv.rows = 'objects' in the receiver's http table, and read by name",
			"receiver", h.Receiver, "topic", topic, "partition", stored.Partition, "offset", stored.First)
	}
}

// hashHeader covers the names and separators, but not quotes, spaces around names or the line end.
func hashHeader(how reading, text []byte) uint64 {
	s := csvScanner{how: how, body: bytes.TrimPrefix(text, []byte(markUTF8))}
	cells, refused := s.header()
	if refused != nil { // rows as text may have stray quotes
		line := s.body[s.rowStart:]
		if end := bytes.IndexAny(line, "\r\n"); end >= 0 {
			line = line[:end]
		}
		return xxhash.Sum64(line)
	}
	hash := xxhash.New()
	for _, c := range cells {
		_, _ = hash.Write(c.trimmed().text)
		_, _ = hash.Write([]byte{0, c.separator})
	}
	return hash.Sum64()
}
