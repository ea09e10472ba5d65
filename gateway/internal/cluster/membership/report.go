package membership

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// reportCall asks a node for its report. The name is part of the protocol.
const reportCall = "standing"

// Reports holds the reports of the nodes that answered, by node id.
type Reports map[string]Report

// Report is a node's account of itself.
type Report struct {
	Lanes []LaneReport `json:"lanes"`
	// Declines says why the node should lead nothing now. "" means that it may lead.
	Declines string `json:"declines,omitempty"`
	// Rests says that the node declines only because it was told to step down.
	Rests bool `json:"rests,omitempty"`
	// Leaves asks the leaders to take the node out of their lanes. See Manager.Leave.
	Leaves bool `json:"leaves,omitempty"`
	// Stops says that the node was told to stop.
	Stops bool `json:"stops,omitempty"`
	// Free is the free disk space and MinFree its lower limit, in bytes. Both are 0 if unknown.
	Free    int64 `json:"free"`
	MinFree int64 `json:"minFree"`
	// Log is the size of the logs of all lanes and MaxLog its limit, in bytes.
	Log    int64 `json:"log,omitempty"`
	MaxLog int64 `json:"maxLog,omitempty"`
	// Sinks names the configured sinks.
	Sinks []string `json:"sinks"`
	// Changing says that a reload is under way or has just ended. Sinks is then not compared.
	Changing bool `json:"changing,omitempty"`
	// Missed says that the node has missed a reload, and runs with another configuration.
	Missed string `json:"missed,omitempty"`
	// Adopted is the first term of the node's log, if an adoption has made it.
	Adopted uint64 `json:"adopted,omitempty"`
	// CallerSuperseded says that the caller's data directory has a successor, as far as the node knows.
	CallerSuperseded bool `json:"callerSuperseded,omitempty"`
	// Applied is the roster that the node has applied. Release 0.2 does not report it.
	Applied *rosterAt `json:"applied,omitempty"`
	// Directories, Roster and Version describe the cluster. Only the leader of lane 0 sets them.
	Directories directories `json:"directories,omitempty"`
	Roster      roster      `json:"roster,omitempty"`
	Version     string      `json:"version,omitempty"`
}

// LaneReport is a node's account of one lane.
type LaneReport struct {
	Role   string `json:"role"`
	Elects bool   `json:"elects"`
	Works  bool   `json:"works,omitempty"` // it leads, receives and delivers
	// Declines says why the node could not work as this lane's leader. "" means that it could.
	Declines string `json:"declines,omitempty"`
	Term     uint64 `json:"term"`
	Last     uint64 `json:"last"`
	Applied  uint64 `json:"applied"`
	// Closed says why the copy is not open. It is "" for an open one.
	Closed string `json:"closed,omitempty"`
	// Members lists the lane's members, and Waits says why a removal has to wait. Only the leader
	// sets them.
	Members []replicate.Member `json:"members,omitempty"`
	Waits   string             `json:"waits,omitempty"`
}

// declines says why a node should not lead a lane now. "" means that it may.
func (r Report) declines(lane uint32) string {
	if r.Declines == "" && int(lane) < len(r.Lanes) {
		return r.Lanes[lane].Declines
	}
	return r.Declines
}

// report makes this node's report.
func (m *Manager) report() Report {
	r := Report{Sinks: slices.Sorted(maps.Keys(m.config.Sinks)), Leaves: m.leaving.Load(), Adopted: m.adoptedTerm()}
	if m.sinks != nil {
		r.Sinks, r.Changing = m.sinks()
	}
	if m.missed != nil {
		r.Missed = m.missed()
	}
	if m.node.Stopping() {
		r.Declines, r.Stops = "the node is stopping", true
	} else if m.rests() {
		r.Declines, r.Rests = "the node was asked to step down", true
	}
	for k, own := range m.node.Lanes() {
		r.Lanes = append(r.Lanes, m.laneReport(uint32(k), own))
	}
	able := func(l LaneReport) bool { return l.Declines == "" }
	if len(r.Lanes) > 0 && r.Declines == "" && !slices.ContainsFunc(r.Lanes, able) {
		r.Declines = r.Lanes[0].Declines // version 0.2 reads only this field
	}
	if l := m.firstLane(); l != nil {
		applied, _ := appliedRoster(l) // the reconciler reports an unreadable roster
		r.Applied = &applied
		if len(r.Lanes) > 0 && r.Lanes[0].Role == api.RoleLeader {
			r.Roster = applied.Roster
			r.Directories = readDirectories(l)
			r.Version = l.ClusterVersion().String()
		}
	}
	disk := m.storage.Disk()
	r.Free, r.MinFree, r.Log, r.MaxLog = disk.Free, disk.MinFree, disk.Log, disk.MaxLog
	if r.Free < r.MinFree && (r.Declines == "" || r.Rests) {
		r.Declines, r.Rests = "the node's disk is nearly full", false
		if m.storage.OutOfInodes() {
			r.Declines = "the node's disk is full: it has no inodes left"
		}
	}
	return r
}

