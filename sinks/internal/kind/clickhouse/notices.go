package clickhouse

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// eventLife is how long a notice stays after the last event that raised it.
	eventLife = 24 * time.Hour
	maxEvents = 64
)

// notices holds the sink's warnings. It is safe for concurrent use.
type notices struct {
	mu sync.Mutex
	// standing follow from the definitions on the server, and events from records and requests.
	standing []string
	events   map[string]time.Time
}

func (n *notices) setStanding(texts []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.standing = texts
}

func (n *notices) raise(texts ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.events == nil {
		n.events = map[string]time.Time{}
	}
	for _, text := range texts {
		if _, known := n.events[text]; known || len(n.events) < maxEvents {
			n.events[text] = time.Now()
		}
	}
}

func (n *notices) list() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.events, func(_ string, at time.Time) bool { return time.Since(at) > eventLife })
	return slices.Concat(n.standing, slices.Sorted(maps.Keys(n.events)))
}
