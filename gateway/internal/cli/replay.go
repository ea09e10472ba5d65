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
		Short: "Write a range of the log into a new destination",
		Long: `Writes a range of the log into a new destination, through the sink's topics and
mapping. Add the sink to a copy of the node's configuration. The data directory
may be running, stopped or a copy, and nothing in it changes.

--from and --to take a time such as 2026-01-31T12:00:00Z, a date, a duration ago
such as 90m or 2d, or one batch of each lane such as 0-42,1-40. A time means the
cut of a batch. Named batches are included. --from also takes oldest. --to also
takes newest, the last batch that is surely committed, and end, which is all
that a stopped node has.

To replace the files or objects of a sink, keep its name, give it a new directory
or prefix, and add --as-delivered. The new files then have the names and the
records of the old ones, through today's mapping.

After a failure or a kill, type the same command again. An exactly-once sink
goes on where it was, and any other begins again. Durations count back from the
first run.`,
		Example: `  forebay replay -c replay.toml --sink again --from 2h --to 1h --dry-run
  forebay replay -c replay.toml --sink posts --data-dir backup --from oldest --to end`,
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
				return usageError{fmt.Errorf("%s has no sink %q, only %s", path, cfg.Sink, strings.Join(names, ", "))}
			}
			cfg.DataDir = cmp.Or(cfg.DataDir, cfg.File.Node.DataDir)
			return p.replay(c.Context(), cfg, output)
		},
	}
	configFlag(c, &path)
	output.register(c)
	c.Flags().StringVar(&cfg.Sink, "sink", "", "the `NAME` of the sink in the configuration")
	c.Flags().StringVar(&cfg.Range.From, "from", "", "the start: `oldest|TIME|BATCHES`")
	c.Flags().StringVar(&cfg.Range.To, "to", replay.ToNewest, "the end: `newest|end|TIME|BATCHES`")
	c.Flags().StringVar(&cfg.DataDir, "data-dir", "", "read the log in this `DIR`, and not in node.dataDir")
	c.Flags().StringVar(&cfg.Refused, "refused", "", "write the records that the sink refuses to this `FILE`, and go on")
	c.Flags().BoolVar(&cfg.AsDelivered, "as-delivered", false, "write what the gateway's sink of this name took, gathered as it was")
	c.Flags().BoolVar(&cfg.DryRun, "dry-run", false, "say what would be written, and write nothing")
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
			progress.Showf("%d of %d batches, %d records, %s", c.Written+c.Found, c.Batches, c.Records, bytesText(c.Bytes))
		}
	}
	cfg.Kafka = topicinfo.KafkaReader
	res, err := replay.Run(ctx, cfg)
	progress.Clear()
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("the replay was interrupted: type the same command to finish it")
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
			t.Row(s.Lane, s.Batches, api.ShortBatch(s.First), timeText(&s.FirstCut), api.ShortBatch(s.Last), timeText(&s.LastCut))
		}
		what := fmt.Sprintf("%d records (%s) in %d batches, for %s", r.Records, bytesText(r.Bytes), r.Written, r.Destination)
		switch {
		case r.Batches == 0:
			t.Line("the range has no batch, so nothing was written")
		case r.DryRun && r.Continued:
			t.Line("dry run: sink %s would get what it lacks of %s", r.Sink, what)
		case r.DryRun:
			t.Line("dry run: sink %s would get %s", r.Sink, what)
		default:
			t.Line("sink %s got %s", r.Sink, what)
		}
		if r.Found > 0 {
			t.Line("earlier runs had written %d batches", r.Found)
		}
		if r.Refused > 0 {
			t.Line("%s has %d refused records", refused, r.Refused)
		}
		switch {
		case r.Unconfirmed > 0 && !r.TakesEnd:
			t.Line("the log's last %d records are left out, because their batch is not final yet", r.Unconfirmed)
		case r.Unconfirmed > 0:
			t.Line("the log's last %d records are left out, because their batch is not final: --to end includes them", r.Unconfirmed)
		}
	})
}
