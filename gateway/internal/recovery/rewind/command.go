package rewind

import "forebay/internal/api"

// command is what an operator has typed.
type command struct {
	api.RewindOrder
	sink  string
	apply bool
}

// commandFor returns a command that repeats the rewind or backfill which waits.
func (s Sink) commandFor(lanes []Answer) command {
	c := command{sink: s.Name}
	c.Topics = lanes[0].Planned.Topics
	if r := s.report(lanes, true); r.From != "" {
		c.From = r.From
	} else {
		c.To = r.To
	}
	return c
}

func (c command) backfills() bool { return c.From != "" }

// source names where the records come from.
func (c command) source() string {
	if c.backfills() {
		return "Kafka"
	}
	return "the log"
}

// line returns the command as an operator types it.
func (c command) line() string {
	if c.apply {
		return c.Command(c.sink) + " --apply"
	}
	return c.Command(c.sink)
}

func (c command) String() string { return "`" + c.line() + "`" }

func (c command) to(place string) command {
	if c.backfills() {
		c.From = place
	} else {
		c.To = place
	}
	return c
}

func (c command) accepting(risks ...api.Risk) command {
	c.Accept = c.Accept.With(risks...)
	return c
}

// concern is a risk that applies, with its description in whole sentences. One without a text does not apply.
type concern struct {
	risk api.Risk
	text string
}

// unaccepted returns the descriptions of the concerns that the operator has not accepted, or "". next is
// the command that accepts exactly those too.
func (c command) unaccepted(concerns ...concern) (why string, next command) {
	next = c
	for _, one := range concerns {
		if one.text != "" && !c.Accepts(one.risk) {
			why, next = sentences(why, one.text), next.accepting(one.risk)
		}
	}
	return why, next
}

func (c command) applied() command {
	c.apply = true
	return c
}

func adviceToBackfill(sink string, topics []string) string {
	return "Kafka may have older records than the log. To backfill from Kafka, run `" + api.RewindOrder{From: "oldest", Topics: topics}.Command(sink) + "`."
}
