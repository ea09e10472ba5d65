package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/setting"
	"forebay/internal/base/terminal"
)

// manyRewinds is one run of `sinks rewind` or `sinks backfill` for several sinks.
type manyRewinds struct {
	*rewindFlags
	client *apiclient.Client
	sinks  sinkSelection
}

func (p *program) rewindSinks(c *cobra.Command, f *rewindFlags, words []string) error {
	now := time.Now()
	f.order.To, f.order.From = fixDuration(f.order.To, now), fixDuration(f.order.From, now)
	client := f.remote.client()
	m := manyRewinds{rewindFlags: f, client: client, sinks: newSinkSelection(c.Context(), client, words)}
	if f.apply {
		return rewindEach(m, client.RepairSink, func(r api.SinkRepaired) api.SinkRepaired { return r }).run(p, c)
	}
	rewind := func(ctx context.Context, sink string, order api.RewindOrder, _ func(string)) (api.SinkRewound, error) {
		return client.RewindSink(ctx, sink, order)
	}
	return rewindEach(m, rewind, func(r api.SinkRewound) api.SinkRepaired { return api.SinkRepaired{SinkRewound: r} }).run(p, c)
}

// fixDuration replaces a duration before now with the time that it stands for. The node would evaluate
// it again for each sink, so the last sink would start later than the first, and later than its check.
func fixDuration(position string, now time.Time) string {
	at, err := setting.ParseTime(position, now)
	if later, _ := setting.ParseTime(position, now.Add(time.Hour)); err != nil || later.Equal(at) {
		return position
	}
	return at.UTC().Format(time.RFC3339)
}

// rewindEach builds the command from the request for one sink. asRepair converts its response for the report.
func rewindEach[R api.SinkRewound | api.SinkRepaired](
	m manyRewinds, send func(context.Context, string, api.RewindOrder, func(string)) (R, error), asRepair func(R) api.SinkRepaired,
) manySinks[R] {
	step := func(order api.RewindOrder) sinkStep[R] {
		return func(ctx context.Context, sink string, progress func(string)) (none R, _ error) {
			if err := m.appliesTo(sink); err != nil {
				return none, err
			}
			result, err := send(ctx, sink, order, progress)
			if rejected, ok := errors.AsType[*apiclient.AnswerError](err); ok && rejected.NothingToDo {
				return none, skipError(rejected.Message)
			}
			return result, err
		}
	}
	command := manySinks[R]{
		sinks: m.sinks, output: m.remote.output, dryRun: m.order.DryRun, showAll: m.all,
		act: step(m.order), commandFor: m.commandFor, needsOne: !m.order.Undo,
		isUrgent: func(sink string) bool { return m.unfinishedCommand(sink) != "" },
		warnings: func(result R) []string { return asRepair(result).Warnings },
		lines: func(t *terminal.Table, results []R, view sinkView) {
			report := rewindsReport{manyRewinds: m, view: view}
			for _, result := range results {
				report.results = append(report.results, asRepair(result))
			}
			report.lines(t)
		},
	}
	if m.partial { // the node checks each sink anyway before it changes that sink
		return command
	}
	dryRun := m.order
	dryRun.DryRun = true
	command.checkAdvice = "To continue with the sinks that passed, add --partial"
	command.check = func(ctx context.Context, sink string, progress func(string)) error {
		// An earlier run of this command has checked the sink, and a dry run would judge a half-filled table.
		if m.unfinishedCommand(sink) == m.commandFor([]string{sink}) {
			return nil
		}
		_, err := step(dryRun)(ctx, sink, progress)
		return err
	}
	return command
}

// appliesTo returns a [skipError] for a sink that the command leaves out.
func (m manyRewinds) appliesTo(sink string) error {
	if _, err := m.sinks.inLanes(sink); err != nil {
		return err
	}
	if status, _ := m.sinks.status(); m.order.Undo && !status.IsInRewind(sink) { // inLanes has read the status
		return skipError("it has no pending rewind")
	}
	return nil
}

// unfinishedCommand returns the command that was interrupted while it was changing a sink, or "".
func (m manyRewinds) unfinishedCommand(sink string) string {
	lanes, _ := m.sinks.inLanes(sink) // appliesTo reports the error
	var rewind api.SinkRewind
	for _, lane := range lanes {
		rewind.Add(lane.Rewind)
	}
	return rewind.Next
}

// commandFor returns this command for some names or patterns, without --dry-run and --partial.
func (m manyRewinds) commandFor(words []string) string {
	switch sinks := shellWords(words); {
	case m.order.Undo:
		return "forebay sinks rewind " + sinks + " --undo"
	case m.apply:
		return m.order.Command(sinks) + " --apply"
	default:
		return m.order.Command(sinks)
	}
}
