package membership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// view is one node's knowledge of who belongs to the cluster.
type view struct {
	roster      roster // nil if it is unknown or may be out of date
	directories directories
	lanes       [][]replicate.Member
}

// status says whether a data directory is outside the cluster, and in which way.
type status int

const (
	inside status = iota
	notAdded
	removed
	replaced
	superseded // a newer data directory has its id
)

// statusOf classifies a data directory. One that any lane names is inside.
func (v view) statusOf(who peer.Identity) status {
	for _, members := range v.lanes {
		if slices.ContainsFunc(members, func(member replicate.Member) bool { return names(member, who) }) {
			return inside
		}
	}
	entry, wanted := v.roster[who.Node]
	was, known := v.directories[who.Node]
	old := v.directories.superseded(who)
	switch {
	case (wanted || v.roster == nil) && old:
		return superseded
	case v.roster == nil || (wanted && entry.Until == ""):
		return inside
	case !known || (was.Now != who.Incarnation && !old):
		if wanted {
			// This is a new disk of a node that is being replaced, and it may still be needed.
			return inside
		}
		return notAdded
	case was.By == "":
		return removed
	case wanted && !v.votesEverywhere(entry.Until):
		return inside
	}
	return replaced
}

func (v view) votesEverywhere(node string) bool {
	return !slices.ContainsFunc(v.lanes, func(members []replicate.Member) bool { return !votes(members, node) })
}

// explain describes a node outside the cluster, and names the command that helps. It returns ""
// for a node inside. subject is the node's id or "this node", and dir is its data directory.
func (v view) explain(s status, file listed, subject, node, address, dir string) string {
	taken := ""
	if config.CheckPeer(node, address) != nil { // unknown, or a wildcard such as 0.0.0.0
		address = ""
	} else if err := file.admits(v.roster, node, address); err != nil {
		address, taken = "", fmt.Sprintf(" (%v)", err)
	}
	add := fmt.Sprintf("`forebay operator add %s` on an existing member%s", peer.Arguments(node, address), taken)
	members := joinNames(slices.Sorted(maps.Keys(v.roster)))
	again := fmt.Sprintf("stop the node. To add it again, move %s aside, start the node, and run %s", dir, add)
	say := func(format string, args ...any) string { return api.AboutNode(subject, fmt.Sprintf(format, args...)) }
	switch s {
	case notAdded:
		return say("is waiting to be added to the cluster of %s; run %s", members, add)
	case removed:
		return say("was removed from the cluster of %s, and is now idle; %s", members, again)
	case replaced:
		return say("was replaced by %s, and is now idle; %s", v.directories[node].By, again)
	case superseded:
		return say("is idle because its data directory was superseded by a newer data directory of %s; stop the node. "+
			"If the newer directory is lost, move %s aside and restart the node, then run `forebay operator peers --wait` to wait until it has received the log", node, dir)
	}
	return ""
}

// ownView reads the view from this node's copies. led is false if lane 0 has no leader here. The
// roster may then be out of date.
func (m *Manager) ownView() (v view, led bool) {
	l := m.firstLane()
	if l == nil {
		return v, false
	}
	v.roster, _ = readRoster(l) // the leader of lane 0 reports an unreadable roster
	v.directories, v.lanes = readDirectories(l), m.membersByLane()
	return v, l.Status().Leader != ""
}

// classify gives the status of another node's data directory, with the reason if it is outside.
func (m *Manager) classify(who peer.Identity) (status, string) {
	v, led := m.ownView()
	if !led {
		v.roster = nil
	}
	s := v.statusOf(who)
	if s == inside {
		return s, ""
	}
	return s, v.explain(s, m.listed(), who.Node, who.Node, m.listed()[who.Node], "its data directory")
}

// whyOutside says why another node is outside the cluster. It returns "" for a node inside.
func (m *Manager) whyOutside(who peer.Identity) string {
	_, reason := m.classify(who)
	return reason
}

// Former says why a data directory of a former member must be refused. It returns "" for members
// and for nodes that wait to be added.
func (m *Manager) Former(who peer.Identity) string {
	if s, reason := m.classify(who); s != notAdded {
		return reason
	}
	return ""
}

// refusedRecently is how long a refused node counts as running. Such a node connects every few
// seconds.
const refusedRecently = 15 * time.Second

// outsiders lists the running nodes outside the cluster, as problems.
func (m *Manager) outsiders(c api.Cluster) (problems []string) {
	listed := map[string]bool{}
	for _, p := range m.node.Hub().Peers() {
		reason := m.whyOutside(identityOf(p))
		if listed[p.Node] = p.Reachable && reason != ""; !listed[p.Node] {
			continue
		}
		if _, err := c.Member(p.Node); err != nil { // a member shows the problem itself
			problems = append(problems, reason)
		}
	}
	for _, s := range m.node.Hub().Rejections() {
		if s.Former == nil || listed[s.Node] || time.Since(s.Last) > refusedRecently {
			continue
		}
		if reason := m.Former(*s.Former); reason != "" {
			listed[s.Node] = true
			problems = append(problems, fmt.Sprintf("%s (the node connects from %s)", reason, s.Host))
		}
	}
	return problems
}

