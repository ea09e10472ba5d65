package page

import "forebay/internal/record"

// topicCounter counts the records of each topic in one lane.
type topicCounter struct {
	// read is the newest batch that was looked at.
	read   cut
	topics map[string]*topicCount
	blind  blindSpot
	// blindUntil is the cut of the last batch that no meter has got.
	blindUntil int64
}

type topicCount struct {
	meter
	// found is the newest counted batch that has a record.
	found cut
}

func (c *topicCounter) topic(name string) *topicCount {
	if c.topics[name] == nil {
		c.topics[name] = &topicCount{}
	}
	return c.topics[name]
}

// follow counts the new batches.
func (c *topicCounter) follow(p *pass) {
	if c.topics == nil || c.read.seq+1 < p.log.FirstSeq() {
		c.skipReleased(p)
	}
	for _, name := range p.log.Topics() {
		c.topic(name).forget(p.shown())
	}
	for b := range batchesFrom(p.ctx, p.log, c.read.seq+1) {
		counts, known := p.counts(b, b.CutAt >= p.began)
		if !known {
			c.blind, c.blindUntil = blindAt(b), b.CutAt
		}
		for _, count := range counts {
			t := c.topic(count.Topic)
			t.found = cutOf(b)
			t.add(p.shown(), p.arrival(b, c.read.at), count.Records)
		}
		c.read = cutOf(b)
	}
}

func (c *topicCounter) skipReleased(p *pass) {
	if c.topics == nil {
		c.topics = map[string]*topicCount{}
	}
	c.blind = blindBefore(p.log, 0)
	c.read.seq = c.blind.seq
	if c.blind.seq > 0 {
		c.blindUntil = c.blind.at
	}
}

// search looks for the last records that lie in uncounted batches.
func (c *topicCounter) search(p *pass) {
	c.blind.search(p, c.lacksSome, func(b record.BatchInfo, counts []record.TopicCount) {
		for _, count := range counts {
			if t := c.topic(count.Topic); t.found.seq < b.ID.Seq {
				t.found = cutOf(b)
			}
		}
	})
}

func (c *topicCounter) lacksSome() bool {
	for _, t := range c.topics {
		if t.found.seq < c.blind.seq {
			return true
		}
	}
	return false
}
