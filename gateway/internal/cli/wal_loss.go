package cli

import (
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

func lossTable(t *terminal.Table, r *waltool.Loss) {
	t.Line("Repair of %s (log %s of gateway %s)", r.Dir, r.LogID, r.Gateway)
	for _, d := range r.Damage {
		t.Line("damaged: %s", d)
	}
	for _, d := range r.Unreadable {
		t.Line("unreadable: %s", waltool.EntriesText(d.First, d.Last))
	}
	if r.KeepsLast < r.Keeps {
		t.Line("to keep: no entries; the log will continue after the snapshot at entry %d", r.KeepsLast)
	} else {
		t.Line("to keep: %s", waltool.EntriesText(r.Keeps, r.KeepsLast))
	}
	for _, d := range r.Drops {
		t.Line("to remove: %s", waltool.EntriesText(d.First, d.Last))
	}
	if r.EndUnknown {
		t.Line("cannot determine whether the log had entries after entry %d", r.KeepsLast)
	}
	if len(r.Voters) > 0 {
		t.Line("the remaining entries list the voters %s: after the repair, run `forebay operator recover -c FILE` to make this node the only voter", strings.Join(r.Voters, ", "))
	}
	if r.NewTerm > 0 {
		t.Line("Raft's term and vote will be recreated with term %d", r.NewTerm)
	}
	historyLine(t, r)
	for _, b := range r.Batches {
		what := "will be removed"
		switch {
		case b.History:
			continue
		case len(b.Had) > 0 && len(b.Lacked) > 0:
			what = fmt.Sprintf("will be removed; already delivered to %s, but not to %s", strings.Join(b.Had, ", "), strings.Join(b.Lacked, ", "))
		case len(b.Had) > 0:
			what = fmt.Sprintf("will be removed; already delivered to %s", strings.Join(b.Had, ", "))
		case len(b.Lacked) > 0:
			what = fmt.Sprintf("will be removed; not delivered to %s", strings.Join(b.Lacked, ", "))
		}
		t.Line("batch %s (%d records) %s%s", api.ShortBatch(b.ID), b.Records, what, rangesText(b.Ranges))
	}
	for _, run := range r.Partitions {
		t.Line("%s", rereadText(run))
	}
	if slices.ContainsFunc(r.Partitions, func(run waltool.PartitionRun) bool { return !run.Posted }) {
		t.Line("records that Kafka no longer has will be lost; `forebay gaps list` shows them once the node is running")
	}
	if r.VoidFrom != "" {
		t.Line("abandoned, and never reused: %s", waltool.BatchesText(api.ShortBatch(r.VoidFrom), api.ShortBatch(r.VoidTo)))
	}
	for _, s := range r.Sinks {
		if s.Detached {
			t.Line("sink %s is detached and will resume from Kafka; if its destination stores no positions, it may receive records AGAIN; "+
				"if it is paused after the node starts, run `forebay sinks resume %[1]s`", s.Name)
			continue
		}
		text := fmt.Sprintf("sink %s will resume at batch %s", s.Name, api.ShortBatch(s.Next))
		if s.Again != "" {
			text += fmt.Sprintf("; it has already received %s, whose records will be delivered AGAIN under later batch numbers", s.Again)
		}
		if s.MayHaveMore {
			text += "; it may have received more batches than the log lists, and would then receive their records AGAIN; " +
				"if it later reports that it is ahead of the log, specify its last batch with --sink-has"
		}
		t.Line("%s", text)
	}
	if r.Parked > 0 {
		t.Line("%d records will no longer be parked: their sinks will receive and refuse them again", r.Parked)
	}
	for _, s := range r.Snapshots {
		t.Line("snapshot %s will be removed", s)
	}
}

// rereadText says which offsets of a partition are read again.
func rereadText(r waltool.PartitionRun) string {
	text := fmt.Sprintf("%s/%d will be consumed from Kafka again, starting at offset %d", r.Topic, r.Partition, r.First)
	if r.Posted {
		text = fmt.Sprintf("%s/%d was received over HTTP: its records from offset %d onward will be LOST unless the clients send them again", r.Topic, r.Partition, r.First)
	}
	switch {
	case r.Last < r.First:
		return text + "; the log may or may not have had later offsets"
	case r.OrMore:
		return text + fmt.Sprintf("; the log had %s, and possibly more", waltool.RunText(r.First, r.Last))
	}
	return text + fmt.Sprintf("; the log had %s", waltool.RunText(r.First, r.Last))
}

// historyLine sums up the oldest batches, which the repair removes. Every sink already has them.
func historyLine(t *terminal.Table, r *waltool.Loss) {
	var first, last string
	var n, records int64
	for _, b := range r.Batches {
		if !b.History {
			continue
		}
		if n == 0 {
			first = b.ID
		}
		last, n, records = b.ID, n+1, records+b.Records
	}
	if n > 0 {
		t.Line("%d batches (%d records), %s to %s, will be removed; every sink has already received them", n, records, api.ShortBatch(first), api.ShortBatch(last))
	}
}

func rangesText(ranges []record.Range) string {
	var b strings.Builder
	for i, r := range ranges {
		sep := " "
		if i == 0 {
			sep = ": "
		}
		fmt.Fprintf(&b, "%s%s/%d %s", sep, r.Topic, r.Partition, waltool.RunText(r.First, r.Last))
	}
	return b.String()
}
