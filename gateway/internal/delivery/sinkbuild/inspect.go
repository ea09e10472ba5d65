package sinkbuild

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/sinks/sqlsink"
)

// inspectTimeout bounds the questions to all servers together.
const inspectTimeout = 3 * time.Second

func batchSize(b config.Batch) sqlsink.BatchSize {
	return sqlsink.BatchSize{MaxBytes: int64(b.MaxBytes), MaxRecords: b.MaxRecords}
}

// ServerWarnings asks the sinks' databases what may hold up a batch. It skips a server that does
// not answer, because a file is often checked far from its servers.
func ServerWarnings(ctx context.Context, f *config.File) []string {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	var asking sync.WaitGroup
	all := make([][]string, len(f.Sinks))
	for i, name := range slices.Sorted(maps.Keys(f.Sinks)) {
		sink, err := Quiet(f, name)
		if err == nil && sink.Diagnostics.Server != nil {
			asking.Go(func() {
				warnings, _ := sink.Diagnostics.Server.Inspect(ctx, batchSize(f.Batch))
				for _, warning := range warnings {
					all[i] = append(all[i], "sinks."+name+": "+warning)
				}
			})
		}
	}
	asking.Wait()
	return slices.Concat(all...)
}

// KeepInspecting makes a sink give the warnings of [ServerWarnings] while it runs. inForce returns
// the table batch, which a reload changes without building the sink again.
func KeepInspecting(sink *Sink, inForce func() config.Batch) {
	if sink.Diagnostics.Server != nil {
		sink.Diagnostics.Server.KeepInspecting(func() sqlsink.BatchSize { return batchSize(inForce()) })
	}
}
