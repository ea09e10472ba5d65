package mapping

import (
	"slices"
	"sync"

	"forebay/sinks"
)

// maxNotices bounds the notices of a mapping about topics and columns, and separately those about
// unstored fields.
const maxNotices = 8

var _ sinks.Notifier = (*Program)(nil)

// Notices implements [sinks.Notifier]. It lists what the records so far suggest that the mapping
// misreads or does not store, and includes the records of all clones.
func (p *Program) Notices() []string {
	texts := p.notices.list()
	for _, field := range p.UnpinnedFields() {
		texts = append(texts, unstoredNotice(field, p.config.Schema))
	}
	return texts
}

// UnpinnedFields lists up to eight fields whose values no row has received, because the version in
// Config.Schema lacks them. It includes the records of all clones.
func (p *Program) UnpinnedFields() []string {
	p.notices.mu.Lock()
	defer p.notices.mu.Unlock()
	return slices.Clone(p.notices.unstored)
}

// notices is shared by a Program and its clones. It never affects a row.
type notices struct {
	mu       sync.Mutex
	subjects []string
	texts    []string
	unstored []string
}

// add keeps the first notice about each subject. It calls text only if that is needed.
func (n *notices) add(subject string, text func() string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.subjects) < maxNotices && !slices.Contains(n.subjects, subject) {
		n.subjects, n.texts = append(n.subjects, subject), append(n.texts, text())
	}
}

func (n *notices) addUnstored(field string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.unstored) < maxNotices && !slices.Contains(n.unstored, field) {
		n.unstored = append(n.unstored, field)
	}
}

func (n *notices) list() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.texts)
}
