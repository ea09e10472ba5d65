package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/gateway/internal/inspect/display"
	"forebay/gateway/internal/recovery/replay"
	"forebay/internal/api"
	"forebay/internal/base/hint"
	"forebay/internal/base/setting"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
	"forebay/sinks"
)

func (p *program) replayCommand() *cobra.Command {
	var (
		path   string
		cfg    replay.Config
		output textOutput
	)
	c := &cobra.Command{
		Use:   "replay",
		Short: "Write a range of the log to a new destination",
		Long: `Writes a range of the log to a new destination, using a sink's topics and
mapping. Use it for a one-time export, or to regenerate files. To redeliver
records to a sink's existing destination, use "forebay sinks rewind" instead.

First add the sink to a copy of the node's configuration file. The command can
read the data directory of a running or stopped node, or a copy of one, and
changes nothing in it.

--from and --to accept a time such as 2026-01-31T12:00:00Z, a date, a duration
before now such as 90m or 2d, or one batch ID for each lane, such as 0-42,1-40.
A time refers to when a batch was cut, and the batches that you specify by ID
are included. --from also accepts oldest. --to also accepts newest (the last
batch that is known to be committed) and end (everything in a stopped node's
log).

To replace a sink's files or objects, keep the sink's name, give it a new
directory or prefix, and add --as-delivered. The new files then have the same
names and records as the old ones, processed with the current mapping.

If the replay fails or is killed, run the same command again. An exactly-once
sink resumes where it stopped, and any other sink starts over. Durations remain
relative to the first run.`,
		Example: `  # Preview an export of the batches cut between two hours and one hour ago
  forebay replay -c replay.toml --sink export --from 2h --to 1h --dry-run

  # Export everything in a backup of the data directory
  forebay replay -c replay.toml --sink export --data-dir backup --from oldest --to end

  # Regenerate the last day of a sink's files in a new location
  forebay replay -c replay.toml --sink lake --from 1d --as-delivered`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if cfg.Sink == "" || cfg.Range.From == "" {
				return usageError{wrongArguments(c, "--sink NAME and --from oldest|TIME|BATCHES")}
			}
			cfg.Range.From = setting.Canonical(cfg.Range.From, "oldest") // it names the replay
			cfg.Range.To = setting.Canonical(cfg.Range.To, replay.ToNewest)
			cfg.Now = time.Now()
			if err := cfg.Range.Check(cfg.Now); err != nil {
				return usageError{err}
			}
			if cfg.File, err = p.loadConfig(path); err != nil {
				return err
			}
			if _, there := cfg.File.Sinks[cfg.Sink]; !there {
				names := slices.Sorted(maps.Keys(cfg.File.Sinks))
				return usageError{fmt.Errorf("sink %q is not configured in %s; the configured sinks are %s", cfg.Sink, path, strings.Join(names, ", "))}
			}
			cfg.DataDir = cmp.Or(cfg.DataDir, cfg.File.Node.DataDir)
			return p.replay(c.Context(), cfg, output)
		},
	}
	configFlag(c, &path)
	output.register(c)
	c.Flags().StringVar(&cfg.Sink, "sink", "", "`NAME` of the sink in the configuration file")
	c.Flags().StringVar(&cfg.Range.From, "from", "", "start of the range: `oldest|TIME|BATCHES`")
	c.Flags().StringVar(&cfg.Range.To, "to", replay.ToNewest, "end of the range: `newest|end|TIME|BATCHES`")
	c.Flags().StringVar(&cfg.DataDir, "data-dir", "", "read the log from this `DIR` instead of node.dataDir")
	c.Flags().StringVar(&cfg.Refused, "refused", "", "write records that the sink refuses to this `FILE`, and continue")
	c.Flags().BoolVar(&cfg.AsDelivered, "as-delivered", false, "write the records that the gateway's sink of this name accepted, in the same groups of batches")
	c.Flags().BoolVar(&cfg.DryRun, "dry-run", false, "show what would be written, without writing anything")
	return c
}

func (p *program) replay(ctx context.Context, cfg replay.Config, output textOutput) error {
	prints := cfg.File.Sinks[cfg.Sink].Place() == sinks.Place{} && !cfg.DryRun
	onTerminal := terminal.IsTerminal(p.rawOut)
	cfg.Stdout = p.rawOut
	if onTerminal {
		cfg.Stdout = p.out
	}
	progress := terminal.NewProgress(p.rawErr)
	var stderr sync.Mutex
	cfg.Say = func(line string) {
		stderr.Lock()
		defer stderr.Unlock()
		progress.Clear()
		fmt.Fprintln(p.err, record.Reveal(line))
	}
	cfg.Progress = func(c replay.Counts) {
		stderr.Lock()
		defer stderr.Unlock()
		if !prints || !onTerminal {
			progress.Showf("%d of %d batches, %d records, %s", c.Written+c.Found, c.Batches, c.Records, display.Bytes(c.Bytes))
		}
	}
	cfg.Kafka = topicinfo.KafkaReader
	res, err := replay.Run(ctx, cfg)
	progress.Clear()
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("the replay was interrupted: run the same command again to finish it")
	case err != nil:
		return hint.Reword(err, record.Reveal(err.Error()))
	case prints:
		return output.write(p.err, res, "%s", replayText(res, cfg.Refused))
	}
	return output.write(p.out, res, "%s", replayText(res, cfg.Refused))
}

func replayText(r *replay.Result, refused string) string {
	return terminal.Render(terminal.Screen{}, func(t *terminal.Table) {
		t.Row("LANE", "BATCHES", "FIRST", "CUT AT", "LAST", "CUT AT")
		for _, s := range r.Lanes {
			t.Row(s.Lane, s.Batches, api.ShortBatch(s.First), display.Time(&s.FirstCut), api.ShortBatch(s.Last), display.Time(&s.LastCut))
		}
		what := fmt.Sprintf("%s (%s) in %s; destination: %s",
			display.Count(int(r.Records), "record"), display.Bytes(r.Bytes), display.Count(int(r.Written), "batch"), r.Destination)
		switch {
		case r.Batches == 0:
			t.Line("the range contains no batches, so nothing was written")
		case r.DryRun && r.Continued:
			t.Line("dry run: sink %s would receive the remainder of %s", r.Sink, what)
		case r.DryRun:
			t.Line("dry run: sink %s would receive %s", r.Sink, what)
		default:
			t.Line("sink %s received %s", r.Sink, what)
		}
		if r.Found > 0 {
			t.Line("earlier runs had already written %d batches", r.Found)
		}
		if r.Refused > 0 {
			t.Line("%s contains %d refused records", refused, r.Refused)
		}
		switch {
		case r.Unconfirmed > 0 && !r.TakesEnd:
			t.Line("the last %d records in the log are excluded because their batch is not final yet", r.Unconfirmed)
		case r.Unconfirmed > 0:
			t.Line("the last %d records in the log are excluded because their batch is not final; use --to end to include them", r.Unconfirmed)
		}
	})
}
