package api

import (
	"cmp"
	"slices"
	"strings"
)

// OfSink tells whether the subject is a sink.
func (f Finding) OfSink() bool { return strings.HasPrefix(f.Kind, "sink") }

// OfTopic tells whether the subject is a topic.
func (f Finding) OfTopic() bool { return strings.HasPrefix(f.Kind, "partition") }

// SameError reports whether two sinks, or two receivers, are in the same state because of the same
// error.
func (f Finding) SameError(other Finding) bool {
	root := f.errorRoot()
	return f.Kind == other.Kind && root != "" && root == other.errorRoot()
}

// WithAllPartitionProblems returns the problems of a status whose partitions were narrowed down to
// some topics. The node's list may lack those, because it names only the first few of each kind.
func WithAllPartitionProblems(s Status) []Finding {
	problems := slices.DeleteFunc(slices.Clone(s.Problems), Finding.OfTopic)
	for _, f := range Diagnose(s, nil) {
		if f.OfTopic() {
			f.Cause = 0 // its number is of another list
			problems = append(problems, f)
		}
	}
	slices.SortStableFunc(problems, func(a, b Finding) int { return cmp.Compare(rankOf(a.Kind), rankOf(b.Kind)) })
	return problems
}
