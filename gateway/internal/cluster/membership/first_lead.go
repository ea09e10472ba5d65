package membership

import (
	"context"
	"time"

	"forebay/internal/base/retry"
	"forebay/replicate"
)

const (
	// foundingTerm is the Raft term of a lane that has never had an election.
	foundingTerm = 1
	// foundingPoll is how often the preferred leader of a new lane asks whether the others can vote.
	foundingPoll = 50 * time.Millisecond
)

// CampaignForNewLane starts the first election of a new lane if this node is its preferred leader,
// as soon as a majority can vote. Otherwise a random node would win, open all sinks, and hand the
// lane over a few seconds later. It returns once any node has started an election, or ctx has ended.
func (m *Manager) CampaignForNewLane(ctx context.Context, number uint32, own Lane, l *replicate.Lane) {
	founders := rosterOf(l.Members())
	if len(founders) == 1 || founders.preferredOf(number) != m.config.Node.ID {
		return
	}
	for l.Status().Term == foundingTerm {
		open := 0
		for _, r := range m.reports(ctx) {
			if int(number) < len(r.Lanes) && r.Lanes[number].Term > foundingTerm {
				return
			}
			if int(number) < len(r.Lanes) && r.Lanes[number].Term == foundingTerm {
				open++
			}
		}
		if 2*open > len(founders) && l.Status().Term == foundingTerm {
			own.Campaign()
			return
		}
		if retry.Sleep(ctx, foundingPoll) != nil {
			return
		}
	}
}
