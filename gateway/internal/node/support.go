package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/common/expfmt"

	"forebay/gateway/internal/admin"
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/support"
	"forebay/internal/api"
	"forebay/internal/base/release"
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

// serveSupport offers this node's report to the other nodes.
func (n *Node) serveSupport(hub *peer.Hub) {
	hub.Handle(supportCall, func(ctx context.Context, _ peer.Call, out io.Writer) error {
		return json.NewEncoder(out).Encode(n.supportReport(ctx))
	})
}

// Support implements admin.Supporter.
func (n *Node) Support(ctx context.Context, node string) (r api.SupportReport, err error) {
	if node == "" || node == n.config.Node.ID {
		return n.supportReport(ctx), nil
	}
	hub := n.hub()
	if hub == nil || !slices.Contains(n.memberNames(), node) {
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
func (n *Node) memberNames() []string {
	self := n.members.Describe()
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
func (n *Node) rememberSecrets(file *config.File) {
	s := &n.setups.staged
	s.mu.Lock()
	s.files = append(s.files, file)
	oldest, full := s.files[0], len(s.files) > maxStagedFiles
	s.mu.Unlock()
	if !full {
		return
	}
	n.recent.Scrub(config.Scrubber(oldest)) // it reads files, so the lock is not held
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = slices.DeleteFunc(s.files, func(f *config.File) bool { return f == oldest })
}

// scrubber returns a function that takes the secrets of all known configurations out of a text.
func (n *Node) scrubber() func(string) string {
	s := &n.setups.staged
	s.mu.Lock()
	files := append(slices.Clone(s.files), n.config, n.current())
	s.mu.Unlock()
	return config.Scrubber(files...)
}

// supportReport gathers what this node knows. A part that fails or hangs is noted in the report.
func (n *Node) supportReport(ctx context.Context) api.SupportReport {
	patience, giveUp := context.WithTimeout(ctx, supportTimeout+supportGrace)
	defer giveUp()
	ctx, cancel := context.WithTimeout(ctx, supportTimeout)
	defer cancel()
	r := support.NewReport(n.config.Node.ID, n.scrubber())
	r.Profiles() // first, so that they do not show this work
	r.Text("log.txt", n.recent.String())
	r.Text("config.toml", n.Config())
	r.Gather(patience, append(n.statusParts(ctx),
		support.Part{Name: "system.json", Add: func(r *support.Report) { r.JSON("system.json", DescribeSystem(n.config.Node.DataDir), nil) }},
		support.Part{Name: "config-history.json", Add: func(r *support.Report) {
			history, err := n.ConfigHistory(ctx)
			r.JSON("config-history.json", history, err)
		}},
		support.Part{Name: "gaps.json", Add: func(r *support.Report) { addList(ctx, r, "gaps.json", n.ListGaps) }},
		support.Part{Name: "parked.json", Add: func(r *support.Report) { addList(ctx, r, "parked.json", n.ListParked) }},
		support.Part{Name: "metrics.txt", Add: n.addMetrics},
		support.Part{Name: "files.txt", Add: func(r *support.Report) { r.Listing(n.config.Node.DataDir) }},
	)...)
	return r.SupportReport
}

// statusParts lists the parts of a report that describe the lanes and the cluster.
func (n *Node) statusParts(ctx context.Context) []support.Part {
	batches := support.Part{Name: "batches-*.json", Add: func(r *support.Report) {
		for _, lane := range n.Status().Lanes {
			page, err := n.Batches(lane.Lane, 0, supportItems)
			r.JSON(fmt.Sprintf("batches-%d.json", lane.Lane), page, err)
		}
	}}
	status := func(of admin.Reporter) support.Part {
		return support.Part{Name: "status.json", Add: func(r *support.Report) { r.JSON("status.json", admin.FullStatus(ctx, of), nil) }}
	}
	if n.config.Cluster == nil {
		return []support.Part{status(n), batches}
	}
	return []support.Part{
		status(n.inCluster()),
		{Name: "the list of members", Add: func(r *support.Report) { r.Members = n.memberNames() }},
		{Name: "status-own.json", Add: func(r *support.Report) { r.JSON("status-own.json", n.Status(), nil) }},
		{Name: "cluster.json", Add: func(r *support.Report) {
			cluster, err := n.members.Cluster(ctx)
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
	if r.JSON(name, items, nil); lacks != nil {
		r.Lacks(name, lacks)
	}
}

func (n *Node) addMetrics(r *support.Report) {
	families, err := n.scraped().Gather()
	if err != nil {
		r.Lacks("metrics.txt", err)
	}
	var text strings.Builder
	for _, family := range families {
		_, _ = expfmt.MetricFamilyToText(&text, family) // a Builder does not fail
	}
	r.Text("metrics.txt", text.String())
}

// DescribeSystem describes this program and its machine, for a support bundle.
func DescribeSystem(dataDir string) map[string]any {
	facts := map[string]any{
		"version": release.Version, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH, "time": time.Now(),
		"cpus": runtime.NumCPU(), "gomaxprocs": runtime.GOMAXPROCS(0), "memoryBytes": availableMemory(), "openFilesLimit": openFiles(),
	}
	if release, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		facts["kernel"] = strings.TrimSpace(string(release))
	}
	if free, err := freeBytes(dataDir); err == nil {
		facts["diskFreeBytes"] = free
	}
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if strings.HasPrefix(s.Key, "vcs.") {
				facts[s.Key] = s.Value
			}
		}
	}
	return facts
}
