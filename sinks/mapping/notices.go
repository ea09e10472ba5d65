package mapping

import (
	"slices"
	"sync"

	"forebay/sinks"
)

// maxNotices bounds the notices of a mapping. Each is about one topic or one column.
const maxNotices = 8

var _ sinks.Notifier = (*Program)(nil)

// Notices implements [sinks.Notifier]. It lists what the records so far suggest that the mapping
// misreads, and includes the records of all clones.
func (p *Program) Notices() []string { return p.notices.list() }

// notices is shared by a Program and its clones. It never affects a row.
type notices struct {
	mu       sync.Mutex
	subjects []string
	texts    []string
}

// add keeps the first notice about each subject. It calls text only if that is needed.
func (n *notices) add(subject string, text func() string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.subjects) < maxNotices && !slices.Contains(n.subjects, subject) {
		n.subjects, n.texts = append(n.subjects, subject), append(n.texts, text())
	}
}

func (n *notices) list() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.texts)
}
