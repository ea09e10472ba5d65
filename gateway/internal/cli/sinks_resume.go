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
	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
	"forebay/internal/notice"
)

func (p *program) sinkResumeCommand() *cobra.Command {
	var (
		r       remote
		accepts api.SinkResumption
		dryRun  bool
		codes   []string
	)
	c := &cobra.Command{
		Use:   "resume NAME... | --code CODE",
		Short: "Resume a paused sink, or retry a blocked or failed sink now",
		Long: "Resumes delivery to a paused sink. A blocked or failed sink retries immediately.\n" +
			"The sink also reloads its mapping from the configuration file, so you can use\nthis command after correcting a mapping. " +
			"An at-most-once sink, or a sink whose\ntopics or destination also changed, needs \"forebay config reload\" instead.\n\n" +
			"You can name several sinks, or use --code to select all sinks for which\n\"forebay status\" reports a problem with that code. " +
			"If one sink cannot be\nresumed, the command continues with the others, and fails at the end. " +
			"The\n--accept flags and sinks that are waiting in a rewind require names.\n\n" +
			"A sink stops if its destination is missing batches that were already delivered,\n" +
			"which happens when the destination is restored from a backup or replaced with an\nempty one. \"forebay sinks list\" shows the error. " +
			"With --accept-missing, the sink\nresumes anyway: it delivers the following batches, but not the missing ones.\n\n" +
			"A rewound sink stays paused while its destination may still contain the records\nthat are about to be redelivered. " +
			"With --accept-repeats, it resumes anyway and\nwrites those records a second time.\n\n" +
			"A detached sink consumes its records directly from Kafka, starting where it left\noff. " +
			"It stops if Kafka has already deleted some of them. With --accept-missing,\nit then continues without those records. " +
			"The flag also continues the backfill\nof an upsert whose keys have moved between partitions, and clears the warning\nabout deletes that a sink may have missed in a compacted topic.\n\n" +
			"With --dry-run, the command runs its checks and reports what it would do, but\nchanges nothing. " +
			"It fails if the sink could not be resumed. It does not attempt\na delivery, so it cannot predict whether the destination will accept the batch.",
		Example: `  # Resume the sink orders
  forebay sinks resume orders

  # Resume all sinks that have failed
  forebay sinks resume --code sinkFailed

  # Check first whether a rewound sink can be resumed
  forebay sinks resume orders --dry-run

  # Resume it even though its destination is missing delivered batches
  forebay sinks resume orders --accept-missing`,
		Args: func(c *cobra.Command, names []string) error { return checkResumeArgs(c, names, codes, accepts) },
		RunE: func(c *cobra.Command, names []string) error {
			order := resumeOrder{program: p, client: r.client(), output: r.output, accepts: accepts, names: names, codes: codes}
			if dryRun {
				return resumeSinks(c.Context(), order, order.preview, resumeSummary)
			}
			return resumeSinks(c.Context(), order, order.resume, resumedSink.summary)
		},
	}
	r.register(p, c)
	c.Flags().StringSliceVar(&codes, "code", nil, "resume the sinks that have a problem with this `CODE`, such as sinkPaused; can be repeated")
	completeCodes(c, resumableCodes())
	c.Flags().BoolVar(&dryRun, "dry-run", false, "run the checks and report what would happen, without resuming the sink")
	c.Flags().BoolVar(&accepts.AcceptRepeats, "accept-repeats", false, "resume after a rewind even if the destination may still contain the redelivered records")
	c.Flags().BoolVar(&accepts.AcceptRefusals, "accept-refusals", false, "allow a rewound or backfilling sink to drop records that it previously accepted")
	c.Flags().BoolVar(&accepts.AcceptMissing, "accept-missing", false, "resume even if the destination is missing delivered batches, which are not redelivered")
	return c
}

// resumableCodes lists the problems that resuming a sink can resolve.
func resumableCodes() []notice.Code {
	return []notice.Code{notice.SinkFailed, notice.SinkBlocked, notice.SinkFailing, notice.SinkPaused, notice.SinkDetached}
}

func checkResumeArgs(c *cobra.Command, names, codes []string, accepts api.SinkResumption) error {
	if (len(names) > 0) == (len(codes) > 0) {
		return wrongArguments(c, "either the names of sinks or --code")
	}
	if len(codes) > 0 && accepts != (api.SinkResumption{}) {
		return errors.New("the --accept flags cannot be used with --code: name the sinks for which you accept missing or repeated records")
	}
	for _, code := range codes {
		if !slices.Contains(resumableCodes(), notice.Code(code)) {
			return fmt.Errorf("cannot resume sinks by the code %q: expected one of %v", code, resumableCodes())
		}
	}
	return nil
}

