package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/common/expfmt"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/inspect/support"
	"forebay/gateway/internal/server/admin"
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

// reports makes a node's part of a support bundle.
type reports struct {
	n *Node
	// recent keeps the newest lines of the logger.
	recent support.Recent
	staged stagedFiles
}

// serveSupport offers this node's report to the other nodes.
func (rs *reports) serveSupport(hub *peer.Hub) {
	hub.Handle(supportCall, func(ctx context.Context, _ peer.Call, out io.Writer) error {
		return json.NewEncoder(out).Encode(rs.supportReport(ctx))
	})
}

// Support implements admin.Supporter.
func (rs *reports) Support(ctx context.Context, node string) (r api.SupportReport, err error) {
	if node == "" || node == rs.n.config.Node.ID {
		return rs.supportReport(ctx), nil
	}
	hub := rs.n.hub()
	if hub == nil || !slices.Contains(rs.memberNames(), node) {
		return r, forward.Refuse(api.ErrNotFound, "this node knows no member %q", node)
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
		return r, forward.Refuse(api.ErrConflict, "%s makes no report: it runs 0.2, or is still starting", node)
	case err != nil:
		return r, forward.Refuse(api.ErrNotLeader, "%s does not answer: %w", node, err)
	}
	return r, nil
}

// memberNames lists the members of lane 0. While that is not known, it lists cluster.peers.
func (rs *reports) memberNames() []string {
	self := rs.n.members.Describe()
	if len(self.Members) == 0 {
		return append([]string{}, self.Listed...)
	}
	var names []string
	for _, m := range self.Members {
		names = append(names, m.Node)
	}
	return names
}

// maxStagedFiles bounds the configurations that a node keeps for their secrets.
const maxStagedFiles = 16

// stagedFiles holds the configurations of the last reloads, oldest first. It includes the refused
// ones, because their secrets may have reached the log too.
type stagedFiles struct {
	mu    sync.Mutex
	files []*config.File
}

// rememberSecrets keeps a configuration for scrubber. Before it forgets the oldest one, it takes
// that one's secrets out of the kept lines of the log.
func (rs *reports) rememberSecrets(file *config.File) {
	s := &rs.staged
	s.mu.Lock()
	s.files = append(s.files, file)
	oldest, full := s.files[0], len(s.files) > maxStagedFiles
	s.mu.Unlock()
	if !full {
		return
	}
	rs.recent.Scrub(config.Scrubber(oldest)) // it reads files, so the lock is not held
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = slices.DeleteFunc(s.files, func(f *config.File) bool { return f == oldest })
}

// scrubber returns a function that takes the secrets of all known configurations out of a text.
func (rs *reports) scrubber() func(string) string {
	s := &rs.staged
	s.mu.Lock()
	files := append(slices.Clone(s.files), rs.n.config, rs.n.current())
	s.mu.Unlock()
	return config.Scrubber(files...)
}

// supportReport gathers what this node knows. A part that fails or hangs is noted in the report.
func (rs *reports) supportReport(ctx context.Context) api.SupportReport {
	patience, giveUp := context.WithTimeout(ctx, supportTimeout+supportGrace)
	defer giveUp()
	ctx, cancel := context.WithTimeout(ctx, supportTimeout)
	defer cancel()
	r := support.NewReport(rs.n.config.Node.ID, rs.scrubber())
	r.Profiles() // first, so that they do not show this work
	r.Text("log.txt", rs.recent.String())
	r.Text("config.toml", rs.n.views.Config())
	r.Gather(patience, append(rs.statusParts(ctx),
		support.Part{Name: "system.json", Add: func(r *support.Report) { r.JSON("system.json", support.DescribeSystem(rs.n.config.Node.DataDir), nil) }},
		support.Part{Name: "config-history.json", Add: func(r *support.Report) {
			history, err := rs.n.views.ConfigHistory(ctx)
			r.JSON("config-history.json", history, err)
		}},
		support.Part{Name: "gaps.json", Add: func(r *support.Report) { addList(ctx, r, "gaps.json", rs.n.views.ListGaps) }},
		support.Part{Name: "parked.json", Add: func(r *support.Report) { addList(ctx, r, "parked.json", rs.n.views.ListParked) }},
		support.Part{Name: "metrics.txt", Add: rs.addMetrics},
		support.Part{Name: "files.txt", Add: func(r *support.Report) { r.Listing(rs.n.config.Node.DataDir) }},
	)...)
	return r.SupportReport
}

// statusParts lists the parts of a report that describe the lanes and the cluster.
func (rs *reports) statusParts(ctx context.Context) []support.Part {
	batches := support.Part{Name: "batches-*.json", Add: func(r *support.Report) {
		for _, lane := range rs.n.views.Status().Lanes {
			page, err := rs.n.views.Batches(lane.Lane, 0, supportItems)
			r.JSON(fmt.Sprintf("batches-%d.json", lane.Lane), page, err)
		}
	}}
	status := func(of admin.Reporter) support.Part {
		return support.Part{Name: "status.json", Add: func(r *support.Report) { r.JSON("status.json", admin.FullStatus(ctx, of), nil) }}
	}
	if rs.n.config.Cluster == nil {
		return []support.Part{status(rs.n.views), batches}
	}
	return []support.Part{
		status(rs.n.inCluster()),
		{Name: "the list of members", Add: func(r *support.Report) { r.Members = rs.memberNames() }},
		{Name: "status-own.json", Add: func(r *support.Report) { r.JSON("status-own.json", rs.n.views.Status(), nil) }},
		{Name: "cluster.json", Add: func(r *support.Report) {
			cluster, err := rs.n.members.Cluster(ctx)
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
			err = fmt.Errorf("only the first %d are listed", supportItems)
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

func (rs *reports) addMetrics(r *support.Report) {
	families, err := rs.n.views.scraped().Gather()
	if err != nil {
		r.Lacks("metrics.txt", err)
	}
	var text strings.Builder
	for _, family := range families {
		_, _ = expfmt.MetricFamilyToText(&text, family) // a Builder does not fail
	}
	r.Text("metrics.txt", text.String())
}
