package httpin

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func postOf(recordKey, key, value string) *Post {
	p := post("", value)
	p.RecordKey = []byte(recordKey)
	if key != "" {
		p.SetKey(key)
	}
	return p
}

// moving returns a post that has one lane without order, and one with it.
func moving(value string, unordered, ordered uint32) *Post {
	for i := 0; ; i++ {
		p := postOf(fmt.Sprint(i), fmt.Sprint(value, i), value)
		if p.lane(simLanes) == unordered && p.orderedLane(simLanes) == ordered {
			return p
		}
	}
}

func withoutKey(p *Post) *Post { return postOf(string(p.RecordKey), "", string(p.Values[0])) }

// settle is enough virtual time for all lanes and copies to reach an epoch.
const settle = 3 * time.Second

func TestTheFirstPostsOfAClusterWait(t *testing.T) {
	for ordered, lane := range map[bool]int{false: 1, true: 2} {
		synctest.Test(t, func(t *testing.T) {
			s := newSim(t, 0, 1, ordered)
			if a := s.send(1, moving("a", 1, 2)); a.Outcome != NoLeader || strings.Contains(a.Reason, "upgrade") {
				t.Errorf("without a version, the answer is %+v", a)
			}
			time.AfterFunc(time.Second, func() { s.version.Store(version04) })
			s.want(s.send(1, moving("a", 1, 2)), Stored, lane)
		})
	}
}

func TestAnOrderedPostTriesNoOtherLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := newSim(t, 0, version04, true), withoutKey(moving("a", 1, 2))
		for node := range simLanes {
			s.want(s.send(node, p), Stored, 2)
		}
		time.Sleep(settle)
		s.pressed[2].Store(true)
		s.want(s.send(0, p), Limited, 0)
		s.depose(2)
		s.want(s.send(0, p), NoLeader, 0)
		s.want(s.send(0, moving("b", 2, 1)), Stored, 1)
		s.depose(0)
		s.want(s.send(0, postOf("", "", "no record key")), Stored, 1)
	})
}

func TestTheLogDecidesTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 0, version03, true)
		time.Sleep(settle)
		s.want(s.send(0, moving("a node runs 0.3", 1, 2)), Stored, 1)

		s.nodes[0].ordered.Store(false)
		s.version.Store(version04)
		s.want(s.send(1, moving("lane 0 has another file", 1, 2)), Stored, 1)
		began := time.Now()
		s.want(s.send(1, moving("only the first waits", 1, 2)), Stored, 1)
		if time.Since(began) > time.Second {
			t.Errorf("the second post took %s", time.Since(began))
		}

		s.elect(0, 1)
		time.Sleep(settle)
		s.want(s.send(0, moving("this node has another file", 1, 2)), Stored, 2)
		s.want(s.terms[1].Load().writer.Submit(t.Context(), withoutKey(moving("misrouted", 1, 2))), NoLeader, 0)
		other := moving("another receiver", 1, 2)
		other.Receiver = "other"
		s.want(s.send(0, other), Stored, 1)
	})
}

func TestARepeatWaitsForItsOriginalInAnotherLane(t *testing.T) {
	for ordered, first := range map[bool]int{false: 1, true: 2} {
		synctest.Test(t, func(t *testing.T) {
			s, p, second := newSim(t, 0, version04, ordered), moving("a", 1, 2), 3-first
			time.Sleep(settle)
			s.stalled[first].Store(true)
			s.want(s.send(0, p), Unknown, 0)
			s.order(!ordered)
			time.Sleep(settle)
			s.want(s.send(0, p), NoLeader, 0)
			s.stalled[first].Store(false)
			s.want(s.send(0, p), Repeated, first)

			s.nodes[second].closed[first].Store(true)
			s.want(s.send(0, p), NoLeader, 0)
			s.nodes[second].closed[first].Store(false)

			time.Sleep(4 * time.Minute)
			s.want(s.send(0, p), Repeated, first)
			time.Sleep(2 * time.Minute) // beyond the window
			s.want(s.send(0, p), Stored, second)
		})
	}
}

func TestAKeyThatIsReusedWithAnotherRecordKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, original := newSim(t, 0, version04, true), moving("a", 0, 1)
		s.want(s.send(0, original), Stored, 1)
		near, far := moving("b", 0, 1), moving("c", 0, 2)
		near.Key, far.Key = original.Key, original.Key
		s.want(s.send(0, near), KeyInUse, 0)
		s.want(s.send(0, far), Stored, 2)
	})
}

// Files, leaders and the version change at random, while clients repeat each post at any node.
func TestKeysCountOnceWhileTheOrderChanges(t *testing.T) {
	for seed := range uint64(25) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { changeTheOrder(newSim(t, seed, version03, false)) })
		})
	}
}

func changeTheOrder(s *sim) {
	const posts, repeats, during = 120, 3, 20 * time.Second
	var clients sync.WaitGroup
	var answers [posts][repeats]Answer
	for i := range posts {
		p, start := postOf(fmt.Sprint(i%10), fmt.Sprint(i), fmt.Sprint(i)), s.upTo(during)
		for j, spread := range [repeats]time.Duration{1, 500 * time.Millisecond, during / 2} {
			wait := start + s.upTo(spread)
			clients.Go(func() {
				time.Sleep(wait)
				for a, tries := &answers[i][j], 0; a.Outcome != Stored && a.Outcome != Repeated; tries++ {
					if tries == 20 {
						s.t.Errorf("post %d keeps getting %+v", i, a)
						return
					}
					*a = s.send(s.intN(simLanes), p)
				}
			})
		}
	}
	time.AfterFunc(s.upTo(during/4), func() { s.version.Store(version04) })
	for began := time.Now(); time.Since(began) < during; time.Sleep(s.upTo(time.Second)) {
		node, lane, on := s.intN(simLanes), s.intN(simLanes), s.intN(2) == 0
		switch s.intN(5) {
		case 0:
			s.nodes[node].ordered.Store(on)
		case 1:
			s.elect(lane, node)
		case 2:
			s.stalled[lane].Store(true)
			time.AfterFunc(s.upTo(settle), func() { s.stalled[lane].Store(false) })
		default:
			s.order(on)
		}
	}
	s.order(true)
	clients.Wait()
	var stored [simLanes][]string
	total := 0
	for lane, l := range s.lanes {
		stored[lane] = l.values()
		total += len(stored[lane])
	}
	if total != posts {
		s.t.Fatalf("the lanes have %d records of %d posts", total, posts)
	}
	for i := range answers {
		for _, a := range answers[i] {
			if got := stored[a.Partition][a.First]; got != fmt.Sprint(i) {
				s.t.Errorf("post %d got %+v, where post %s is", i, a, got)
			}
		}
	}
	time.Sleep(settle)
	for node := range simLanes {
		s.want(s.send(node, moving(fmt.Sprint("last", node), 1, 2)), Stored, 2)
	}
}
