package cli

import (
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

func lossTable(t *terminal.Table, r *waltool.Loss) {
	t.Line("Repair of %s (log %s of gateway %s)", r.Dir, r.LogID, r.Gateway)
	for _, d := range r.Damage {
		t.Line("damaged: %s", d)
	}
	for _, d := range r.Unreadable {
		t.Line("not whole: %s", waltool.EntriesText(d.First, d.Last))
	}
	if r.KeepsLast < r.Keeps {
		t.Line("stays: no entry; the log goes on behind the snapshot of entry %d", r.KeepsLast)
	} else {
		t.Line("stays: %s", waltool.EntriesText(r.Keeps, r.KeepsLast))
	}
	for _, d := range r.Drops {
		t.Line("goes: %s", waltool.EntriesText(d.First, d.Last))
	}
	if r.EndUnknown {
		t.Line("it is unknown whether the log had entries after entry %d", r.KeepsLast)
	}
	if len(r.Voters) > 0 {
		t.Line("the remaining entries name the voters %s: after the repair, "+
			"`forebay operator recover -c FILE` makes this node the only voter", strings.Join(r.Voters, ", "))
	}
	if r.NewTerm > 0 {
		t.Line("Raft's term and vote are made anew, with term %d", r.NewTerm)
	}
	historyLine(t, r)
	for _, b := range r.Batches {
		what := "goes"
		switch {
		case b.History:
			continue
		case len(b.Had) > 0 && len(b.Lacked) > 0:
			what = fmt.Sprintf("goes; %s have it, %s do not", strings.Join(b.Had, ", "), strings.Join(b.Lacked, ", "))
		case len(b.Had) > 0:
			what = fmt.Sprintf("goes; %s have it", strings.Join(b.Had, ", "))
		case len(b.Lacked) > 0:
			what = fmt.Sprintf("goes; %s do not have it", strings.Join(b.Lacked, ", "))
		}
		t.Line("batch %s of %d records %s%s", b.ID, b.Records, what, rangesText(b.Ranges))
	}
	for _, run := range r.Partitions {
		t.Line("%s", rereadText(run))
	}
	if slices.ContainsFunc(r.Partitions, func(run waltool.PartitionRun) bool { return !run.Posted }) {
		t.Line("records that Kafka no longer has are lost: `forebay gaps list` shows them once the node runs")
	}
	if r.VoidFrom != "" {
		t.Line("given up, and not used again: %s", waltool.BatchesText(r.VoidFrom, r.VoidTo))
	}
	for _, s := range r.Sinks {
		if s.Detached {
			t.Line("sink %s is detached, and goes on from Kafka; if its destination stores no positions, it may get records AGAIN; "+
				"if it is paused after the start, type `forebay sinks resume %[1]s`", s.Name)
			continue
		}
		text := fmt.Sprintf("sink %s goes on with batch %s", s.Name, s.Next)
		if s.Again != "" {
			text += fmt.Sprintf("; it has %s, whose records come to it AGAIN under later numbers", s.Again)
		}
		if s.MayHaveMore {
			text += "; it may have more batches than the log knows, and get their records AGAIN; " +
				"if it then reports that it is ahead of the log, name its last batch with --sink-has"
		}
		t.Line("%s", text)
	}
	if r.Parked > 0 {
		t.Line("%d records are no longer parked: their sinks get and refuse them again", r.Parked)
	}
	for _, s := range r.Snapshots {
		t.Line("snapshot %s goes", s)
	}
}

// rereadText says which offsets of a partition are read again.
func rereadText(r waltool.PartitionRun) string {
	text := fmt.Sprintf("%s/%d is read from Kafka again from offset %d on", r.Topic, r.Partition, r.First)
	if r.Posted {
		text = fmt.Sprintf("%s/%d came over HTTP: it is LOST from offset %d on, unless its clients post it again", r.Topic, r.Partition, r.First)
	}
	switch {
	case r.Last < r.First:
		return text + "; it is unknown whether the log had later offsets"
	case r.OrMore:
		return text + fmt.Sprintf("; the log had %s, or more", waltool.RunText(r.First, r.Last))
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
		t.Line("%d batches of %d records, %s to %s, go; every sink has them", n, records, first, last)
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
