package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/node"
	"forebay/gateway/internal/offline"
	"forebay/internal/base/hint"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/logfile"
)

func (p *program) walCommand() *cobra.Command {
	c := group("wal", "The log on this machine's disk: look at it, check it, repair it",
		p.walListCommand(), p.walCatCommand(), p.walVerifyCommand(),
		p.walRepairCommand(), p.walExportCommand(), p.walImportCommand())
	c.Long = `Works on the files of one lane, without asking a node. ls, cat, verify and export
change nothing, and may be used while the node runs: they show what was synced
when they began. repair and import need the node stopped.

What to do when a log is damaged: ops/RUNBOOK.md.`
	return c
}

// place holds the flags that name a log: a configuration or a data directory, and the lane.
type place struct {
	config, dataDir string
	lane            uint32
}

func (w *place) register(c *cobra.Command) {
	c.Flags().StringVarP(&w.config, "config", "c", "", "the node's configuration `FILE`, for its data directory")
	c.Flags().StringVar(&w.dataDir, "data-dir", "", "the data directory itself, a `DIR`")
	c.Flags().Uint32Var(&w.lane, "lane", 0, "the `LANE`; a node by itself has lane 0 alone")
}

// target finds the lane that the flags name.
func (w *place) target(p *program) (offline.Target, error) {
	t := offline.Target{Lane: w.lane, Flags: w.flags(), ConfigFlag: w.configFlag()}
	if (w.config == "") == (w.dataDir == "") {
		return t, usageError{errors.New("say where the log is: --config FILE or --data-dir DIR, one of them")}
	}
	dir := w.dataDir
	if dir == "" {
		file, err := p.readConfig(w.config)
		if err != nil {
			return t, err
		}
		dir = file.Node.DataDir
		t.ExpectedOwner = &offline.ExpectedOwner{Node: file.Node.ID, Gateway: file.Node.Gateway, Member: file.Cluster != nil}
	}
	t.Dir = datadir.LanePath(dir, w.lane)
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

func (w *place) open(p *program) (*offline.Lane, error) {
	t, err := w.target(p)
	if err != nil {
		return nil, err
	}
	return offline.OpenLane(t.Dir)
}

// openStoppedLog is the offline.LogOpener of the commands that change a log.
func openStoppedLog(dir string, lockWait time.Duration) (offline.Log, error) {
	log, err := node.OpenStoppedLog(dir, lockWait)
	if err != nil {
		return nil, err
	}
	return log, nil
}

// damageIsFailure gives a torn tail its own exit code. Such a tail was never acknowledged, and the
// next start cuts it off.
func damageIsFailure(err error) error {
	var torn *logfile.Torn
	if errors.As(err, &torn) {
		return &exitError{code: exitTorn, err: err}
	}
	return err
}

// offlineError gives an error of package offline its exit code.
func offlineError(err error) error {
	switch {
	case errors.As(err, new(offline.UsageError)):
		return usageError{err}
	case errors.Is(err, offline.ErrRunning):
		return &exitError{code: exitTryAgain, err: err}
	}
	return err
}
