package validate

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/preflight"
	"forebay/replicate/state"
	"forebay/sinks/registry"
)

// ConnectTimeout bounds [Connect]. It leaves time to start the program within 15 seconds.
const ConnectTimeout = 13 * time.Second

// Finding is one line of `forebay validate --connect`.
type Finding struct {
	Status preflight.Status `json:"status"`
	// Key is the table or the key of the configuration, such as "sinks.orders".
	Key string `json:"key"`
	// Subject is what was checked, such as `topic "orders"`.
	Subject string `json:"subject"`
	// Message says what was found. After a failure it ends with the cure. It has no secrets, but
	// may quote a record.
	Message string `json:"message"`
}

// Failed tells whether the gateway would not start, or a part of it would wait.
func (f Finding) Failed() bool { return f.Status == preflight.Failed }

// Connect tries each connection, topic, right and directory of a file from [Load], and runs each
// mapping on the newest records in Kafka. It includes the checks of [Places]. It changes nothing,
// joins no group, and may run beside the node.
//
// It returns within [ConnectTimeout], or by the deadline of ctx. A server that does not answer by
// then is a failed finding. The node's findings come first, then those of the receivers, the
// registries, the sinks and their connection pools. The plan lacks a receiver whose checks timed out,
// and marks the plan of such a sink as incomplete.
func Connect(ctx context.Context, f *config.File) ([]Finding, preflight.Plan) {
	limit := ConnectTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline))
	}
	all := newChecks(ctx, limit)
	all.start("node", "disk and addresses", func(ctx context.Context, report preflight.Report) { checkNode(ctx, f, report) })
	all.start("node.dataDir", "log and destinations", func(ctx context.Context, _ preflight.Report) { checkPlaces(ctx, f, all) })
	if f.Cluster != nil {
		all.start("cluster", "peers", func(ctx context.Context, report preflight.Report) { checkPeers(ctx, f, report) })
	}
	lanes := sync.OnceValue(func() []*state.State { return statesIn(f.Node.DataDir) })
	plan := &planner{file: f, positions: sync.OnceValue(func() []state.PartitionPosition { return positionsOf(lanes()) })}
	var intakes intakes
	for _, from := range f.Sources() {
		intakes = append(intakes, startReceiver(all, plan, from))
	}
	for _, name := range slices.Sorted(maps.Keys(f.Registries)) {
		all.start("registries."+name, "servers", registry.New(name, f.Registries[name]).Preflight)
	}
	pools := new(sinkbuild.Pools)
	pools.SetLimits(&f.Config)
	defer pools.Close()
	for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
		s := sinkCheck{file: f, name: name, intakes: intakes, pools: pools}
		all.start("sinks."+name, "destination", s.checkDestination)
		all.start("sinks."+name, "mapping", s.checkMapping)
		all.start("sinks."+name, "", func(ctx context.Context, report preflight.Report) {
			if c, _ := destinations.CompareRules(lanes(), &f.Config, name, name); c.IsNeeded() {
				s.checkRules(ctx, c, intakes.of(f, name).topics, report)
			}
		})
		all.start("sinks."+name, "", func(ctx context.Context, report preflight.Report) { plan.addSink(ctx, s, report) })
	}
	startConnectionLimits(all, f, pools)
	return all.wait(config.Scrubber(f)), plan.result()
}

// checkPlaces gives a finding for each problem of [Places]. It also asks the servers whose each
// destination is while there is no log.
func checkPlaces(ctx context.Context, f *config.File, all *checks) {
	problems, _ := errors.AsType[config.Problems](places(ctx, f, true))
	for _, problem := range problems {
		all.add(problem.Key).About("start").Failf("the node would fail to start: %s", problem.Message)
	}
}
