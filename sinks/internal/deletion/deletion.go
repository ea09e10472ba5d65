// Package deletion builds the SQL statements that delete the rows whose records a rewind will
// redeliver. It performs no I/O.
package deletion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
)

// maxSpans bounds the spans of one statement. SQLite refuses an expression of 1,000 terms, and other
// engines parse a chain of ORs by recursion.
const maxSpans = 200

// Origin has the identifiers of the columns that tell where a row's record came from. A missing one
// is "".
type Origin struct {
	Receiver, Topic, Partition, Offset string
	// Prefixed is true if the topic's column has the log's name, such as "eu:orders". A mapping's
	// column has only "orders".
	Prefixed bool
	// TextOffsets is true if offsets would not compare as numbers.
	TextOffsets bool
}

// Column is a column of a table, or zero if the table lacks it.
type Column struct {
	Identifier string
	IsText     bool
}

// OriginOf finds the columns of a mapping's rows: those that the sink adds, or else those whose
// expression is just the variable. find looks a column up by the name that the mapping has for it.
func OriginOf(m mapped.Mapping, find func(name string) Column) Origin {
	added := func(variable string) Column {
		name := "_" + variable
		overridden := slices.ContainsFunc(m.Columns, func(c mapped.Column) bool { return c.Name == name && c.Expression != "" })
		switch {
		case m.Fields && !overridden:
			return find(name)
		case len(m.Columns) == 0:
			return find(variable)
		}
		return Column{}
	}
	listed := func(variable string) Column {
		if i := m.ColumnOf(variable); i >= 0 {
			return find(m.Columns[i].Name)
		}
		return Column{}
	}
	offset := cmp.Or(added("offset"), listed("offset"))
	return Origin{
		Receiver:  listed("receiver").Identifier,
		Topic:     cmp.Or(added("topic"), listed("topic")).Identifier,
		Partition: cmp.Or(added("partition"), listed("partition")).Identifier,
		Offset:    offset.Identifier,
		Prefixed:  added("topic") != Column{}, TextOffsets: offset.IsText,
	}
}

// Table is a table whose rows come again.
type Table struct {
	Identifier string
	Origin
	// Combines is true if a row may stand for many records.
	Combines bool
	// Instead is the advice for a table that no statement serves, in whole sentences.
	Instead string
}

// Untraceable says why the rows of some records cannot be selected, or returns "".
func (t Table) Untraceable(again sinks.Redelivery) string {
	switch {
	case t.Combines:
		return "each row combines several records"
	case t.Partition == "" || t.Offset == "":
		return "the table has no columns for partition and offset"
	case t.TextOffsets:
		return "the table stores offsets as text"
	}
	seen := map[string]string{}
	for _, topic := range again.Topics {
		key := strings.ToLower(t.topicCondition(topic)) // a collation may ignore case
		if other, twice := seen[key]; twice {
			return fmt.Sprintf("no column distinguishes topic %s from topic %s", other, topic)
		}
		seen[key] = topic
	}
	return again.Unsure
}

// Unselectable is Untraceable for a caller who accepts that the conditions select further rows.
func (t Table) Unselectable(again sinks.Redelivery) string {
	if again.Complete {
		again.Unsure = ""
	}
	return t.Untraceable(again)
}

// Removal returns the statements, and what to know before running them.
func (t Table) Removal(again sinks.Redelivery) (r sinks.Removal) {
	deletion := "DELETE FROM " + t.Identifier
	switch why := t.Untraceable(again); {
	case len(again.Spans) == 0:
	case why != "" && !again.Whole:
		r.Note = "No statement can delete only the rows that will be redelivered, because " + why + ". " + t.Instead
	case why != "":
		r.Statements = []string{deletion + ";"}
		r.Note = "The statement deletes every row in the table, because " + why +
			". All records from this log will be redelivered, but rows from other sources will not be restored."
	default:
		for _, condition := range t.Conditions(again.Spans) {
			r.Statements = append(r.Statements, deletion+" WHERE\n     "+condition+";")
		}
		if t.Topic == "" {
			r.Note = "The table has no column for the topic, so the statement is correct only if all rows came from topic " + again.Spans[0].Topic + "."
		}
	}
	return r
}

// Conditions together select the rows of the spans.
func (o Origin) Conditions(spans []sinks.Span) (all []string) {
	for some := range slices.Chunk(spans, maxSpans) {
		var terms []string
		for _, s := range some {
			terms = append(terms, fmt.Sprintf("(%s%s = %d AND %s BETWEEN %d AND %d)",
				o.topicCondition(s.Topic), o.Partition, s.Partition, o.Offset, s.First, s.Last))
		}
		all = append(all, strings.Join(terms, "\n  OR "))
	}
	return all
}

// topicCondition selects a topic as far as the columns allow. It is "", or ends with AND.
func (o Origin) topicCondition(topic string) string {
	equals := func(column, value string) string {
		if column == "" {
			return ""
		}
		return column + " = '" + strings.ReplaceAll(value, "'", "''") + "' AND "
	}
	if o.Prefixed {
		return equals(o.Topic, topic)
	}
	_, inKafka := record.SplitTopic(topic)
	return equals(o.Receiver, record.ReceiverOf(topic)) + equals(o.Topic, inKafka)
}
