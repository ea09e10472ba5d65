package api

import (
	"cmp"
	"slices"
	"strings"

	"forebay/internal/notice"
)

// Finding is a notice as the status reports it. It is an entry of "problems" in /api/v1/status and
// /-/ready.
type Finding struct {
	Severity notice.Severity `json:"severity"`
	// Code identifies the type of problem for programs, and is stable across releases. The wording of
	// the messages may change. A node older than 0.7 omits it.
	Code notice.Code `json:"code,omitempty"`
	// Kind is the same as Code, except that all warnings of a sink about its destination or its
	// mapping have the kind "sinkDestination".
	Kind string `json:"kind"`
	// Subject is the affected sink, topic or node, if there is one.
	Subject string `json:"subject,omitempty"`
	// Part is the affected part of a sink's destination, if there is one.
	Part notice.Subject `json:"part,omitzero"`
	// Lanes lists the affected lanes. It is omitted for a finding about a node or the cluster.
	Lanes []uint32 `json:"lanes,omitempty"`
	Text  string   `json:"text"`
	// Help describes the next step, with commands in backquotes. It is "" if Text already includes
	// the next step.
	Help string `json:"help,omitempty"`
	// Cause is a number shared by all findings in one list that have the same cause. It is omitted
	// for a finding that is unrelated to the others.
	Cause int `json:"cause,omitempty"`
	// Brief is Text without the error message. It is present if an earlier finding with the same
	// cause already includes that error.
	Brief string `json:"brief,omitempty"`
}

// NewFinding reports a notice about a sink, topic, receiver or node. subject and lanes may be empty.
func NewFinding(subject string, lanes []uint32, n notice.Notice) Finding {
	return Finding{
		Severity: n.Code.Severity(), Code: n.Code, Kind: n.Code.Kind(), Subject: subject, Part: n.Subject, Lanes: lanes,
		Text: n.Message, Help: n.Next,
	}
}

// sortFindings puts the worst first. An error of a later release has no rank, but precedes all warnings.
func sortFindings(findings []Finding) {
	mildness := map[notice.Severity]int{notice.Warning: 1}
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(mildness[a.Severity], mildness[b.Severity]), cmp.Compare(notice.Rank(a.Code), notice.Rank(b.Code)))
	})
}

// SetProblems diagnoses the status, and divides the findings into Problems and Acknowledged. Pass a
// nil cluster if there is none or it is unknown.
func (s *Status) SetProblems(cluster *Cluster) {
	acknowledged := map[string][]notice.Code{}
	for _, l := range s.Lanes {
		for _, sink := range l.Sinks {
			acknowledged[sink.Name] = append(acknowledged[sink.Name], sink.Acknowledge...)
		}
	}
	s.Problems, s.Acknowledged = []Finding{}, nil
	for _, f := range Diagnose(*s, cluster) {
		if f.OfSink() && slices.Contains(acknowledged[f.Subject], f.Code) {
			s.Acknowledged = append(s.Acknowledged, f)
		} else {
			s.Problems = append(s.Problems, f)
		}
	}
}

// OfSink tells whether the subject is a sink.
func (f Finding) OfSink() bool { return strings.HasPrefix(f.Kind, "sink") }

// OfTopic tells whether the subject is a topic.
func (f Finding) OfTopic() bool { return strings.HasPrefix(f.Kind, "partition") }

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
	sortFindings(problems)
	return problems
}