func (m *Manager) rests() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Now().Before(m.restsUntil)
}

func (m *Manager) laneReport(number uint32, own Lane) LaneReport {
	l, term := own.View()
	if l == nil {
		return LaneReport{Closed: own.WhyClosed()}
	}
	at := l.Status()
	r := LaneReport{
		Role: at.Role, Elects: l.Elects(), Works: term != nil, Declines: own.Declines(),
		Term: at.Term, Last: at.Last, Applied: at.Applied,
	}
	if at.Role == api.RoleLeader {
		r.Members = l.Members()
		m.mu.Lock()
		defer m.mu.Unlock()
		r.Waits = m.waits[number]
	}
	return r
}

// AnyLaneWorks reports whether some node leads a lane, and is ingesting and delivering.
func (all Reports) AnyLaneWorks() bool {
	for _, r := range all {
		if slices.ContainsFunc(r.Lanes, func(l LaneReport) bool { return l.Works }) {
			return true
		}
	}
	return false
}

// leaderOf names the node that reports leading a lane, or "". Among several, the latest term wins.
func leaderOf(lane uint32, all Reports) string {
	leader, term := "", uint64(0)
	for node, r := range all {
		if int(lane) < len(r.Lanes) && r.Lanes[lane].Role == api.RoleLeader && r.Lanes[lane].Term >= term {
			leader, term = node, r.Lanes[lane].Term
		}
	}
	return leader
}

// serveReports answers the calls that are about the whole node.
func (m *Manager) serveReports() {
	hub := m.node.Hub()
	hub.Handle(stepDownCall, func(ctx context.Context, _ peer.Call, _ io.Writer) error { return m.stepDown(ctx) })
	hub.Handle(reportCall, func(_ context.Context, call peer.Call, out io.Writer) error {
		r := m.report()
		caller, _ := m.classify(call.From)
		r.CallerSuperseded = caller == superseded
		text, err := json.Marshal(r)
		if err == nil {
			_, err = out.Write(text)
		}
		return err
	})
}

// reportOf asks another node for its report. ok is false if the node does not answer.
func (m *Manager) reportOf(ctx context.Context, node string) (r Report, ok bool) {
	text, err := m.node.Hub().Call(ctx, node, reportCall, nil)
	if ok = err == nil && json.Unmarshal(text, &r) == nil; ok {
		m.disks.update(node, r)
	}
	return r, ok
}

// reports collects the reports of this node and of all that answer. It leaves out nodes outside
// the cluster. So their sinks and disks do not count, and no leader takes them in.
func (m *Manager) reports(ctx context.Context) Reports {
	own := m.report()
	all := Reports{m.config.Node.ID: own}
	ctx, cancel := context.WithTimeout(ctx, m.config.PeerTimeouts().Ask)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, p := range m.node.Hub().Peers() {
		if !p.Reachable || m.whyOutside(identityOf(p)) != "" {
			continue
		}
		asking.Go(func() {
			if r, ok := m.reportOf(ctx, p.Node); ok && !r.predates(own) {
				mu.Lock()
				defer mu.Unlock()
				all[p.Node] = r
			}
		})
	}
	asking.Wait()
	return all
}

func identityOf(p peer.Status) peer.Identity {
	return peer.Identity{Node: p.Node, Incarnation: p.Incarnation}
}

// MissingSink returns a message if another node has a sink that this node lacks, and "" otherwise.
// During a rolling change such a node leads nothing (HARD-CASES 16).
func (m *Manager) MissingSink() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.missingSink
}

func missingSink(self string, all Reports) string {
	for _, node := range slices.Sorted(maps.Keys(all)) {
		if all[self].Changing || all[self].Missed != "" || all[node].Missed != "" {
			continue // a reload explains the difference
		}
		if slices.Equal(all[node].Sinks, all[self].Sinks) {
			continue
		}
		for _, sink := range all[node].Sinks {
			if !slices.Contains(all[self].Sinks, sink) {
				return fmt.Sprintf("%s has a sink %q that is missing from this node's configuration; this node will not lead any lane until the configuration files match", node, sink)
			}
		}
	}
	return ""
}
