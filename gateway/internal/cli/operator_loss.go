package cli

import (
	"forebay/gateway/internal/inspect/display"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func recoveryTable(t *terminal.Table, r *waltool.Recovery) {
	t.Line("gateway %s will continue with %s as its only node, using the data on this node's disk:", r.Gateway, r.Node)
	t.Line("")
	t.Row("LANE", "LAST ENTRY", "TERM", "KNOWN UNTIL", "LAST BATCH", "NOT CUT YET")
	for _, l := range r.Lanes {
		t.Row(l.Lane, l.Last, l.Term, display.Time(&l.KnownUntil), api.ShortBatch(l.LastBatch), display.Count(int(l.OpenRecords), "record"))
	}
	t.Line("")
	t.Line("The other nodes may have had later entries, which are lost. Forebay will consume their records from")
	t.Line("Kafka again. Afterwards, `forebay gaps list` shows the records that Kafka no longer had.")
	t.Line("Records in those entries that were received over HTTP are LOST unless the clients send them again.")
	t.Line("")
	t.Line("A sink may have received more batches than this disk lists. Each sink resumes at the batch below, so")
	t.Line("it may receive records AGAIN. The numbers of new batches jump by 1,000,000 after LAST BATCH.")
	t.Line("")
	behind := false
	t.Row("SINK", "LANE", "FROM BATCH")
	for _, l := range r.Lanes {
		behind = behind || l.Behind
		for _, s := range l.Sinks {
			from := api.ShortBatch(s.Next)
			if s.Detached {
				from = detachedFrom.on(t.Screen)
			}
			t.Row(s.Name, l.Lane, from)
		}
	}
	t.Line("")
	if behind {
		t.Line("If FROM BATCH is not after LAST BATCH, the sink may already have received some batches in that range.")
		t.Line("It may then fail to start, and report that it is \"ahead of the log\". If its destination contains those")
		t.Line("batches, press Enter to cancel, and run the command again with --sink-has NAME=BATCH, once for each lane.")
		t.Line("BATCH is the last batch that the sink has received.")
		t.Line("")
	}
	t.Line("Never start another node with its old data directory, because it would continue as the old cluster.")
}
