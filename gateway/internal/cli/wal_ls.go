package cli

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/terminal"
	"forebay/internal/storage/repair"
)

func (p *program) walListCommand() *cobra.Command {
	var (
		at      place
		output  output
		entries bool
		list    waltool.ListOptions
	)
	c := &cobra.Command{
		Use:   "ls",
		Short: "List the log's segments, snapshots, state and batches",
		Long: `Shows the log's segments and snapshots, the last entry that was synced to disk,
and the log's state. The state includes the retained batches, the next batch of
each sink, and the floor, which is the first entry that is still needed. The
command changes nothing, and the node can be running.

Segment names and sizes come from the files, and the entry ranges of sealed
segments come from the manifest. The last entry of the newest segment is not
shown, because finding it would require reading that segment. The state is
computed from the newest snapshot and the entries after it.

--batches also lists each batch and the time at which it was cut. --kinds and
--entries read the entire log.`,
		Example: `  # Show the segments and the state of lane 0
  forebay wal ls -c forebay.toml

  # List the batches of every lane
  forebay wal ls -c forebay.toml --lane all --batches`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if entries {
				return at.each(p, func(lane *waltool.Lane, number *uint32) error { return p.listEntries(lane.Reader, output, number) })
			}
			return p.walList(&at, list, output, p.reportScreen(c))
		},
	}
	at.takesAll = true
	at.register(c)
	output.register(c)
	c.Flags().BoolVar(&entries, "entries", false, "list only the entries, one per line")
	c.Flags().BoolVar(&list.Batches, "batches", false, "also list the retained batches")
	c.Flags().BoolVar(&list.Kinds, "kinds", false, "also count the entries by kind")
	return c
}

// laneListing is one lane of `wal ls --lane all -o json`.
type laneListing struct {
	Lane *uint32 `json:"lane"`
	*waltool.Listing
}

func (p *program) walList(at *place, list waltool.ListOptions, output output, on terminal.Screen) error {
	var lanes []laneListing
	err := at.each(p, func(lane *waltool.Lane, number *uint32) error {
		l, err := waltool.List(lane, list)
		if err != nil {
			return err
		}
		lanes = append(lanes, laneListing{number, l})
		if damage := lane.Reader.Damage(); len(damage) > 0 {
			return damage[0]
		}
		return nil
	})
	switch {
	case len(lanes) == 0:
		return err
	case !at.all:
		return errors.Join(err, output.writeOn(p.out, on, lanes[0].Listing, func(t *terminal.Table) { listingTable(t, lanes[0].Listing) }))
	}
	return errors.Join(err, output.writeOn(p.out, on, map[string][]laneListing{"lanes": lanes}, func(t *terminal.Table) {
		for i, l := range lanes {
			if i > 0 {
				t.Line("")
			}
			t.Line("lane %d", *l.Lane)
			listingTable(t, l.Listing)
		}
	}))
}

func listingTable(t *terminal.Table, l *waltool.Listing) {
	t.Row("SEGMENT", "FIRST", "LAST", "BYTES", "SEALED")
	for _, s := range l.Segments {
		last := ""
		if s.Last > 0 {
			last = fmt.Sprint(s.Last)
		}
		t.Row(s.Name, s.First, last, s.Bytes, s.Sealed)
	}
	for _, s := range l.Snapshots {
		if s.Error != "" {
			t.Line("damaged: %s: the next start will move this snapshot aside if the state can be rebuilt from the log", s.Error)
			continue
		}
		t.Line("snapshot of the state after entry %d, term %d, %s", s.Index, s.Term, display.Bytes(s.Bytes))
	}
	t.Line("%d segments, %s, synced up to entry %d", len(l.Segments), display.Bytes(l.Bytes), l.Synced)
	if s := l.State; s != nil {
		t.Line("log %s of gateway %s; applied up to entry %d, term %d; %s entry %d", s.LogID, s.Gateway,
			s.Applied, s.Term, display.Wording(t.Screen, "floor:", "still needed from"), s.Floor)
		if s.FirstBatch > s.LastBatch {
			t.Line("no batches retained (the last was %d); %d records not yet in a batch; %d parked", s.LastBatch, s.OpenRecords, s.Parked)
		} else {
			t.Line("batches retained: %s; %d records not yet in a batch; %d parked",
				waltool.RunText(s.FirstBatch, s.LastBatch), s.OpenRecords, s.Parked)
		}
		for _, k := range s.Sinks {
			if k.Detached {
				t.Line("sink %s is detached, and receives its records directly from Kafka", k.Name)
				continue
			}
			t.Line("sink %s needs batch %s next", k.Name, display.Batch(t.Screen, k.Next))
		}
	} else {
		t.Line("cannot determine the log's state: %s", l.Unknown)
	}
	if len(l.Batches) > 0 {
		t.Line("")
		t.Row("BATCH", "CUT AT", "RECORDS", "BYTES", "ENTRIES")
		for _, b := range l.Batches {
			t.Row(display.Batch(t.Screen, b.ID), display.Time(&b.CutAt), b.Records, b.Bytes, waltool.RunText(b.FirstIndex, b.LastIndex))
		}
	}
	if len(l.Kinds) > 0 {
		t.Line("")
		t.Row("KIND", "ENTRIES", "BYTES")
		for _, k := range l.Kinds {
			t.Row(k.Kind, k.Entries, k.Bytes)
		}
	}
}

// entryLine is one line of `wal ls --entries -o json`.
type entryLine struct {
	Lane   *uint32 `json:"lane,omitempty"`
	Index  uint64  `json:"index"`
	Term   uint64  `json:"term"`
	Kind   string  `json:"kind"`
	Bytes  int     `json:"bytes"`
	Detail string  `json:"detail"`
}

// listEntries prints each entry as soon as it is read, because a log may be large.
func (p *program) listEntries(reader *repair.Reader, output output, lane *uint32) error {
	prefix := ""
	if lane != nil {
		prefix = fmt.Sprintf("lane %d\t", *lane)
	}
	encoder := json.NewEncoder(p.out)
	encoder.SetEscapeHTML(false)
	for entry, err := range reader.Entries(0) {
		if err != nil {
			return err
		}
		line := entryLine{Lane: lane, Index: entry.Index, Term: entry.Term, Bytes: len(entry.Data)}
		line.Kind, line.Detail = waltool.Describe(&entry)
		if output == outputJSON {
			err = encoder.Encode(line)
		} else {
			_, err = fmt.Fprintf(p.out, "%s%d\tterm %d\t%s\t%d bytes\t%s\n", prefix, line.Index, line.Term, line.Kind,
				line.Bytes, line.Detail)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
