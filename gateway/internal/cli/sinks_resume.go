package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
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
		Short: "Resume paused sinks, or retry blocked or failed sinks now",
		Long: "Resumes delivery to a paused sink. A blocked or failed sink retries immediately.\n" +
			"The sink also reloads its mapping from the configuration file, so you can use\nthis command after correcting a mapping. " +
			"An at-most-once sink, or a sink whose\ntopics or destination also changed, needs \"forebay config reload\" instead.\n\n" +
			"You can specify several names or patterns, or use --code to select all sinks for\nwhich \"forebay status\" reports a problem with that code. " +
			"If one sink cannot be\nresumed, the command continues with the others, and fails at the end. " +
			"The\n--accept flags and sinks that are waiting in a rewind require names or patterns.\n" + patternHelp + "\n\n" +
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

  # Resume all sinks whose names start with shop_
  forebay sinks resume 'shop_*'

  # Resume all sinks that have failed
  forebay sinks resume --code sinkFailed

  # Check first whether a rewound sink can be resumed
  forebay sinks resume orders --dry-run

  # Resume it even though its destination is missing delivered batches
  forebay sinks resume orders --accept-missing`,
		Args: func(c *cobra.Command, names []string) error { return checkResumeArgs(c, names, codes, accepts) },
		RunE: func(c *cobra.Command, words []string) error {
			order := resumeOrder{client: r.client(), accepts: accepts}
			order.sinks = newSinkSelection(c.Context(), order.client, words)
			order.sinks.codes = codes
			if dryRun {
				return manySinks[api.ResumePreview]{
					sinks: order.sinks, output: r.output, dryRun: true, act: order.preview,
					warnings: func(preview api.ResumePreview) []string { return preview.Warnings },
				}.runWithSummaries(p, c, resumeSummary)
			}
			return manySinks[resumedSink]{
				sinks: order.sinks, output: r.output, act: order.resume,
				warnings: func(resumed resumedSink) []string { return resumed.warnings },
			}.runWithSummaries(p, c, resumedSink.summary)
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
	return checkSinkWords(names)
}

// resumeOrder is one run of `sinks resume`.
type resumeOrder struct {
	client  *apiclient.Client
	accepts api.SinkResumption
	sinks   sinkSelection
}

// resumedSink is the result for one sink.
type resumedSink struct {
	AcceptedMissing bool   `json:"acceptedMissing,omitempty"`
	AcceptedRepeats bool   `json:"acceptedRepeats,omitempty"`
	Paused          bool   `json:"paused"`
	Sink            string `json:"sink"`

	warnings []string
}

func (s resumedSink) summary() string {
	if s.AcceptedMissing {
		return "sink " + s.Sink + " resumed; any records missing from its destination are skipped"
	}
	return "sink " + s.Sink + " resumed"
}

func (o resumeOrder) resume(ctx context.Context, sink string, _ func(string)) (resumedSink, error) {
	if err := o.checkSelection(sink); err != nil {
		return resumedSink{}, err
	}
	resumed, err := o.client.ResumeSink(ctx, sink, o.accepts)
	return resumedSink{AcceptedMissing: o.accepts.AcceptMissing, AcceptedRepeats: o.accepts.AcceptRepeats, Sink: sink, warnings: resumed.Warnings}, err
}

// checkSelection rejects a sink that is waiting in a rewind, if --code has selected it.
func (o resumeOrder) checkSelection(sink string) error {
	if len(o.sinks.codes) == 0 {
		return nil
	}
	status, err := o.sinks.status()
	if err == nil && status.IsInRewind(sink) {
		return fmt.Errorf("not resumed, because its rewind is waiting for you: run `forebay status --sink %s` to see the next step", sink)
	}
	return err
}
