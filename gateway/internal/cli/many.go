package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/base/terminal"
)

// manySinks runs one command on each sink of a selection, one sink after another. R is the result for
// one sink. A failure does not stop the remaining sinks, and the first one determines the exit code.
type manySinks[R any] struct {
	sinks  sinkSelection
	output output
	// dryRun is true if act changes nothing. showAll prints the full report even on a terminal.
	dryRun, showAll bool

	// act runs the command on one sink, and lines prints the results.
	act   sinkStep[R]
	lines func(*terminal.Table, []R, sinkView)

	// The remaining fields are optional.

	// needsOne makes the command fail if it skips every sink.
	needsOne bool
	// isUrgent selects the sinks that go first.
	isUrgent func(sink string) bool
	// check runs for every sink before act runs for any, and nothing is changed unless all sinks pass.
	// checkAdvice is the next step if one does not.
	check       func(ctx context.Context, sink string, progress func(string)) error
	checkAdvice string
	// confirm runs after the checks, and cancels the command by returning an error.
	confirm func() error
	// warnings returns those of a result. shortfall returns an error if a result is incomplete.
	warnings  func(R) []string
	shortfall func(R) error
	// commandFor returns the command that continues with the sinks that have failed.
	commandFor func(sinks []string) string
}

// sinkStep acts on one sink. It may describe its progress.
type sinkStep[R any] func(ctx context.Context, sink string, progress func(string)) (R, error)

// skipError is returned by a step for a sink to which the command does not apply. The sink is listed
// with this reason, but it neither fails the command nor keeps the other sinks from being changed.
type skipError string

func (e skipError) Error() string { return string(e) }

// sinkResults is the outcome of a command for several sinks, and its JSON output.
type sinkResults[R any] struct {
	Sinks   []R           `json:"sinks"`
	Failed  []sinkFailure `json:"failed"`
	Skipped []skippedSink `json:"skipped,omitempty"`

	// names has the sink of each item of Sinks.
	names        []string
	warnings     []sinkNote
	firstFailure error
}

type sinkFailure struct {
	Sink  string `json:"sink"`
	Error string `json:"error"`
}

type skippedSink struct {
	Sink   string `json:"sink"`
	Reason string `json:"reason"`
}

// visit calls step for each sink, records the errors, and returns the sinks that had none.
func (r *sinkResults[R]) visit(ctx context.Context, names []string, step func(i int, sink string) error) (passed []string) {
	for i, name := range names {
		err := context.Cause(ctx)
		if err != nil {
			err = fmt.Errorf("not attempted: %w", err)
		} else {
			err = step(i, name)
		}
		reason, isSkipped := errors.AsType[skipError](err)
		switch {
		case isSkipped:
			r.Skipped = append(r.Skipped, skippedSink{name, string(reason)})
		case err != nil:
			r.Failed = append(r.Failed, sinkFailure{name, err.Error()})
			r.firstFailure = cmp.Or(r.firstFailure, err)
		default:
			passed = append(passed, name)
		}
	}
	return passed
}

func (r *sinkResults[R]) failedNames() (names []string) {
	for _, failed := range r.Failed {
		names = append(names, failed.Sink)
	}
	return names
}

func (m manySinks[R]) run(p *program, c *cobra.Command) error {
	names, err := m.orderedNames()
	if err != nil {
		return err
	}
	ctx, selected := c.Context(), display.Count(len(names), "sink")
	results := &sinkResults[R]{Sinks: []R{}, Failed: []sinkFailure{}}
	report := sinksReport[R]{command: m, results: results, isRepeatable: m.dryRun}
	progress := terminal.NewProgress(p.rawErr)
	announce := func(doing string, i int) func(string) {
		step := fmt.Sprintf("%ssink %s (%d of %d)", doing, names[i], i+1, len(names))
		progress.Stepf("%s", step)
		return func(text string) { progress.Showf("%s: %s", step, strings.TrimSpace(text)) }
	}

	if m.check != nil && !m.dryRun {
		names = results.visit(ctx, names, func(i int, sink string) error { return m.check(ctx, sink, announce("checking ", i)) })
		progress.Clear()
	}
	if failed := results.failedNames(); len(failed) > 0 {
		report.isRepeatable = true
		report.failure = fmt.Sprintf("nothing was changed, because the checks failed for %d of %s: %s", len(failed), selected, strings.Join(failed, ", "))
		if m.checkAdvice != "" && len(names) > 0 && ctx.Err() == nil {
			report.failure += ". " + m.checkAdvice
		}
		return report.print(p, c)
	}
	if m.confirm != nil {
		if err := m.confirm(); err != nil {
			return err
		}
	}

	results.visit(ctx, names, func(i int, sink string) error { return m.actOn(ctx, sink, announce("", i), results) })
	progress.Clear()
	if failed := results.failedNames(); len(failed) > 0 {
		report.failure = fmt.Sprintf("the command failed for %d of %s", len(failed), selected)
		if m.commandFor != nil && !m.dryRun {
			report.failure += ". To continue with those sinks, run `" + m.commandFor(failed) + "`"
		} else {
			report.failure += ": " + strings.Join(failed, ", ")
		}
	} else if m.needsOne && len(results.Sinks) == 0 {
		report.failure = "nothing was changed, because the command applies to none of the selected sinks"
		results.firstFailure = errors.New(report.failure)
	}
	return report.print(p, c)
}

func (m manySinks[R]) orderedNames() ([]string, error) {
	names, err := m.sinks.names()
	if err != nil || m.isUrgent == nil {
		return names, err
	}
	others := slices.DeleteFunc(slices.Clone(names), m.isUrgent)
	urgent := slices.DeleteFunc(names, func(sink string) bool { return !m.isUrgent(sink) })
	return append(urgent, others...), nil
}

func (m manySinks[R]) actOn(ctx context.Context, sink string, progress func(string), results *sinkResults[R]) error {
	result, err := m.act(ctx, sink, progress)
	if err != nil {
		return err
	}
	results.Sinks, results.names = append(results.Sinks, result), append(results.names, sink)
	if m.warnings != nil {
		for _, text := range m.warnings(result) {
			results.warnings = append(results.warnings, sinkNote{sink, text})
		}
	}
	if m.shortfall != nil {
		return m.shortfall(result)
	}
	return nil
}

// runWithSummaries is like [manySinks.run], for a command that describes each result in a sentence. If one
// sink is named, it prints that sink's result or error by itself.
func (m manySinks[R]) runWithSummaries(p *program, c *cobra.Command, summary func(R) string) error {
	if !isOneSink(m.sinks.words) {
		m.lines = func(t *terminal.Table, results []R, view sinkView) {
			for _, result := range results[:view.rows] {
				t.Line("%s", summary(result))
			}
			view.moreLine(t)
		}
		return m.run(p, c)
	}
	result, err := m.act(c.Context(), m.sinks.words[0], func(string) {})
	if err != nil {
		return err
	}
	if m.warnings != nil {
		for _, text := range m.warnings(result) {
			fmt.Fprintln(p.err, "warning: "+text)
		}
	}
	return m.output.write(p.out, result, func(t *terminal.Table) { t.Line("%s", summary(result)) })
}
