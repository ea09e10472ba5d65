package datafile

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"forebay/sinks/internal/bykey"
)

// columnRef identifies a column and what fills it: the field id, followed by a digest of the
// mapping's expression if there is one. It survives a rename, and contains nothing of a record.
type columnRef string

func (c *column) ref() columnRef {
	id := strconv.Itoa(c.field.ID)
	if c.from.expression == "" {
		return columnRef(id)
	}
	sum := sha256.Sum256([]byte(c.from.expression))
	return columnRef(fmt.Sprintf("%s=%x", id, sum[:4]))
}

func (b *binding) keyRefs() (refs []columnRef) {
	for _, i := range b.key {
		refs = append(refs, b.columns[i].ref())
	}
	slices.Sort(refs)
	return refs
}

// warnsOfResets is false if the sink resets no column, or if the settings say that it should.
func (b *binding) warnsOfResets() bool { return b.Upserts() && b.fields && b.Absent == "" }

// upsertFindings are the problems that only records reveal. Its JSON is saved in the table.
type upsertFindings struct {
	// Resets has the columns that upserts have reset.
	Resets []columnRef `json:"resets,omitempty"`
	// OtherKey is the table's key, if an event had another one.
	OtherKey []columnRef `json:"otherKey,omitempty"`
}

// upsertNotices keeps each finding until the table or the settings fix its cause. It is safe for
// concurrent use.
type upsertNotices struct {
	mu       sync.Mutex
	findings upsertFindings
	// resetNames has the current names of the columns in findings.Resets.
	resetNames []string
}

// note adds what a batch has revealed.
func (n *upsertNotices) note(b *binding, resets []columnRef, otherKey bool) {
	n.mu.Lock()
	n.findings.Resets = append(n.findings.Resets, resets...)
	if otherKey {
		n.findings.OtherKey = b.keyRefs()
	}
	n.mu.Unlock()
	n.review(b)
}

// review ends the findings that no longer apply to a table.
func (n *upsertNotices) review(b *binding) {
	n.mu.Lock()
	defer n.mu.Unlock()
	found := &n.findings
	resets := found.Resets
	found.Resets, n.resetNames = nil, nil
	for _, c := range b.columns {
		if b.warnsOfResets() && !c.key && slices.Contains(resets, c.ref()) {
			found.Resets = append(found.Resets, c.ref())
			n.resetNames = append(n.resetNames, c.field.Name)
		}
	}
	slices.Sort(n.resetNames)
	keepsKey := found.OtherKey != nil && slices.Equal(found.OtherKey, b.keyRefs())
	if !keepsKey || b.newEventKey() == nil {
		found.OtherKey = nil
	}
}

func (n *upsertNotices) list() (notices []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.resetNames) > 0 {
		notices = append(notices, "the table "+bykey.ResetsNotice(n.resetNames))
	}
	if n.findings.OtherKey != nil {
		notices = append(notices, "the table "+bykey.OtherKeyNotice)
	}
	return notices
}

// Findings returns the text from which [Writer.RestoreFindings] can repeat the warnings about
// reset columns and keys. It is "" if there are none.
func (w *Writer) Findings() string {
	n := &w.ofUpserts
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.findings.Resets == nil && n.findings.OtherKey == nil {
		return ""
	}
	text, _ := json.Marshal(n.findings) // cannot fail for this type
	return string(text)
}

// RestoreFindings replaces those warnings with the saved ones that still apply to the table, which
// may be nil. An unreadable text counts as empty, because a warning must not block deliveries.
func (w *Writer) RestoreFindings(saved string, table *Table) {
	var findings upsertFindings
	if table == nil || json.Unmarshal([]byte(saved), &findings) != nil {
		findings = upsertFindings{}
	}
	n := &w.ofUpserts
	n.mu.Lock()
	n.findings, n.resetNames = findings, nil
	n.mu.Unlock()
	w.RefreshNotices(table)
}

// RefreshNotices ends the notices that a change of the table has fixed. table may be nil.
func (w *Writer) RefreshNotices(table *Table) {
	if table != nil {
		_, _ = w.bind(table) // the next delivery reports a table that does not fit
	}
}