// checkSelf finds out whether this node is outside the cluster, and shows that in /-/ready and in
// the log. The last answer stays while nobody can tell, as during an election.
func (m *Manager) checkSelf(all Reports) {
	before := m.selfFinding()
	now := m.classifySelf(all, before)
	if now == before {
		return
	}
	reason := now.reason
	if reason == "" {
		m.logger.Info("this node is now a member of the cluster")
	} else {
		m.logger.Warn("this node is not a member of the cluster", "reason", reason)
	}
	m.setSelfFinding(now)
	m.node.SetStage(reason)
}

// finding is what a node knows of its own membership. The zero value is that of a member.
type finding struct {
	// reason says why the node is outside the cluster.
	reason string
	// guess is true if the peers have only said that they do not know the node.
	guess bool
}

// classifySelf returns the node's finding, or before if nobody can tell.
func (m *Manager) classifySelf(all Reports, before finding) finding {
	self := m.node.Hub().ID()
	address := cmp.Or(m.listed()[self.Node], m.config.Cluster.Listen)
	say := func(v view, s status) string {
		return v.explain(s, m.listed(), "this node", self.Node, address, m.config.Node.DataDir)
	}
	own, led := m.ownView()
	hasLog := slices.ContainsFunc(own.lanes, func(members []replicate.Member) bool { return len(members) > 0 })
	if leaders, whole := leadersView(all); whole {
		s := leaders.statusOf(self)
		if s == notAdded && hasLog { // it left before directories were recorded
			s = removed
		}
		return finding{reason: say(leaders, s)}
	}
	// The leaders' reports come first, because a leader may still send entries to a node that it
	// has just removed.
	for _, lane := range m.node.Lanes() {
		if l, _ := lane.View(); l != nil && l.Status().Leader != "" && l.Elects() {
			return finding{}
		}
	}
	if led {
		return before
	}
	// A superseded directory misses the report of every lane that its successor leads, because they share an id.
	for _, r := range all {
		if r.CallerSuperseded {
			return finding{reason: say(own, superseded)}
		}
	}
	// A node that catches up passes through old rosters. So only a record of this very directory
	// counts.
	if s := own.statusOf(self); s == removed || s == replaced {
		return before.revise(finding{reason: say(own, s)})
	}
	return before.revise(refusedAs(m.node.Hub().Peers(), hasLog))
}

// revise takes a finding that the node made without the leaders. That finding never clears a
// reason. It replaces one only if it is certain and the reason was a guess.
func (f finding) revise(next finding) finding {
	if f.reason == "" || (f.guess && next.reason != "" && !next.guess) {
		return next
	}
	return f
}

// leadersView builds the view from the leaders' reports. whole is false unless all leaders
// answered.
func leadersView(all Reports) (v view, whole bool) {
	first := all[leaderOf(0, all)]
	v = view{roster: first.Roster, directories: first.Directories}
	for k := range first.Lanes {
		leader := leaderOf(uint32(k), all)
		if leader == "" {
			return v, false
		}
		v.lanes = append(v.lanes, all[leader].Lanes[k].Members)
	}
	return v, v.roster != nil
}

// refusedAs infers this node's status from the refusals of its peers. It returns the zero value if
// they do not tell.
func refusedAs(peers []peer.Status, hasLog bool) finding {
	var unknowing []string
	for _, p := range peers {
		switch {
		case p.Refusal == nil:
		case p.Refusal.Code == peer.CodeFormer:
			return finding{reason: fmt.Sprintf("this node was rejected by %s: %s", p.Node, p.Refusal.Words)}
		case p.Refusal.Code == peer.CodeUnknown:
			unknowing = append(unknowing, p.Node)
		}
	}
	if len(unknowing) == 0 || !hasLog {
		return finding{}
	}
	reason := fmt.Sprintf("this node is not recognized as a member by %s: either it was removed or replaced, or its addition has not been replicated there yet. "+
		"Run `forebay operator peers` on %s, and stop this node if the output shows that the lanes have leaders but does not list this node", joinNames(unknowing), unknowing[0])
	return finding{reason: reason, guess: true}
}

// joinNames gives "n1", "n1 and n2" or "n1, n2 and n3".
func joinNames(nodes []string) string {
	if len(nodes) < 2 {
		return strings.Join(nodes, "")
	}
	return strings.Join(nodes[:len(nodes)-1], ", ") + " and " + nodes[len(nodes)-1]
}

// selfReason says why this node is outside the cluster. It is "" for a member.
func (m *Manager) selfReason() string { return m.selfFinding().reason }

func (m *Manager) selfFinding() finding {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.outside
}

func (m *Manager) setSelfFinding(f finding) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.outside = f
}

// Reset forgets that this node was outside the cluster. The node calls it when it builds its
// lanes.
func (m *Manager) Reset() { m.setSelfFinding(finding{}) }
