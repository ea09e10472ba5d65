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

func (c command) String() string {
	text := c.Command(c.sink)
	if c.apply {
		text += " --apply"
	}
	return "`" + text + "`"
}

func (c command) to(place string) command {
	if c.backfills() {
		c.From = place
	} else {
		c.To = place
	}
	return c
}

func (c command) acceptingMissing() command {
	c.AcceptMissing = true
	return c
}

func (c command) applied() command {
	c.apply = true
	return c
}

func adviceToBackfill(sink string) string {
	return "Kafka may have older records than the log. To backfill from Kafka, run `" + api.RewindOrder{From: "oldest"}.Command(sink) + "`."
}
