// Package preflight defines the contract between `forebay validate --connect` and the components
// that it checks. A check must not change anything, and must be safe to run while a node is using
// the same servers.
package preflight

import (
	"context"
	"fmt"
	"strings"
)

// Status is the outcome of a check.
type Status string

// The outcomes.
const (
	OK Status = "ok"
	// Unchecked means that only a write would tell, or that an earlier check has failed.
	Unchecked Status = "unchecked"
	// Warning means that the gateway would run, though perhaps not as meant.
	Warning Status = "warning"
	// Failed means that the gateway would not start, or that a part of it would wait.
	Failed Status = "failed"
)

// Result is the outcome of one check.
type Result struct {
	Status Status
	// Subject is what was checked, such as `topic "orders"`.
	Subject string
	// Message says what was found. After a failure it ends with the cure.
	Message string
}

// Report takes each result as soon as it is known. It is safe for concurrent use.
type Report func(Result)

// About returns the means to report on one subject.
func (r Report) About(format string, args ...any) Subject {
	return Subject{r, fmt.Sprintf(format, args...)}
}

// Subject reports on one thing. Each call gives a line.
type Subject struct {
	report Report
	name   string
}

// Reportf reports a result with any status.
func (s Subject) Reportf(status Status, format string, args ...any) {
	s.report(Result{status, s.name, fmt.Sprintf(format, args...)})
}

// OKf reports a check that has passed.
func (s Subject) OKf(format string, args ...any) { s.Reportf(OK, format, args...) }

// Uncheckedf reports what was not checked, and why.
func (s Subject) Uncheckedf(format string, args ...any) { s.Reportf(Unchecked, format, args...) }

// Warnf reports a [Warning].
func (s Subject) Warnf(format string, args ...any) { s.Reportf(Warning, format, args...) }

// Failf reports a failure with its cure.
func (s Subject) Failf(format string, args ...any) { s.Reportf(Failed, format, args...) }

// Fail reports an error whose text has the cure.
func (s Subject) Fail(err error) { s.Failf("%v", err) }

// Request is what a sink's check needs to know beside the sink's settings.
type Request struct {
	// Sink is the sink's name, for the commands in cures.
	Sink string
	// Gateway is the gateway's name, which distinguishes its tables from those of other gateways.
	Gateway string
	// Topics returns Kafka's names of the topics that the sink gets. It may wait for Kafka.
	Topics func() []string
	// NoColumns is true if the mapping's columns are made up, since the schema registry failed.
	NoColumns bool

	preparation *Preparation
}

// Checker is an optional part of a sink. The sink is not open, and is closed afterwards.
type Checker interface {
	// Preflight tries the destination, and reports at least one result. It returns soon after ctx
	// ends, unless a disk hangs.
	Preflight(ctx context.Context, r Request, report Report)
	// Plan adds the tables, the sample path and the fields that the sink itself omits to a plan. It
	// changes nothing.
	Plan(ctx context.Context, sample Sample, into *SinkPlan) error
}

// List joins names as in a sentence: "a, b and c". It counts those beyond the fifth.
func List(names []string) string {
	const most = 5
	switch last := len(names) - 1; {
	case last < 1:
		return strings.Join(names, "")
	case last > most:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	default:
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
}

// Count writes a number with its noun, such as "1 topic" or "2 topics".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
