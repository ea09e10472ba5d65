package status

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/inspect/support"
	"forebay/internal/api"
	"forebay/replicate/peer"
)

const (
	// supportCall asks a node for its report.
	supportCall = "support"
	// supportTimeout bounds a report's questions to other nodes.
	supportTimeout = 10 * time.Second
	// supportGrace is how much longer a report waits for its parts. Some cannot be interrupted.
	supportGrace = 2 * time.Second
	// maxReport bounds another node's report, in bytes.
	maxReport = 128 << 20
	// supportItems is how many batches of each lane, gaps and parked records a report lists.
	supportItems = 200
)

// SupportReports makes a node's part of a support bundle. All fields are required.
type SupportReports struct {
	Own *Reporter
	// FullStatus is the status with its problems. In a cluster it asks the other nodes.
	FullStatus func(context.Context) api.Status
	Lists      *Lists
	Metrics    *Metrics
	Roster     Roster
	Log        *RecentLog
}

// Roster lists the members of the cluster.
type Roster interface {
	// Describe tells what this node knows by itself.
	Describe() peer.Description
	// Cluster asks the other nodes.
	Cluster(ctx context.Context) (api.Cluster, error)
}

// Serve offers this node's report to the other nodes.
func (rs *SupportReports) Serve() {
	rs.Own.Lanes.Hub().Handle(supportCall, func(ctx context.Context, _ peer.Call, out io.Writer) error {
		return json.NewEncoder(out).Encode(rs.supportReport(ctx))
	})
}

// Support implements admin.Supporter.
func (rs *SupportReports) Support(ctx context.Context, node string) (r api.SupportReport, err error) {
	if node == "" || node == rs.Own.InForce.First.Node.ID {
		return rs.supportReport(ctx), nil
	}
	hub := rs.Own.Lanes.Hub()
	if hub == nil || !slices.Contains(rs.memberNames(), node) {
		return r, forward.Refuse(api.ErrNotFound, "%q is not a cluster member known to this node", node)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*supportTimeout)
	defer cancel()
	answer, err := hub.Stream(ctx, node, supportCall, nil)
	if err == nil {
		err = json.NewDecoder(io.LimitReader(answer, maxReport)).Decode(&r)
		_ = answer.Close()
	}
	switch {
	case errors.Is(err, peer.ErrUnknownKind):
		return r, forward.Refuse(api.ErrConflict, "%s cannot produce a support report because it runs version 0.2 or is still starting", node)
	case err != nil:
		return r, forward.Refuse(api.ErrNotLeader, "%s is not responding: %w", node, err)
	}
	return r, nil
}

// memberNames lists the members of lane 0. While that is not known, it lists cluster.peers.
func (rs *SupportReports) memberNames() []string {
	self := rs.Roster.Describe()
	if len(self.Members) == 0 {
		return append([]string{}, self.Listed...)
	}
	var names []string
	for _, m := range self.Members {
		names = append(names, m.Node)
	}
	return names
}

// supportReport gathers what this node knows. A part that fails or hangs is noted in the report.
func (rs *SupportReports) supportReport(ctx context.Context) api.SupportReport {
	patience, giveUp := context.WithTimeout(ctx, supportTimeout+supportGrace)
	defer giveUp()
	ctx, cancel := context.WithTimeout(ctx, supportTimeout)
	defer cancel()
	r := support.NewReport(rs.Own.InForce.First.Node.ID, rs.Log.scrubber(rs.Own.InForce))
	r.Profiles() // first, so that they do not show this work
	r.Text("log.txt", rs.Log.recent.String())
	r.Text("config.toml", rs.Own.Config())
	r.Gather(patience, append(rs.statusParts(ctx),
		support.Part{Name: "system.json", Add: func(r *support.Report) {
			r.JSON("system.json", support.DescribeSystem(rs.Own.InForce.First.Node.DataDir), nil)
		}},
		support.Part{Name: "config-history.json", Add: func(r *support.Report) {
			history, err := rs.Lists.ConfigHistory(ctx)
			r.JSON("config-history.json", history, err)
		}},
		support.Part{Name: "gaps.json", Add: func(r *support.Report) { addList(ctx, r, "gaps.json", rs.Lists.ListGaps) }},
		support.Part{Name: "parked.json", Add: func(r *support.Report) { addList(ctx, r, "parked.json", rs.Lists.ListParked) }},
		support.Part{Name: "metrics.txt", Add: rs.addMetrics},
		support.Part{Name: "files.txt", Add: func(r *support.Report) { r.Listing(rs.Own.InForce.First.Node.DataDir) }},
	)...)
	return r.SupportReport
}

// statusParts lists the parts of a report that describe the lanes and the cluster.
func (rs *SupportReports) statusParts(ctx context.Context) []support.Part {
	batches := support.Part{Name: "batches-*.json", Add: func(r *support.Report) {
		for _, lane := range rs.Own.Status().Lanes {
			page, err := rs.Own.Batches(lane.Lane, 0, supportItems)
			r.JSON(fmt.Sprintf("batches-%d.json", lane.Lane), page, err)
		}
	}}
	status := support.Part{Name: "status.json", Add: func(r *support.Report) { r.JSON("status.json", rs.FullStatus(ctx), nil) }}
	if rs.Own.InForce.First.Cluster == nil {
		return []support.Part{status, batches}
	}
	return []support.Part{
		status,
		{Name: "the list of members", Add: func(r *support.Report) { r.Members = rs.memberNames() }},
		{Name: "status-own.json", Add: func(r *support.Report) { r.JSON("status-own.json", rs.Own.Status(), nil) }},
		{Name: "cluster.json", Add: func(r *support.Report) {
			cluster, err := rs.Roster.Cluster(ctx)
			r.JSON("cluster.json", cluster, err)
		}},
		batches,
	}
}

// addList adds the first items of a long list.
func addList[T any](ctx context.Context, r *support.Report, name string, open func(context.Context, api.Part) (api.List[T], error)) {
	list, err := open(ctx, api.Part{})
	if err != nil {
		r.Lacks(name, err)
		return
	}
	items, lacks := []T{}, list.Lacks
	for item, err := range list.Items {
		if err == nil && len(items) == supportItems {
			err = fmt.Errorf("only the first %d items are listed", supportItems)
		}
		if err != nil {
			lacks = errors.Join(lacks, err)
			break
		}
		items = append(items, item.Item)
	}
	r.JSON(name, items, nil)
	if lacks != nil {
		r.Lacks(name, lacks)
	}
}

func (rs *SupportReports) addMetrics(r *support.Report) {
	families, err := rs.Metrics.Gatherer().Gather()
	if err != nil {
		r.Lacks("metrics.txt", err)
	}
	var text strings.Builder
	for _, family := range families {
		_, _ = expfmt.MetricFamilyToText(&text, family) // a Builder does not fail
	}
	r.Text("metrics.txt", text.String())
}
