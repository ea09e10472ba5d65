package cli

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/node"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/hint"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/logfile"
)

func (p *program) walCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "wal",
		Short: "Inspect, verify and repair the write-ahead log on disk",
		Long: `These commands work directly on the files of the write-ahead log, without
contacting a node. Specify the log with either --config or --data-dir.

The ls, cat, verify and export commands do not change the log, and are safe to
use while the node is running. They see the data that had been synced to disk
when they started. Stop the node before you use repair or import.

Without --lane, verify checks all lanes and the other commands use lane 0. The
ls and cat commands also accept --lane all.

If the log is damaged, follow the steps in ops/RUNBOOK.md.`,
		Example: `  # Check every lane for damage
  forebay wal verify -c forebay.toml

  # List the batches in a copy of the data directory
  forebay wal ls --data-dir backup --lane all --batches`,
	}
	return group(c,
		p.walListCommand(), p.walCatCommand(), p.walVerifyCommand(),
		p.walRepairCommand(), p.walExportCommand(), p.walImportCommand())
}

// place holds the flags that name a log: a configuration or a data directory, and the lane.
type place struct {
	config, dataDir string
	walLane
}

// walLane is the flag --lane. all is its default too, if it is set beforehand.
type walLane struct {
	lane                 uint32
	all, takesAll, typed bool
}

// Set implements pflag.Value.
func (f *walLane) Set(text string) error {
	k, err := strconv.ParseUint(text, 0, 32)
	f.lane, f.all, f.typed = uint32(k), text == "all", true
	switch {
	case err == nil || (f.all && f.takesAll):
		return nil
	case f.takesAll:
		return errors.New("expected a lane number or all")
	}
	return errors.New("expected a single lane number")
}

// String implements pflag.Value.
func (f *walLane) String() string {
	if f.all {
		return "all"
	}
	return fmt.Sprint(f.lane)
}

// Type implements pflag.Value.
func (f *walLane) Type() string { return "LANE" }

func (w *place) register(c *cobra.Command) {
	c.Flags().StringVarP(&w.config, "config", "c", "", "use the data directory specified in this configuration `FILE`")
	c.Flags().StringVar(&w.dataDir, "data-dir", "", "use the data directory `DIR`")
	usage := "`LANE` to use; a node without a cluster has only lane 0"
	if w.takesAll {
		usage = "`LANE` to use, or all"
	}
	c.Flags().Var(&w.walLane, "lane", usage)
}

// target finds the lane that the flags name.
func (w *place) target(p *program) (waltool.Target, error) {
	t := waltool.Target{Lane: w.lane, Flags: w.flags(), ConfigFlag: w.configFlag()}
	if (w.config == "") == (w.dataDir == "") {
		return t, usageError{errors.New("specify the location of the log with exactly one of --config FILE or --data-dir DIR")}
	}
	dir := w.dataDir
	if dir == "" {
		file, err := p.readConfig(w.config)
		if err != nil {
			return t, err
		}
		dir = file.Node.DataDir
		t.ExpectedOwner = &waltool.ExpectedOwner{Node: file.Node.ID, Gateway: file.Node.Gateway, Member: file.Cluster != nil}
	}
	t.Dir = datadir.LanePath(dir, w.lane)
	if lanes := len(t.LaneFolders()); lanes > 1 && !w.typed && !w.all {
		more := ""
		if w.takesAll {
			more = ", or --lane all"
		}
		fmt.Fprintf(p.err, "using only lane 0 of %d lanes; select another with --lane%s\n", lanes, more)
	}
	return t, nil
}

// flags returns the flags that lead another command to the same log.
func (w *place) flags() string {
	words := "--data-dir " + hint.Word(w.dataDir)
	if w.config != "" {
		words = "-c " + hint.Word(w.config)
	}
	if w.lane != 0 {
		words += fmt.Sprintf(" --lane %d", w.lane)
	}
	return words
}

// configFlag returns the flag for the node's configuration, or a placeholder if none was named.
func (w *place) configFlag() string {
	if w.config == "" {
		return "-c FILE"
	}
	return "-c " + hint.Word(w.config)
}

// targets finds the lanes that the flags name.
func (w *place) targets(p *program) ([]waltool.Target, error) {
	t, err := w.target(p)
	if err == nil && w.all {
		return t.AllLanes(), nil
	}
	return []waltool.Target{t}, err
}

// each opens the named lanes in turn. fn gets the lane's number only with --lane all. A fault in
// one lane does not keep the others from being read.
func (w *place) each(p *program, fn func(lane *waltool.Lane, number *uint32) error) error {
	targets, err := w.targets(p)
	if err != nil {
		return err
	}
	var errs []error
	code := exitTorn // such a tail was never acknowledged, and the next start cuts it off
	for _, t := range targets {
		var number *uint32
		if w.all {
			number = &t.Lane
		}
		lane, err := waltool.OpenLane(t.Dir)
		if err == nil {
			err = fn(lane, number)
		}
		if err != nil && !errors.As(err, new(*logfile.Torn)) {
			code = exitFailure
		}
		if err != nil && w.all {
			err = hint.Reword(err, hint.WithLane(err.Error(), t.Lane))
		}
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return &exitError{code: code, err: err}
	}
	return nil
}

// openStoppedLog is the waltool.LogOpener of the commands that change a log.
func openStoppedLog(dir string, lockWait time.Duration) (waltool.Log, error) {
	log, err := node.OpenStoppedLog(dir, lockWait)
	if err != nil {
		return nil, err
	}
	return log, nil
}

// offlineError gives an error of package waltool its exit code.
func offlineError(err error) error {
	switch {
	case errors.As(err, new(waltool.UsageError)):
		return usageError{err}
	case errors.Is(err, waltool.ErrRunning):
		return &exitError{code: exitTryAgain, err: err}
	}
	return err
}
