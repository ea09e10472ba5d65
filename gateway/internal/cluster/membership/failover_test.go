package membership

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// leftLane is a lane of the voters n1, n2 and n4, and of n3, which has no vote.
type leftLane struct{ at replicate.Status }

func (l leftLane) Status() replicate.Status { return l.at }

func (leftLane) Members() (members []replicate.Member) {
	for _, node := range []string{"n1", "n2", "n3", "n4"} {
		members = append(members, replicate.Member{Identity: peer.Identity{Node: node}, Voter: node != "n3"})
	}
	return members
}

// n1 has led in term 5, and seems to be gone. One node's suspicion is not enough to start an
// election (FAULTS 22).
func TestWhenAFollowerStands(t *testing.T) {
	for _, c := range []struct {
		name, self string
		confirmed  bool
		now        replicate.Status
		want       []time.Duration
	}{
		{"the first voter", "n2", true, replicate.Status{Leader: "n1", Term: 5}, []time.Duration{0}},
		{"the second voter", "n4", true, replicate.Status{Leader: "n1", Term: 5}, []time.Duration{electionStagger}},
		{"another candidate has not won", "n4", true, replicate.Status{Term: 6}, []time.Duration{2 * electionStagger}},
		{"another candidate has won", "n4", true, replicate.Status{Leader: "n2", Term: 6}, nil},
		{"this node has won", "n4", true, replicate.Status{Role: api.RoleLeader, Term: 6}, nil},
		{"only this node misses the leader", "n2", false, replicate.Status{Leader: "n1", Term: 5}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stood, began := make(chan time.Duration), time.Now()
				election{
					self: c.self, gone: "n1", lane: leftLane{c.now},
					confirmDown: func(node string, voters []string) bool {
						return c.confirmed && node == "n1" && slices.Equal(voters, []string{"n1", "n2", "n4"})
					},
					campaign: func() { stood <- time.Since(began) },
				}.schedule(5)
				var got []time.Duration
				for over := false; !over; {
					select {
					case at := <-stood:
						got = append(got, at)
					case <-time.After(time.Minute):
						over = true
					}
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("it stands after %v, want %v", got, c.want)
				}
			})
		})
	}
}

// The leader n1 is gone. The first candidate may lack entries and lose, and otherwise needs time
// to win.
func TestWhoSucceedsALeader(t *testing.T) {
	before := leaderTerm{"n1", 5}
	for _, c := range []struct {
		now, last    leaderTerm
		stand, later bool
	}{
		{before, before, true, false},
		{leaderTerm{"", 5}, before, false, true}, // it may be about to vote for another
		{leaderTerm{"", 6}, before, false, true},
		{leaderTerm{"", 6}, leaderTerm{"", 6}, true, false},
		{leaderTerm{"n3", 6}, before, false, false},
	} {
		if stand, later := shouldStand(c.now, "n1", c.last); stand != c.stand || later != c.later {
			t.Errorf("%+v: %v, %v", c, stand, later)
		}
	}
}
