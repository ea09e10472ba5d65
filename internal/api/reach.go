package api

import "time"

// Reach says how far back in time a log goes.
type Reach struct {
	// Since is the time from which the log has every batch, by its cut. Seconds is its age.
	Since   time.Time `json:"since"`
	Seconds float64   `json:"seconds"`
	// Whole says that no batch has been released, so Since is the log's start.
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
