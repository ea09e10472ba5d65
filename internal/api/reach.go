package api

import "time"

// Reach describes how far back in time a log extends.
type Reach struct {
	// Since is the time from which the log contains every batch that was cut. Seconds is the time
	// that has elapsed since then.
	Since   time.Time `json:"since"`
	Seconds float64   `json:"seconds"`
	// Whole is true if no batch has been released yet, in which case Since is the start of the log.
	Whole bool `json:"whole"`
}

// ReachOf returns the reach that all lanes have, or nil if that of one is not known. A whole lane
// lacks nothing, so it does not shorten the reach.
func ReachOf(lanes []Lane) (all *Reach) {
	for _, l := range lanes {
		switch r := l.Log.Reach; {
		case r == nil:
			return nil
		case all == nil, !r.Whole && (all.Whole || r.Since.After(all.Since)):
			all = r
		}
	}
	return all
}
