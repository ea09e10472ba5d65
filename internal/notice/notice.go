// Package notice defines how Forebay describes a problem to its operator. Sinks, mappings, receivers,
// the audit and the node all report a [Notice], whose [Code] is listed in codes.go.
//
// A [Set] holds the notices of one sink or mapping in one lane, and the gateway saves that set in the
// log. DESIGN.md explains when a notice begins and ends, and how to add one.
package notice

import (
	"fmt"
	"strings"
	"time"

	"forebay/internal/record"
)

// Notice describes one problem. Programs use its code and its subject, and never parse its texts.
type Notice struct {
	// Code identifies the type of problem, and determines its severity. It is stable across releases.
	Code Code `json:"code"`
	// Subject is the affected part of a sink's destination. It is omitted if there is none.
	Subject Subject `json:"subject,omitzero"`
	// Message says what is wrong.
	Message string `json:"message"`
	// Next is the next step, with commands in backquotes. It is omitted if Message includes that step.
	Next string `json:"next,omitempty"`
}

// Subject distinguishes the notices of one sink that have the same code.
type Subject struct {
	// Table is a table, view, index or topic.
	Table string `json:"table,omitempty"`
	// Column is a column of that table. It is omitted if the message lists several columns.
	Column string `json:"column,omitempty"`
	// Field is a field of the records. It is treated as text quoted from a record, and is omitted if
	// the message lists several fields.
	Field string `json:"field,omitempty"`
}

// Names stands in a message for the subject's field, or else for its column. [Set.List] merges the
// notices that differ only in that name, and replaces Names with the quoted names of all of them.
const Names = "\x1f"

// Text returns the message followed by the next step.
func (n Notice) Text() string {
	if n.Next == "" {
		return n.Message
	}
	return strings.TrimSuffix(n.Message, ".") + ". " + n.Next
}

// Texts returns the text of each notice. It serves the released interfaces, which have no codes.
func Texts(notices []Notice) (texts []string) {
	for _, n := range notices {
		texts = append(texts, n.Text())
	}
	return texts
}

// FromTexts turns the results of a released interface into notices.
func FromTexts(texts []string) (notices []Notice) {
	for _, text := range texts {
		notices = append(notices, Notice{Code: SinkDestination, Message: text})
	}
	return notices
}

// Lasting is a notice that only records or requests reveal, so that a new leader could not find it
// again by looking at the destination. It may name fields, but must not contain their values.
type Lasting struct {
	Notice
	// Basis describes the facts that the notice depends on, in a form that only its sink understands.
	// The sink ends the notice when those facts change. Without a basis, the gateway ends the notice
	// when the mapping changes, as it always does for an unstored field.
	Basis string `json:"basis,omitempty"`
	// Until is the time at which the notice expires, or zero if it does not.
	Until time.Time `json:"until,omitzero"`
	// Restored is true if the notice was restored or imported, and has not been raised again since.
	Restored bool `json:"-"`
}

// Reporter is the part of a sink or a mapper that reports notices.
type Reporter interface {
	// NoticeSet always returns the same set. The gateway restores it before the sink is opened, and
	// saves it in settle and after each call to the sink. An exactly-once sink must raise the notices
	// of a batch before it calls settle, because it may not read the batch again after a crash.
	NoticeSet() *Set
}

// Bounds on the texts of a notice, in bytes. Records can choose tables and fields.
const (
	maxName = 1024
	maxText = 4096
)

// bounded returns valid UTF-8, so that a subject is still the same after it has been saved.
func (s Subject) bounded() Subject {
	return Subject{record.Shorten(s.Table, maxName), record.Shorten(s.Column, maxName), record.Shorten(s.Field, maxName)}
}

// owned returns a bounded copy that shares no memory with a record.
func (n Notice) owned() Notice {
	s := n.Subject.bounded()
	return Notice{
		Code: n.Code, Subject: Subject{strings.Clone(s.Table), strings.Clone(s.Column), strings.Clone(s.Field)},
		Message: record.Shorten(n.Message, maxText), Next: record.Shorten(n.Next, maxText),
	}
}

// quoted returns the name that replaces [Names].
func (s Subject) quoted() string {
	if s.Field != "" {
		return record.Private(fmt.Sprintf("%.64q", s.Field))
	}
	return fmt.Sprintf("%q", s.Column)
}
