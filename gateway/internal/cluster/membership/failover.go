package membership

import (
	"time"

	"forebay/internal/api"
	"forebay/replicate"
)

// electionStagger separates the nodes' candidacies after a leader has ended, so that they do not
// split the vote.
const electionStagger = 150 * time.Millisecond

// PeerGone starts an election in each lane that an ended node led. It does not block.
func (m *Manager) PeerGone(node string) {
	confirmDown := func(node string, voters []string) bool { return m.node.Hub().ConfirmDown(node, voters) }
	for _, own := range m.node.Lanes() {
		l, _ := own.View()
		if l == nil || l.Status().Leader != node || !l.Elects() {
			continue
		}
		e := election{self: m.config.Node.ID, gone: node, lane: l, confirmDown: confirmDown, campaign: own.Campaign}
		e.schedule(l.Status().Term)
	}
}

// election is this node's part in replacing the leader of one lane, whose process has ended.
type election struct {
	self, gone string
	lane       interface {
		Members() []replicate.Member
		Status() replicate.Status
	}
	// confirmDown tells whether most voters miss a node.
	confirmDown func(node string, voters []string) bool
	campaign    func()
}

// schedule makes this node campaign when its turn comes. Voters take turns by id. term is that of
// the leader.
func (e election) schedule(term uint64) {
	turn := 0
	for _, node := range e.voters() {
		if node != e.gone && node < e.self {
			turn++
		}
	}
	time.AfterFunc(time.Duration(turn)*electionStagger, func() { e.stand(leaderTerm{e.gone, term}) })
}

func (e election) voters() (nodes []string) {
	for _, m := range e.lane.Members() {
		if m.Voter {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// leaderTerm is a lane's leader and term, as one node sees them. The leader is "" if there is
// none.
type leaderTerm struct {
	leader string
	term   uint64
}

// stand campaigns if most voters miss the leader. If the leader or the term differs from last, it
// checks again later.
func (e election) stand(last leaderTerm) {
	if !e.confirmDown(e.gone, e.voters()) {
		return
	}
	at := e.lane.Status()
	if at.Role == api.RoleLeader {
		return
	}
	now := leaderTerm{at.Leader, at.Term}
	if stand, later := shouldStand(now, e.gone, last); stand {
		e.campaign()
	} else if later {
		time.AfterFunc(electionStagger, func() { e.stand(now) })
	}
}

// shouldStand decides whether to stand for election now, later or not at all. A new leader ends
// the matter. Another candidate gets time to win. But it may lack entries and lose, so this node
// checks again.
func shouldStand(now leaderTerm, gone string, last leaderTerm) (stand, later bool) {
	if now.leader != gone && now.leader != "" {
		return false, false
	}
	return now == last, now != last
}
