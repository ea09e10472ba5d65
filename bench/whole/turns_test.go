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
	own, database, kafka float64 // CPU seconds
	peak                 int64   // bytes
}

// A course is a destination into which contenders copy.
type course interface {
	stage(topic string, first, count int)
	// drain releases the staged records, and measures until the table has all so far.
	drain(by contender, all int) copied
	// limit measures a bare client that has the same records in memory, and only writes them.
	limit(first, count int) copied
}

// A round has the costs of the same records for Forebay, its rival and the bare client.
type round struct{ ours, theirs, limit copied }

func (r round) ratio() float64 { return r.theirs.seconds / r.ours.seconds }

// inTurns has both copy timed records after the first warm ones, for FOREBAY_BENCH_ROUNDS rounds.
// It returns the round with the median ratio, and a line about all rounds.
func (s *staging) inTurns(c course, both [2]contender, warm, timed int) (middle round, verdict string) {
	rounds := make([]round, int(setting(s.t, "FOREBAY_BENCH_ROUNDS", 3)))
	for number := range rounds {
		first := warm + number*timed
		var costs [2]copied
		for turn := range both {
			i := (turn + number) % len(both) // neither is always the first
			by := both[i]
			c.stage(by.table, first, timed)
			keepProfile := func() {}
			if by.gateway != nil && number == 0 {
				keepProfile = s.startProfile(by.gateway, s.t.Name(), profileSeconds)
			}
			costs[i] = c.drain(by, first+timed)
			keepProfile()
		}
		rounds[number] = round{costs[0], costs[1], c.limit(first, timed)}
		s.t.Logf("round %d: %+v", number+1, rounds[number])
	}
	slices.SortFunc(rounds, func(a, b round) int { return cmp.Compare(a.ratio(), b.ratio()) })
	middle = rounds[(len(rounds)-1)/2]
	return middle, fmt.Sprintf("\nForebay has %.2f times the rate (%.2f to %.2f in %d rounds), and takes %.2f times the CPU. "+
		"It has %.2f times the rate of the bare client.\n", middle.ratio(), rounds[0].ratio(), rounds[len(rounds)-1].ratio(), len(rounds),
		middle.ours.own/middle.theirs.own, middle.limit.seconds/middle.ours.seconds)
}
