package membership

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"forebay/replicate"
	"forebay/replicate/peer"
)

// directories lists the present and past data directories, by node id. It is a value in the state
// of lane 0. It tells a directory that comes back from a new one.
type directories map[string]history

// history is the list of one node's data directories.
type history struct {
	// Now is the last directory that voted in lane 0. Before has the earlier ones, oldest first.
	Now    peer.Hex16   `json:"now"`
	Before []peer.Hex16 `json:"before,omitempty"`
	// By is the node that replaces this one, or has replaced it.
	By string `json:"by,omitempty"`
}

const (
	directoriesKey = "directories"
	// maxBefore bounds the earlier directories of a node, and maxHistories bounds the nodes.
	// Together they keep the value below state.MaxValue.
	maxBefore    = 8
	maxHistories = 64
)

// readDirectories reads the value from a copy of lane 0. An unreadable value counts as empty and
// is written again, because safety does not depend on it.
func readDirectories(l *replicate.Lane) directories {
	var d directories
	if text, ok := l.Value(directoriesKey); !ok || json.Unmarshal([]byte(text), &d) != nil {
		return nil
	}
	return d
}

// superseded tells whether a newer data directory has taken over this one's node id.
func (d directories) superseded(who peer.Identity) bool {
	return slices.Contains(d[who.Node].Before, who.Incarnation)
}

// with returns a copy that is up to date with the roster and the members of lane 0.
func (d directories) with(wanted roster, members []replicate.Member) directories {
	now := directories{}
	maps.Copy(now, d)
	for _, m := range members {
		if !m.Voter || m.Incarnation == [16]byte{} {
			continue
		}
		e, known := now[m.Node]
		if known && e.Now != m.Incarnation {
			before := slices.DeleteFunc(slices.Clone(e.Before), func(in peer.Hex16) bool { return in == m.Incarnation })
			before = append(before, e.Now)
			e.Before = before[max(0, len(before)-maxBefore):]
		}
		e.Now = m.Incarnation
		now[m.Node] = e
	}
	for _, node := range slices.Sorted(maps.Keys(now)) {
		e := now[node]
		if entry, in := wanted[node]; in {
			e.By = entry.Until
			now[node] = e
		} else if len(now) > maxHistories {
			delete(now, node)
		}
	}
	return now
}

// recordDirectories keeps the value up to date. Only the leader of lane 0 writes it.
func (r *reconciler) recordDirectories(ctx context.Context, wanted roster, members []replicate.Member) error {
	_, term := r.own.View()
	if r.number != 0 || term == nil {
		return nil
	}
	text, err := json.Marshal(readDirectories(r.lane).with(wanted, members))
	if before, _ := r.lane.Value(directoriesKey); err == nil && before != string(text) {
		err = term.Set(ctx, directoriesKey, string(text))
	}
	if err != nil {
		return fmt.Errorf("recording the data directories of the members: %w", err)
	}
	return nil
}
