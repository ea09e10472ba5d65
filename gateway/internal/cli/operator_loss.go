package cli

import (
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func recoveryTable(t *terminal.Table, r *waltool.Recovery) {
	t.Line("gateway %s goes on as a cluster of %s alone, with what its disk knows:", r.Gateway, r.Node)
	t.Line("")
	t.Row("LANE", "LAST ENTRY", "TERM", "KNOWN UNTIL", "LAST BATCH", "NOT CUT YET")
	for _, l := range r.Lanes {
		t.Row(l.Lane, l.Last, l.Term, timeText(&l.KnownUntil), api.ShortBatch(l.LastBatch), count(int(l.OpenRecords), "record"))
	}
	t.Line("")
	t.Line("Other nodes may have had later entries. Those are gone. Forebay reads their records from Kafka")
	t.Line("again. Afterwards, `forebay gaps list` shows the records that Kafka no longer had.")
	t.Line("Records that came over HTTP are LOST with those entries, unless their clients post them again.")
	t.Line("")
	t.Line("A sink may have received more than this disk knows. Each sink continues with the batch below, so")
	t.Line("it may get records AGAIN. The numbers of new batches jump by 1,000,000 after LAST BATCH.")
	t.Line("")
	behind := false
	t.Row("SINK", "LANE", "FROM BATCH")
	for _, l := range r.Lanes {
		behind = behind || l.Behind
		for _, s := range l.Sinks {
			from := api.ShortBatch(s.Next)
			if s.Detached {
				from = "none: it goes on from Kafka, and needs no --sink-has"
			}
			t.Row(s.Name, l.Lane, from)
		}
	}
	t.Line("")
	if behind {
		t.Line("If FROM BATCH is not after LAST BATCH, the sink may already have some of the batches in that range.")
		t.Line("It can then refuse to start, and say \"ahead of the log\". If its destination has them, give an empty answer now.")
		t.Line("Repeat the command with --sink-has NAME=BATCH, once for each lane. BATCH is the last batch that the sink has.")
		t.Line("")
	}
	t.Line("No other node may be started again with its old data directory: it would go on as the old cluster.")
}
