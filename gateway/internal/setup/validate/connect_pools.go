package validate

import (
	"context"
	"fmt"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/dbpools"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/preflight"
	"forebay/sinks/sqlsink"
)

// poolCheck compares the connections that the cluster may open with the limits of one pool's server.
type poolCheck struct {
	file *config.File
	// all lists the pools of the file, because several may count toward one limit. own is an index.
	all []dbpools.Pool
	own int
}

// startConnectionLimits starts one check for each pool, however many sinks share it.
func startConnectionLimits(checks *checks, f *config.File, pools *sinkbuild.Pools) {
	all := dbpools.Of(&f.Config)
	for i, pool := range all {
		checks.start("sinks."+pool.LimitedBy, "connections", func(ctx context.Context, report preflight.Report) {
			sink, err := sinkbuild.Quiet(f, pool.LimitedBy)
			if err != nil || sink.Diagnostics.Server == nil {
				return
			}
			pools.Join(sink)
			// The check of the sink's destination reports a server that cannot be reached.
			if limits, err := sink.Diagnostics.Server.ConnectionLimits(ctx); err == nil {
				poolCheck{f, all, i}.report(limits, report.About("connections"))
			}
		})
	}
}

// report leaves out a limit that an earlier pool shares, because that pool's check covers it.
func (c poolCheck) report(limits []sqlsink.ConnectionLimit, about preflight.Subject) {
	pool := &c.all[c.own]
	key := fmt.Sprintf("sinks.%s.%s.maxConnections", pool.LimitedBy, c.file.Sinks[pool.LimitedBy].Kind())
	for _, limit := range limits {
		counts := func(other dbpools.Pool) bool { return limit.Scope.Covers(pool.Key, other.Key) }
		if slices.IndexFunc(c.all, counts) != c.own {
			continue
		}
		total := 0
		for _, other := range c.all {
			if counts(other) {
				total += other.ClusterConnections(&c.file.Config)
			}
		}
		found := fmt.Sprintf("the gateway may open up to %s, and the %s's %s allows %d", preflight.Count(total, "connection"), limit.Scope, limit.Setting, limit.Connections)
		advice := fmt.Sprintf("lower %s, which is %d for each node, or raise %s", key, pool.Limit, limit.Setting)
		switch {
		case total > limit.Connections:
			about.Warnf("%s, so sinks and other clients may be unable to connect: %s", found, advice)
		case limit.Scope != sqlsink.OfUser && total > limit.Connections/2: // the user is normally Forebay's own
			about.Warnf("%s, which leaves only %d for other applications: %s", found, limit.Connections-total, advice)
		default:
			about.OKf("%s", found)
		}
	}
}
