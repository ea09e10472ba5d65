// Package leftover finds the fields whose values a sink stores nowhere. A [Rule] is safe for concurrent
// use, but [Fields] is not.
package leftover

import (
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
)

// maxFields bounds the names that one batch collects, because records choose them.
const maxFields = 2048

// Rule decides which fields without a column are lost.
type Rule struct {
	// read has the fields that the mapping's expressions name.
	read map[string]bool
	// hasMetadata is true for change events, to which Debezium may add fields such as __lsn.
	hasMetadata bool
}

// RuleOf returns nil if the mapping passes on no fields, or keeps them in its rest column.
func RuleOf(m sinks.Mapper) *Rule {
	described := mapped.Describe(m)
	if !described.Fields || described.Rest >= 0 {
		return nil
	}
	r := &Rule{read: map[string]bool{}, hasMetadata: described.Changes}
	for _, c := range described.Columns {
		for _, name := range c.Reads {
			r.read[name] = true
		}
	}
	return r
}

// Collect takes the fields of an accepted row that no column has received. r may be nil.
func (r *Rule) Collect(into *Fields, unmatched []typed.Field) {
	if r == nil {
		return
	}
	for i := range unmatched {
		if f := &unmatched[i]; !(*into)[string(f.Name)] && r.loses(f) {
			into.add(string(f.Name))
		}
	}
}

func (r *Rule) loses(f *typed.Field) bool {
	hasValue := !f.IsNil() && f.Class != typed.Unchanged
	isMetadata := r.hasMetadata && IsMetadata(string(f.Name))
	return hasValue && !isMetadata && !r.read[string(f.Name)]
}

// IsMetadata recognizes the fields that Debezium's add.fields puts into a flattened row. The two
// underscores alone are not enough, because sources have such fields too, such as Mongoose's __v.
func IsMetadata(field string) bool {
	name, hasPrefix := strings.CutPrefix(field, "__")
	switch name {
	case "op", "deleted", "ts_ms", "ts_us", "ts_ns", "version", "connector", "name", "snapshot", "sequence", "db", "schema", "table", // any source
		"lsn", "txId", "xmin", // PostgreSQL
		"server_id", "gtid", "file", "pos", "row", "thread", "query", // MySQL
		"change_lsn", "commit_lsn", "event_serial_no", "scn", "commit_scn", "collection", "rs", "ord": // SQL Server, Oracle and MongoDB
		return hasPrefix
	}
	return strings.HasPrefix(field, "__source_") || strings.HasPrefix(field, "__transaction_")
}

// Fields is a bounded set of names. The zero value is empty.
type Fields map[string]bool

// Merge adds the names of another set.
func (s *Fields) Merge(other Fields) {
	for name := range other {
		s.add(name)
	}
}

func (s *Fields) add(name string) {
	if *s == nil {
		*s = Fields{}
	}
	if len(*s) < maxFields {
		(*s)[name] = true
	}
}
