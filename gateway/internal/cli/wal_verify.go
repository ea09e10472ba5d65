package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/terminal"
)

func (p *program) walVerifyCommand() *cobra.Command {
	var (
		at       place
		output   output
		progress bool
	)
	c := &cobra.Command{
		Use:   "verify",
		Short: "Check the entire log for damage",
		Long: `Reads every segment, the manifest, the sync mark, the snapshots, and Raft's term
and vote, and checks that each retained batch in the log matches its description
in the state. Use it when a node reports damage, after a repair, or as a
periodic check. It checks all lanes unless you specify --lane.

The command changes nothing, and the node can be running. In that case, it
cannot read Raft's term and vote and reports that, and it ignores anything
written after it started.

The exit code is 0 if the log is intact and 1 if it is damaged. It is 3 if the
only fault is a torn tail (an incomplete last write). Those bytes were never
acknowledged, and the next start truncates them.`,
		Example: `  # Check every lane
  forebay wal verify -c forebay.toml

  # Check one lane of a backup
  forebay wal verify --data-dir backup --lane 1`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			targets, err := at.targets(p)
			if err != nil {
				return err
			}
			m := &meter{out: p.rawErr, on: progress || terminal.IsTerminal(p.rawErr), begun: time.Now()}
			v, err := waltool.VerifyLanes(c.Context(), targets, m)
			if err != nil {
				return err
			}
			if err := output.write(p.out, v, func(t *terminal.Table) { verificationsTable(t, v) }); err != nil {
				return err
			}
			switch {
			case len(v.Damage) > 0:
				return &exitError{code: exitFailure}
			case v.Torn != "":
				return &exitError{code: exitTorn}
			}
			return nil
		},
	}
	at.takesAll, at.all = true, true
	at.register(c)
	output.register(c)
	c.Flags().BoolVar(&progress, "progress", false, "report progress on stderr, even if stderr is not a terminal")
	return c
}

func verificationsTable(t *terminal.Table, all *waltool.Verifications) {
	lanes := all.Lanes
	if len(lanes) == 0 {
		verificationTable(t, &all.Verification)
		return
	}
	var faults []string
	for _, v := range lanes {
		verificationTable(t, v.Verification)
		t.Line("")
		if len(v.Damage) > 0 {
			faults = append(faults, fmt.Sprintf("lane %d is damaged", v.Lane))
		} else if v.Torn != "" {
			faults = append(faults, fmt.Sprintf("lane %d has a torn tail", v.Lane))
		}
	}
	if len(faults) == 0 {
		t.Line("all %d lanes are intact", len(lanes))
		return
	}
	t.Line("checked %d lanes: %s", len(lanes), strings.Join(faults, ", "))
}

func verificationTable(t *terminal.Table, v *waltool.Verification) {
	t.Line("%s: entries %d to %d, %d segments, %s", v.Dir, v.First, v.Last, v.Segments, display.Bytes(v.Bytes))
	for _, damage := range v.Damage {
		t.Line("damaged: %s", damage)
	}
	for _, what := range v.Unread {
		t.Line("not read: %s", what)
	}
	switch {
	case len(v.Damage) > 0 && len(v.Next) == 0:
		t.Line(`nothing was changed; see "The log is damaged" in ops/RUNBOOK.md`)
	case len(v.Damage) > 0:
		t.Line("nothing was changed; stop the node, and then follow these steps:")
		for _, advice := range v.Next {
			t.Line("  %s", advice)
		}
	case v.Torn != "":
		t.Line("%s", v.Torn)
	default:
		t.Line("intact: every entry was read and has a valid checksum; %s and %s were also verified",
			display.Count(int(v.Snapshots), "snapshot"), display.Count(int(v.Batches), "batch"))
	}
}

// meter shows progress on stderr.
type meter struct {
	out   io.Writer
	on    bool
	begun time.Time
	shown time.Time
}

// Show implements waltool.Meter.
func (m *meter) Show(done, total int64) {
	if !m.on || (time.Since(m.shown) < 200*time.Millisecond && done < total) {
		return
	}
	m.shown = time.Now()
	rate := float64(done) / 1e6 / max(time.Since(m.begun).Seconds(), 1e-6)
	fmt.Fprintf(m.out, "\r%s of %s read, %.0f MB/s ", display.Bytes(done), display.Bytes(total), rate)
}

// End implements waltool.Meter.
func (m *meter) End() {
	m.begun = time.Now() // the next lane begins
	if m.on {
		fmt.Fprintln(m.out)
	}
}
