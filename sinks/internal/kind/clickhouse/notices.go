package clickhouse

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// maxNotices bounds the notices of one cause.
	maxNotices = 64
	// incidentLife is how long an incident is reported after it last happened, and incidentRenewal
	// how often a continuing one is saved again.
	incidentLife    = 24 * time.Hour
	incidentRenewal = time.Hour
)

// cause classifies a finding. These names are stored.
type cause string

const (
	// causeNarrow has a column as its subject, and the column's type as its detail.
	causeNarrow cause = "narrow"
	// causeUnstored has a field as its subject. causeLongNames has none.
	causeUnstored  cause = "unstored"
	causeLongNames cause = "long names"
	// causeZone has a column as its subject, and the column's type as its detail.
	causeZone cause = "zone"
	// causeKey has a topic as its subject, and the key of its events as its detail.
	causeKey cause = "key"
	// causeVersion and causeRepeats are incidents: the sink cannot see their repair, so they expire.
	// The subject is the text. The detail of causeVersion is the version column.
	causeVersion cause = "version"
	causeRepeats cause = "repeats"
)

// finding is a warning that records or requests have revealed, so that the server's definitions
// alone would not give it again after a restart.
type finding struct {
	findingKey
	Detail string `json:"detail"`
	// Text is "" once a record has shown that the cause is gone.
	Text string `json:"text"`
	// Seen is in seconds since 1970.
	Seen uint32 `json:"seen"`

	unsaved bool
}

type findingKey struct {
	Cause   cause  `json:"cause"`
	Subject string `json:"subject"`
}

func newFinding(c cause, subject, detail, text string) finding {
	return finding{findingKey: findingKey{c, subject}, Detail: detail, Text: text}
}

func (f *finding) age() time.Duration { return time.Since(time.Unix(int64(f.Seen), 0)) }
func (f *finding) isIncident() bool   { return f.Cause == causeVersion || f.Cause == causeRepeats }
func (f *finding) isExpired() bool    { return f.isIncident() && f.age() > incidentLife }

// isOver tells whether a finding has expired, or has lost its cause.
func (f *finding) isOver(applies func(finding) bool) bool {
	return f.isExpired() || (f.Text != "" && !applies(*f))
}

// isRepeatedBy tells whether another occurrence adds nothing that needs saving.
func (f *finding) isRepeatedBy(other finding) bool {
	needsRenewal := f.isIncident() && f.age() > incidentRenewal
	return f.Detail == other.Detail && f.Text == other.Text && !needsRenewal
}

// notices holds the sink's warnings. It is safe for concurrent use.
type notices struct {
	mu sync.Mutex
	// standing follow from the definitions on the server.
	standing []string
	findings map[findingKey]finding
	// caveat is appended to each finding while findings cannot be saved.
	caveat string
}

func (n *notices) setStanding(texts []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.standing = texts
}

func (n *notices) setCaveat(text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.caveat = text
}

// raise adds findings. One without a text ends the finding of its key.
func (n *notices) raise(found ...finding) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range found {
		known := n.findings[f.findingKey]
		endsNothing := f.Text == "" && known.Text == ""
		if !endsNothing && !known.isRepeatedBy(f) {
			f.Seen, f.unsaved = uint32(time.Now().Unix()), true
			n.put(f)
		}
	}
}

// put needs the lock.
func (n *notices) put(f finding) {
	if n.findings == nil {
		n.findings = map[findingKey]finding{}
	}
	others := 0
	for key := range n.findings {
		if key.Cause == f.Cause && key != f.findingKey {
			others++
		}
	}
	if others < maxNotices {
		n.findings[f.findingKey] = f
	}
}

// adopt takes over findings that the server has stored, except where this sink knows better.
func (n *notices) adopt(stored []finding) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range stored {
		switch {
		case n.findings[f.findingKey].unsaved:
		case f.Text == "":
			delete(n.findings, f.findingKey)
		default:
			n.put(f)
		}
	}
}

// unsaved returns the findings that the server lacks.
func (n *notices) unsaved() []finding {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(n.findings)), func(f finding) bool { return !f.unsaved })
}

// markSaved notes that the server has stored some findings.
func (n *notices) markSaved(saved []finding) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range saved {
		f.unsaved = false
		n.findings[f.findingKey] = f
		if f.Text == "" {
			delete(n.findings, f.findingKey)
		}
	}
}

// retain removes the findings that no longer apply.
func (n *notices) retain(applies func(finding) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.findings, func(_ findingKey, f finding) bool { return f.isOver(applies) })
}

func (n *notices) hasFindings() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.findings) > 0
}

func (n *notices) list() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var texts []string
	for _, f := range n.findings {
		if f.Text != "" && !f.isExpired() {
			texts = append(texts, f.Text+n.caveat)
		}
	}
	slices.Sort(texts)
	return slices.Concat(n.standing, slices.Compact(texts))
}

// quoteAll lists names in a message.
func quoteAll(names []string, separator string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, strconv.Quote(name))
	}
	return strings.Join(quoted, separator)
}
