package sinkbuild

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/dbpools"
	"forebay/sinks/sqlsink"
)

// inspectTimeout bounds the questions to all servers together.
const inspectTimeout = 3 * time.Second

func batchSize(b config.Batch) sqlsink.BatchSize {
	return sqlsink.BatchSize{MaxBytes: int64(b.MaxBytes), MaxRecords: b.MaxRecords}
}

// ServerWarnings asks the sinks' databases what may hold up a batch, once for each pool. It skips a
// server that does not answer, because a file is often checked far from its servers.
func ServerWarnings(ctx context.Context, f *config.File, pools *Pools) (all []string) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	askedFor := map[string]string{}
	for _, pool := range dbpools.Of(&f.Config) {
		for _, name := range pool.Sinks {
			askedFor[name] = pool.Sinks[0]
		}
	}
	names := slices.Sorted(maps.Keys(f.Sinks))
	answers := make([][]string, len(names))
	var asking sync.WaitGroup
	for i, name := range names {
		if askedFor[name] = cmp.Or(askedFor[name], name); askedFor[name] != name {
			continue
		}
		if sink, err := Quiet(f, name); err == nil && sink.Diagnostics.Server != nil {
			pools.Join(sink)
			asking.Go(func() { answers[i], _ = sink.Diagnostics.Server.Inspect(ctx, batchSize(f.Batch)) })
		}
	}
	asking.Wait()
	for _, name := range names {
		asked, _ := slices.BinarySearch(names, askedFor[name])
		for _, warning := range answers[asked] {
			all = append(all, "sinks."+name+": "+warning)
		}
	}
	return all
}

// KeepInspecting makes a sink give the warnings of [ServerWarnings] while it runs. inForce returns
// the table batch, which a reload changes without building the sink again.
func KeepInspecting(sink *Sink, inForce func() config.Batch) {
	if sink.Diagnostics.Server != nil {
		sink.Diagnostics.Server.KeepInspecting(func() sqlsink.BatchSize { return batchSize(inForce()) })
	}
}
