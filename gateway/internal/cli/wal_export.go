package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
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
		Short: `Copy log entries to a file for "wal import"`,
		Long: `Copies log entries, unchanged and with their checksums, to a new FILE. Use it to
extract entries from a backup, so that "forebay wal import" can repair a damaged
log. Select the entries with --from and --to, or with --batch. By default, the
lane's entire log is exported.

The log can be damaged, and the node can be running. Damaged entries are omitted
and reported. The exit code is then 1, but you can still import FILE.

To print the records as text, use "forebay wal cat" instead.`,
		Example: `  # Export all entries of lane 0 from a backup
  forebay wal export --data-dir backup entries.fbx

  # Export a range of entries from lane 1
  forebay wal export --data-dir backup --lane 1 --from 1200 --to 1300 entries.fbx`,
		Args: exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			return p.walExport(c.Context(), &at, what, args[0], output)
		},
	}
	at.register(c)
	output.register(c)
	c.Flags().Uint64Var(&what.From, "from", 0, "index of the first `ENTRY` to export")
	c.Flags().Uint64Var(&what.To, "to", 0, "index of the last `ENTRY` to export (default: the end of the log)")
	c.Flags().StringVar(&what.Batch, "batch", "", "export all entries of one batch or a range of batches: `ID` or ID..ID")
	return c
}

func (p *program) walExport(ctx context.Context, at *place, what waltool.ExportRange, file string, output textOutput) error {
	if what.Batch != "" && (what.From > 0 || what.To > 0) {
		return usageError{errors.New("--batch cannot be used with --from or --to")}
	}
	target, err := at.target(p)
	if err != nil {
		return err
	}
	entries, lacking, err := waltool.Export(ctx, target, what, file)
	if err != nil {
		return offlineError(err)
	}
	text := fmt.Sprintf("%s written to %s\n", display.Count(int(entries), "entry"), file)
	for _, r := range lacking {
		text += fmt.Sprintf("damaged or missing, so not exported: %s\n", waltool.EntriesText(r.First, r.Last))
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
		Short: "Restore damaged or missing log entries from an export",
		Long: `Repairs a damaged log without losing data. Stop the node first. The command
verifies all of FILE, finds the log's damaged or missing entries, and replaces
each one with the same entry from FILE. A replacement must come from the same
log, and its term, checksum and position must match the information that remains
in the log.

All other entries stay unchanged. Segment files are replaced whole, by renaming,
and the damaged ones are moved to quarantine/ in the lane's directory.

Create FILE by running "forebay wal export" on a copy or backup of the data
directory. The backup can be of any age, as long as it contains the entries. Do
not use this command to move a log; copy the entire data directory instead.`,
		Example: `  # Export the entries from a backup
  forebay wal export --data-dir backup entries.fbx

  # Use them to repair the log of the stopped node
  forebay wal import -c forebay.toml entries.fbx`,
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
		text = fmt.Sprintf("%s restored in %s; the replaced files were moved to %s\n",
			display.Count(int(done.Entries), "entry"), display.Count(len(done.Segments), "segment"), quarantine)
	case len(done.Lacking) == 0:
		text = "nothing to import: no entries are damaged or missing\n"
	}
	for _, r := range done.Lacking {
		text += fmt.Sprintf("damaged or missing, and not found in %s: %s\n",
			filepath.Base(file), waltool.EntriesText(r.First, r.Last))
	}
	if len(done.Lacking) == 0 {
		text += fmt.Sprintf("next: run `forebay wal verify %s`, and then start the node\n", target.Flags)
	}
	result := map[string]any{"entries": done.Entries, "segments": len(done.Segments), "quarantine": quarantine, "lacking": runsJSON(done.Lacking)}
	if err := output.write(p.out, result, "%s", text); err != nil || len(done.Lacking) == 0 {
		return err
	}
	return fmt.Errorf("the log is still damaged: import another export that contains the listed entries, or run `forebay wal repair %s` to see the other options", target.Flags)
}

// runsJSON gives ranges of entries the names that they have in JSON.
func runsJSON(runs []repair.Run) []map[string]uint64 {
	list := []map[string]uint64{}
	for _, r := range runs {
		list = append(list, map[string]uint64{"first": r.First, "last": r.Last})
	}
	return list
}