// resumeOrder is one run of `sinks resume`.
type resumeOrder struct {
	program *program
	client  *apiclient.Client
	output  output
	accepts api.SinkResumption
	// Exactly one of names and codes is set.
	names, codes []string
}

// resumedSink is the result for one sink.
type resumedSink struct {
	AcceptedMissing bool   `json:"acceptedMissing,omitempty"`
	AcceptedRepeats bool   `json:"acceptedRepeats,omitempty"`
	Paused          bool   `json:"paused"`
	Sink            string `json:"sink"`
}

func (s resumedSink) summary() string {
	if s.AcceptedMissing {
		return "sink " + s.Sink + " resumed; any records missing from its destination are skipped"
	}
	return "sink " + s.Sink + " resumed"
}

func (o resumeOrder) resume(ctx context.Context, sink string) (resumedSink, error) {
	resumed, err := o.client.ResumeSink(ctx, sink, o.accepts)
	if err != nil {
		return resumedSink{}, err
	}
	o.warn(resumed.Warnings)
	return resumedSink{AcceptedMissing: o.accepts.AcceptMissing, AcceptedRepeats: o.accepts.AcceptRepeats, Sink: sink}, nil
}

func (o resumeOrder) warn(warnings []string) {
	for _, text := range warnings {
		fmt.Fprintln(o.program.err, "warning: "+text)
	}
}

// selected returns the sinks to resume, and the reason for each one that has to be left out. An
// acknowledged warning selects no sink, because its pause is intended.
func (o resumeOrder) selected(ctx context.Context) (names []string, leftOut map[string]error, _ error) {
	if len(o.codes) == 0 {
		return slices.Compact(slices.Sorted(slices.Values(o.names))), nil, nil
	}
	status, err := o.client.DiagnosedStatus(ctx)
	if err != nil {
		return nil, nil, err
	}
	if len(status.Lanes) == 0 { // an empty selection would look like success
		return nil, nil, &exitError{exitTryAgain, fmt.Errorf("cannot select sinks because the node has not opened its log: %s", strings.Join(status.Reasons, "; "))}
	}
	status.KeepProblems(func(f api.Finding) bool { return slices.Contains(o.codes, string(f.Code)) })
	names, leftOut = statusview.SinksOf(status.Problems), map[string]error{}
	for _, name := range names {
		if status.IsInRewind(name) {
			leftOut[name] = fmt.Errorf("not resumed, because its rewind is waiting for you: run `forebay status --sink %s` to see the next step", name)
		}
	}
	return names, leftOut, nil
}

// resumeResult is the result for one sink, with or without --dry-run.
type resumeResult interface {
	resumedSink | api.ResumePreview
}

// resumeReport is the JSON output for several names, or for --code.
type resumeReport[R resumeResult] struct {
	Sinks  []R           `json:"sinks"`
	Failed []sinkFailure `json:"failed"`
}

type sinkFailure struct {
	Sink  string `json:"sink"`
	Error string `json:"error"`
}

// resumeSinks applies step to each selected sink. A failure does not stop the remaining sinks, and
// the first one determines the exit code.
func resumeSinks[R resumeResult](ctx context.Context, o resumeOrder, step func(context.Context, string) (R, error), summary func(R) string) error {
	p := o.program
	if len(o.names) == 1 {
		result, err := step(ctx, o.names[0])
		if err != nil {
			return err
		}
		return o.output.write(p.out, result, func(t *terminal.Table) { t.Line("%s", summary(result)) })
	}
	names, leftOut, err := o.selected(ctx)
	if err != nil {
		return err
	}
	report := resumeReport[R]{Sinks: []R{}, Failed: []sinkFailure{}}
	var firstFailure error
	for _, name := range names {
		var result R
		err := cmp.Or(context.Cause(ctx), leftOut[name])
		if err == nil {
			result, err = step(ctx, name)
		}
		if err != nil {
			report.Failed, firstFailure = append(report.Failed, sinkFailure{name, err.Error()}), cmp.Or(firstFailure, err)
			p.printError(fmt.Errorf("sink %s: %w", name, err))
			continue
		}
		report.Sinks = append(report.Sinks, result)
		if o.output == outputTable { // at once, because each sink can take seconds
			fmt.Fprintln(p.out, summary(result))
		}
	}
	err = o.output.write(p.out, report, func(t *terminal.Table) {
		if len(names) == 0 {
			t.Line("no sink has a problem with the code %s", strings.Join(o.codes, " or "))
		}
	})
	if err != nil || firstFailure == nil {
		return err
	}
	return &exitError{exitCode(firstFailure), report.failure()}
}

func (r resumeReport[R]) failure() error {
	var names []string
	for _, failed := range r.Failed {
		names = append(names, failed.Sink)
	}
	return fmt.Errorf("the command failed for %d of %s: %s", len(names), display.Count(len(names)+len(r.Sinks), "sink"), strings.Join(names, ", "))
}
