package rewind

import "forebay/internal/api"

// command is what an operator has typed.
type command struct {
	api.RewindOrder
	sink  string
	apply bool
}

func (c command) String() string {
	text := c.Command(c.sink)
	if c.apply {
		text += " --apply"
	}
	return "`" + text + "`"
}

func (c command) to(place string) command {
	c.To = place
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
