package whole

import (
	"cmp"
	"fmt"
	"slices"
)

// A contender is a program that is warm, and copies the topic of its table's name.
type contender struct {
	table string
	pid   int
	log   func() string
	// gateway is nil for a peer.
	gateway *live
}

func (l *live) contender() contender {
	p := l.processes[0]
	return contender{table: l.Topic, pid: p.PID(), log: func() string { return string(p.said()) }, gateway: l}
}

// copied is what the timed records have cost.
type copied struct {
	seconds              float64
	own, postgres, kafka float64 // CPU seconds
	peak                 int64   // bytes
}

// A course is a destination into which contenders copy.
type course interface {
	stage(topic string, first, count int)
	// drain releases the staged records, and measures until the table has all so far.
	drain(by contender, all int) copied
}

// inTurns has both copy timed records after the first warm ones, for FOREBAY_BENCH_ROUNDS rounds.
// It returns the round with the median ratio, and a line about all rounds.
func (s *staging) inTurns(c course, both [2]contender, warm, timed int) (ours, theirs copied, verdict string) {
	rounds := make([][2]copied, int(setting(s.t, "FOREBAY_BENCH_ROUNDS", 3)))
	for round := range rounds {
		first := warm + round*timed
		for turn := range both {
			i := (turn + round) % len(both) // neither is always the first
			by := both[i]
			c.stage(by.table, first, timed)
			keepProfile := func() {}
			if by.gateway != nil && round == 0 {
				keepProfile = s.startProfile(by.gateway, s.t.Name(), profileSeconds)
			}
			rounds[round][i] = c.drain(by, first+timed)
			keepProfile()
			s.t.Logf("round %d, %s: %+v", round+1, by.table, rounds[round][i])
		}
	}
	ratio := func(r [2]copied) float64 { return r[1].seconds / r[0].seconds }
	slices.SortFunc(rounds, func(a, b [2]copied) int { return cmp.Compare(ratio(a), ratio(b)) })
	middle := rounds[(len(rounds)-1)/2]
	verdict = fmt.Sprintf("\nForebay has %.2f times the rate (%.2f to %.2f in %d rounds), and takes %.2f times the CPU.\n",
		ratio(middle), ratio(rounds[0]), ratio(rounds[len(rounds)-1]), len(rounds), middle[0].own/middle[1].own)
	return middle[0], middle[1], verdict
}
