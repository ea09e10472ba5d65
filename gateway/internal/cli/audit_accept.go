package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/base/terminal"
)

// acceptFlags are the flags of `audit --accept-deleted`.
type acceptFlags struct {
	isWanted, apply bool
	node            remote
}

func (f *acceptFlags) register(c *cobra.Command) {
	c.Flags().BoolVar(&f.isWanted, "accept-deleted", false, "count the records whose rows are missing, in order to accept them as deleted on purpose")
	c.Flags().BoolVar(&f.apply, "apply", false, "with --accept-deleted, record the deletion in the running gateway")
	f.node.registerAddress(c)
}

func (f *acceptFlags) validate(c *cobra.Command) error {
	given := c.Flags().Changed
	switch {
	case !f.isWanted && (f.apply || given("addr") || given("ca")):
		return usageError{errors.New("--apply, --addr and --ca require --accept-deleted")}
	case f.isWanted && !given("sink"):
		return usageError{errors.New("--accept-deleted requires --sink, once for each sink from which rows were deleted")}
	case f.isWanted && slices.ContainsFunc([]string{"source", "strict", "wait"}, given):
		return usageError{errors.New("--accept-deleted cannot be combined with --source, --strict or --wait")}
	}
	return nil
}

// chosenSinks ignores all but the last --sink in an ordinary audit.
func (f *auditFlags) chosenSinks() []string {
	if !f.accept.isWanted {
		return f.sinks[max(0, len(f.sinks)-1):]
	}
	return slices.Compact(slices.Sorted(slices.Values(strings.Split(strings.Join(f.sinks, ","), ","))))
}

// acceptance is the result of `audit --accept-deleted`.
type acceptance struct {
	Applied bool             `json:"applied"`
	Sinks   []*audit.Missing `json:"sinks"`
}

// acceptDeleted examines all sinks before it stores anything.
func (p *program) acceptDeleted(c *cobra.Command, f *auditFlags, cfg audit.Config, progress *terminal.Progress) error {
	node := &f.accept.node
	if f.accept.apply {
		node.path = f.path
		if err := node.findInFile(p, c); err != nil {
			return err
		}
	}
	result := acceptance{Applied: f.accept.apply}
	for _, cfg.Sink = range f.chosenSinks() {
		missing, err := audit.FindMissing(c.Context(), cfg)
		progress.Clear()
		if err != nil {
			return fmt.Errorf("nothing was recorded: %w", err)
		}
		result.Sinks = append(result.Sinks, missing)
	}
	for i := 0; i < len(result.Sinks) && f.accept.apply; i++ {
		m := result.Sinks[i]
		done, err := node.client().AcceptDeletion(c.Context(), m.Sink, m.Deletion)
		if err != nil {
			return fmt.Errorf("recording the deletion of sink %s: %w. Fix the cause, and run the command again", m.Sink, err)
		}
		m.ID = done.ID
	}
	if err := f.output.writeOn(p.out, p.screenOf(c), result, func(t *terminal.Table) { acceptanceTable(t, result) }); err != nil {
		return err
	}
	return f.exit(slices.ContainsFunc(result.Sinks, func(m *audit.Missing) bool { return m.Unaccepted > 0 }), true)
}

func acceptanceTable(t *terminal.Table, result acceptance) {
	const shown = 12
	for _, m := range result.Sinks {
		text := fmt.Sprintf("%s with missing rows, %d as expected", auditCount(int64(m.Records), "record"), m.Present)
		if m.ID != "" {
			text += "; accepted as deletion " + m.ID
		}
		t.Wrapped("sink "+m.Sink+": ", text)
		var places []string
		for i := range min(len(m.Ranges), shown) {
			places = append(places, auditPartition(m.Ranges[i:i+1], false))
		}
		if len(m.Ranges) > shown {
			places = append(places, "… (use --output json for more)")
		}
		if len(places) > 0 {
			t.Wrapped("  within: ", strings.Join(places, "; "))
		}
		for _, warning := range m.Warnings {
			t.Wrapped("  warning: ", warning)
		}
	}
	t.Line("")
	if !result.Applied {
		t.Wrapped("", "Nothing was recorded. If all of these rows were deleted on purpose, repeat the command with --apply.")
		return
	}
	t.Wrapped("", "No repair will restore these rows. The deletions are stored only in the log, so save the output of `forebay deletions export` in case all disks are lost.")
}
