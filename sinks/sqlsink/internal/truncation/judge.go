// Package truncation decides whether a SQL sink can apply one of Debezium's truncate events, and
// applies it. Emptying a table is correct only if every stored row came from the same source table
// through the same partition, before the event. Where that is in doubt, the event is refused.
//
// A delivery, a dry run and an audit all use this package, so that they agree. Its values are not
// safe for concurrent use.
package truncation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/tablename"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Event is a truncate event.
type Event struct {
	// Table is the table to empty. It is the table setting itself if the pattern yields no name.
	Table string
	// Refusal is nil as long as no check has found a reason to refuse the event.
	Refusal *Refusal
	// Source is the event's source block.
	Source []byte

	layout *sqlmodel.Layout
	topic  string
	source source
}

// source has the members of a source block that are the same in all events of a table.
type source struct {
	Connector string `json:"connector,omitempty"`
	Name      string `json:"name,omitempty"`
	DB        string `json:"db,omitempty"`
	Schema    string `json:"schema,omitempty"`
	Table     string `json:"table,omitempty"`
}

// Judge examines the truncate events of one sink.
type Judge struct {
	layout *sqlmodel.Layout
	// names is a copy of the table pattern, made at the first event.
	names *tablename.Pattern
}

// NewJudge returns a judge for a sink.
func NewJudge(l *sqlmodel.Layout) *Judge { return &Judge{layout: l} }

// Examine takes the reason why the mapping has refused a record, and returns nil unless the record
// is a truncate event for an upsert. It runs the checks that need no I/O.
func (j *Judge) Examine(ctx context.Context, rec *record.Record, refused error) *Event {
	truncate, ok := errors.AsType[*envelope.TruncateError](refused)
	target := &j.layout.Target
	if !ok || target.Mode != sqlmodel.Upsert {
		return nil
	}
	e := &Event{Table: target.Table, Source: truncate.Source, layout: j.layout, topic: strings.Clone(rec.Topic)}
	_ = json.Unmarshal(truncate.Source, &e.source) // an event without a source table is refused below
	name, isNamed := j.tableFor(e.topic, e.source)
	if isNamed {
		e.Table = name
	}
	switch {
	case target.Truncates != sqlmodel.TruncatesApply:
		e.Refuse(`the sink does not have truncates = "apply"`)
	case truncate.WhenFailed:
		e.Refuse(`mapping.when fails for an event without a row; begin it with op == "t" ||`)
	case !isNamed:
		e.Refuse("the table setting does not derive one valid name from the topic and the source table alone")
	case provenance.IsLetter(ctx) || slices.ContainsFunc(rec.Headers, marksDeadLetter):
		e.Refuse("the event was redriven or is a dead letter, so the table may have newer rows")
	case target.MergeTables:
		e.Refuse("with mergeTables = true, the table may have rows from other source tables")
	case !j.separatesSourceTables(e) && !isNamedAfter(e.topic, e.source.Table):
		e.Refuse("the topic is not named after the source table, so it may carry other tables; use {source.table} in the table setting")
	}
	return e
}

func marksDeadLetter(h record.Header) bool { return string(h.Key) == record.HeaderErrorSink }

// readsRecord matches an expression whose value can differ between the events of one source table.
var readsRecord = regexp.MustCompile(`(^|[^.\w"'])(row|key|value|headers|op|recordType|partition|offset|timestamp)\b`)

// tableFor returns the table that receives the rows of a source table from a topic. A pattern
// refuses a truncate as any mapping does, so it is evaluated for an insert of an empty row instead.
func (j *Judge) tableFor(topic string, from source) (name string, ok bool) {
	l := j.layout
	if l.Pattern == nil {
		return l.Target.Table, true
	}
	if _, expressions, _ := tablename.Split(l.Target.Table); slices.ContainsFunc(expressions, readsRecord.MatchString) {
		return "", false
	}
	if j.names == nil {
		j.names = l.Pattern.Clone()
	}
	block, _ := json.Marshal(from) // cannot fail for this type
	named, err := j.names.Of(&record.Record{Topic: topic, Value: fmt.Appendf(nil, `{"op":"c","after":{},"source":%s}`, block)})
	name = string(named)
	return name, err == nil && l.CheckTableName(name) == nil
}

