package main

import (
	"forebay/internal/admin"
	"forebay/internal/repair/offline"
	"forebay/internal/terminal"
)

func recoveryTable(t *terminal.Table, r *offline.Recovery) {
	t.Line("gateway %s goes on as a cluster of %s alone, with what its disk knows:", r.Gateway, r.Node)
	t.Line("")
	t.Row("LANE", "LAST ENTRY", "TERM", "KNOWN UNTIL", "LAST BATCH", "NOT CUT YET")
	for _, l := range r.Lanes {
		t.Row(l.Lane, l.Last, l.Term, timeText(&l.KnownUntil), admin.ShortBatch(l.LastBatch), count(int(l.OpenRecords), "record"))
	}
	t.Line("")
	t.Line("Entries behind these, that only other nodes had, are gone. Their records are read from Kafka")
	t.Line("again where Kafka still has them; `forebay gaps list` shows afterwards where it has not.")
	t.Line("Records in them that came over HTTP are LOST, unless their clients post them again.")
	t.Line("")
	t.Line("A sink may have got more than this disk knows. What it has from these batches on comes to it")
	t.Line("AGAIN, what lies behind the last batch under numbers that are 1,000,000 higher:")
	t.Line("")
	behind := false
	t.Row("SINK", "LANE", "FROM BATCH")
	for _, l := range r.Lanes {
		behind = behind || l.Behind
		for _, s := range l.Sinks {
			t.Row(s.Name, l.Lane, admin.ShortBatch(s.Next))
		}
	}
	t.Line("")
	if behind {
		t.Line("Where that is not behind the last batch, the sink may have those between already, and then refuses to start:")
		t.Line("\"ahead of the log\". Look at what it has. If it has them, answer nothing now, and type the same again with")
		t.Line("--sink-has NAME=BATCH, the last batch that it has, once for each lane.")
		t.Line("")
	}
	t.Line("No other node may be started again with its old data directory: it would go on as the old cluster.")
}
