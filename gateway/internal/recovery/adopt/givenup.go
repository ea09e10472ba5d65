package adopt

import (
	"fmt"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
)

// givenUp lists what the present log knows to be given up: by earlier adoptions, and in its gaps.
func (p *presentLog) givenUp(now time.Time) (list []api.GivenUp) {
	var gaps []string
	for _, st := range p.lanes {
		list = append(list, positions.GivenUp(st)...)
		for _, g := range st.Gaps() {
			gaps = append(gaps, gapText(g))
		}
	}
	if len(gaps) == 0 {
		return list
	}
	named := gaps[:min(len(gaps), positions.MaxNamed)]
	text := fmt.Sprintf("The old log had recorded %d gaps: %s.", len(gaps), strings.Join(named, ", "))
	return append(list, api.GivenUp{At: now.UTC(), Kind: api.GivenUpMissing, Text: text})
}

func gapText(g record.Gap) string {
	return fmt.Sprintf("%s/%d %d to %d (%v)", g.Topic, g.Partition, g.First, g.Last, g.Reason)
}

// givenUp is the list that the new log keeps.
func (p *Plan) givenUp(now time.Time) (list []api.GivenUp) {
	list = append(list, p.Earlier...)
	for _, text := range p.Missing {
		list = append(list, api.GivenUp{At: now.UTC(), Kind: api.GivenUpMissing, Text: text})
	}
	for _, text := range p.Repeats {
		list = append(list, api.GivenUp{At: now.UTC(), Kind: api.GivenUpRepeats, Text: text})
	}
	return list
}