// sharesTable ignores case, because some databases do.
func (j *Judge) sharesTable(e *Event, topic string, from source) bool {
	name, ok := j.tableFor(topic, from)
	return ok && strings.EqualFold(name, e.Table)
}

// separatesSourceTables reports whether another source table in the event's topic would have its own table.
func (j *Judge) separatesSourceTables(e *Event) bool {
	other := e.source
	other.Table = "other_" + other.Table + "_other"
	return !j.sharesTable(e, e.topic, other)
}

// illegalInTopic matches the characters that Debezium replaces with an underscore in a topic's name.
var illegalInTopic = regexp.MustCompile(`[^\w.-]`)

// isNamedAfter reports whether a topic ends with the name of a source table, as it does unless a
// transformation has routed the events.
func isNamedAfter(topic, table string) bool {
	_, topic = record.SplitTopic(topic)
	table = illegalInTopic.ReplaceAllString(table, "_")
	return table != "" && strings.HasSuffix(strings.ToLower("."+topic), strings.ToLower("."+table))
}

// presumedSource derives the source table of another topic from Debezium's naming scheme,
// PREFIX.SCHEMA.TABLE or PREFIX.DATABASE.TABLE. Whatever the name does not reveal is assumed to be
// the same as in the event, because that can only make two topics appear to share a table.
func (e *Event) presumedSource(topic string) source {
	_, topic = record.SplitTopic(topic)
	parts := strings.Split(topic, ".")
	presumed := e.source
	if !isNamedAfter(topic, presumed.Table) {
		presumed.Table = parts[len(parts)-1]
	}
	if len(parts) < 3 {
		return presumed
	}
	presumed.Name = strings.Join(parts[:len(parts)-2], ".")
	if container := parts[len(parts)-2]; presumed.Schema != "" {
		presumed.Schema = container
	} else {
		presumed.DB = container
	}
	return presumed
}

// CheckTopics refuses the event unless its topic has one partition, and is the only topic of its
// table. An error means that the answer is unknown for the moment.
func (j *Judge) CheckTopics(ctx context.Context, e *Event) error {
	find := provenance.TopicFinder(ctx)
	if find == nil {
		e.Refuse("the number of the topic's partitions is unknown")
		return nil
	}
	own, all, err := findTopics(ctx, find, e.topic)
	switch {
	case err != nil:
		return fmt.Errorf("counting the partitions of topic %q before truncating table %q: %w", e.topic, e.Table, err)
	case own.Partitions == 0:
		e.Refuse("its topic no longer exists, so the number of its partitions is unknown")
	case own.Partitions > 1 && own.Posted:
		e.Refuse(fmt.Sprintf("records received over HTTP are spread over %d lanes, which may already have delivered newer rows", own.Partitions))
	case own.Partitions > 1:
		e.Refuse(fmt.Sprintf("its topic has %d partitions, which may already have delivered newer rows", own.Partitions))
	}
	for _, other := range all {
		if other.Name != e.topic && j.sharesTable(e, other.Name, e.presumedSource(other.Name)) {
			e.Refuse(fmt.Sprintf("the table may also have rows from topic %q", other.Name))
		}
	}
	return nil
}

// findTopics returns one topic, which is zero if it does not exist, and all topics of the sink.
func findTopics(ctx context.Context, find provenance.FindTopics, name string) (own provenance.Topic, all []provenance.Topic, err error) {
	all, err = find(ctx, "")
	found := all
	isOwn := func(t provenance.Topic) bool { return t.Name == name }
	if err == nil && !slices.ContainsFunc(all, isOwn) { // the sink still receives the backlog of a former topic
		found, err = find(ctx, name)
	}
	if i := slices.IndexFunc(found, isOwn); i >= 0 {
		own = found[i]
	}
	return own, all, err
}
