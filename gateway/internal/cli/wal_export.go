package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/storage/repair"
)

func (p *program) walExportCommand() *cobra.Command {
	var (
		at     place
		what   waltool.ExportRange
		output textOutput
	)
	c := &cobra.Command{
		Use:   "export FILE",
		Short: "Copy entries of the log into a file, from which wal import can put them in again",
		Long: `Copies entries into a new FILE, unchanged and with their checksums. Choose them
with --from and --to, or by a batch or a range of batches. The default is the
whole log.

The log may be damaged, and the node may be running. Damaged entries are left
out and reported. The exit code is then 1, but the FILE can still be imported.

To get the records as text, use forebay wal cat.`,
		Args: exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			return p.walExport(c.Context(), &at, what, args[0], output)
		},
	}
	at.register(c)
	output.register(c)
	c.Flags().Uint64Var(&what.From, "from", 0, "the first `ENTRY`")
	c.Flags().Uint64Var(&what.To, "to", 0, "the last `ENTRY` (0: to the end)")
	c.Flags().StringVar(&what.Batch, "batch", "", "all entries of one batch, or a range of them: `ID` or ID..ID")
	return c
}

func (p *program) walExport(ctx context.Context, at *place, what waltool.ExportRange, file string, output textOutput) error {
	if what.Batch != "" && (what.From > 0 || what.To > 0) {
		return usageError{errors.New("--from and --to, or --batch: not both")}
	}
	target, err := at.target(p)
	if err != nil {
		return err
	}
	entries, lacking, err := waltool.Export(ctx, target, what, file)
	if err != nil {
		return offlineError(err)
	}
	text := fmt.Sprintf("%d entries written to %s\n", entries, file)
	for _, r := range lacking {
		text += fmt.Sprintf("not whole, and not in it: %s\n", waltool.EntriesText(r.First, r.Last))
	}
	if err := output.write(p.out, map[string]any{"file": file, "entries": entries, "lacking": runsJSON(lacking)}, "%s", text); err != nil {
		return err
	}
	if len(lacking) > 0 {
		return &exitError{code: exitFailure}
	}
	return nil
}

func (p *program) walImportCommand() *cobra.Command {
	var (
		at     place
		output textOutput
	)
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Put the entries of an export in the places of those that are damaged or missing (the node stopped)",
		Long: `Checks the whole FILE, and finds the log's damaged or missing entries. It
replaces each with the same entry from the FILE. That entry must come from the
same log. Its term, checksum and position must match what the log still knows.

All other entries stay as they are, and nothing is lost. Whole segments are
replaced, by renaming. The damaged ones go to quarantine/ in the lane's
directory.

Make the FILE with 'forebay wal export', from a copy or backup of the data
directory. The backup may be of any age, if it holds the entries. To move a log,
do not use this command: copy the whole data directory.`,
		Args: exactly("FILE"),
		RunE: func(_ *cobra.Command, args []string) error { return p.walImport(&at, args[0], output) },
	}
	output.register(c)
	at.register(c)
	return c
}

func (p *program) walImport(at *place, file string, output textOutput) error {
	target, err := at.target(p)
	if err != nil {
		return err
	}
	console := p.console("")
	console.Out = output.messages(p.out)
	done, err := waltool.Import(target, console, file)
	if err != nil {
		return offlineError(err)
	}
	var text, quarantine string
	switch {
	case done.Quarantine != "":
		quarantine = filepath.Join(target.Dir, done.Quarantine)
		text = fmt.Sprintf("%d entries put in, in %d segments; what was replaced lies in %s\n",
			done.Entries, len(done.Segments), quarantine)
	case len(done.Lacking) == 0:
		text = "nothing to put in: no entry is bad or missing\n"
	}
	for _, r := range done.Lacking {
		text += fmt.Sprintf("bad or missing, and not in %s: %s\n",
			filepath.Base(file), waltool.EntriesText(r.First, r.Last))
	}
	if len(done.Lacking) == 0 {
		text += fmt.Sprintf("next: `forebay wal verify %s`, then start the node\n", target.Flags)
	}
	result := map[string]any{"entries": done.Entries, "segments": len(done.Segments), "quarantine": quarantine, "lacking": runsJSON(done.Lacking)}
	if err := output.write(p.out, result, "%s", text); err != nil || len(done.Lacking) == 0 {
		return err
	}
	return fmt.Errorf("the log is still damaged: import another export that has those, "+
		"or see `forebay wal repair %s`", target.Flags)
}

// runsJSON gives ranges of entries the names that they have in JSON.
func runsJSON(runs []repair.Run) []map[string]uint64 {
	list := []map[string]uint64{}
	for _, r := range runs {
		list = append(list, map[string]uint64{"first": r.First, "last": r.Last})
	}
	return list
}
