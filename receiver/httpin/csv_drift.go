package httpin

import (
	"bytes"
	"strings"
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

// maxShownHeader bounds CSVBody.Header, in bytes.
const maxShownHeader = 120

// CSVBody describes a stored body of CSV or TSV that has a header row.
type CSVBody struct {
	Topic string
	// Partition and Offset name its first record.
	Partition int32
	Offset    int64
	// Header is the beginning of the header row.
	Header string
	// Layout is a hash of the names, their order and their separators. Names is a hash of the names
	// alone, in any order. Logs store both, so the hashes must never change.
	Layout, Names uint64
	// AmbiguousColumn names a column with a number such as 1.500, whose point may separate either
	// decimals or thousands. It is "" if there is none, or if the rows are stored as text.
	AmbiguousColumn string
}

// noticeCSV reports what a stored body may have got wrong without being refused.
func (h *Handler) noticeCSV(q *envelope, text []byte, topic string, stored Answer) {
	how := q.how
	if how.objects == nil {
		var refused *refusal
		how, refused = q.declared()
		if refused != nil || !how.header {
			return
		}
	}
	body := describeHeader(how, text)
	body.Topic, body.Partition, body.Offset, body.AmbiguousColumn = topic, stored.Partition, stored.First, q.ambiguousColumn
	if h.SawCSV != nil {
		h.SawCSV(body)
	}
	if how.objects == nil && h.lastHeaders.replace(topic, body.Layout) {
		h.noticeHeaderChange(topic, stored)
	}
	if body.AmbiguousColumn != "" && h.Logger != nil && h.notices.on("numbers of "+topic).messages.Allow() {
		h.Logger.Warn("CSV received over HTTP contains ambiguous numbers such as 1.500, which sinks interpret as 1.5; set csv.decimalSeparator in the receiver's http table",
			"receiver", h.Receiver, "topic", topic, "partition", stored.Partition, "offset", stored.First)
	}
}

// noticeHeaderChange warns that rows were stored as text under another header than the topic's
// last. A mapping reads such rows by position.
func (h *Handler) noticeHeaderChange(topic string, stored Answer) {
	h.Metrics.headerChanges.WithLabelValues(h.Receiver).Inc()
	if h.Logger != nil && h.notices.on("header of "+topic).messages.Allow() {
		h.Logger.Warn("the header row of CSV received over HTTP has changed, "+
			"so a mapping that selects values by position may write them to the wrong columns; "+
			"set csv.rows = 'objects' in the receiver's http table, and select values by name",
			"receiver", h.Receiver, "topic", topic, "partition", stored.Partition, "offset", stored.First)
	}
}

// describeHeader fills the fields that describe the header row. Its hashes ignore quotes, spaces
// around names and the line end.
func describeHeader(how reading, text []byte) CSVBody {
	s := csvScanner{how: how, body: bytes.TrimPrefix(text, []byte(markUTF8))}
	cells, refused := s.header()
	line := s.body[s.rowStart:]
	if end := bytes.IndexAny(line, "\r\n"); end >= 0 {
		line = line[:end]
	}
	body := CSVBody{Header: strings.ToValidUTF8(string(line[:min(len(line), maxShownHeader)]), "")}
	if len(line) > maxShownHeader {
		body.Header += "…"
	}
	if refused != nil { // rows as text may have stray quotes
		body.Layout = xxhash.Sum64(line)
		body.Names = body.Layout
		return body
	}
	layout := xxhash.New()
	for _, c := range cells {
		name := c.trimmed().text
		_, _ = layout.Write(name)
		_, _ = layout.Write([]byte{0, c.separator})
		if len(name) > 0 {
			body.Names += xxhash.Sum64(name)
		}
	}
	body.Layout = layout.Sum64()
	return body
}
