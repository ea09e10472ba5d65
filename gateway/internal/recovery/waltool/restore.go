package waltool

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
)

// restored says how restore made the new node.json.
type restored struct {
	// Was says what was wrong. Kept is the new name of the damaged file, or "" if it was missing.
	Was, Kept string
	// Copied says that the file was restored from its copy, and not from the log. Otherwise Others
	// lists the other voters, to whom this node is now a new incarnation.
	Copied bool
	Others []string
	// Recovering says that this node is the only voter of some lanes, but not of all.
	Recovering bool
}

// ExpectedOwner says whom a data directory must belong to. An empty name is taken from the log.
// Member says that the node's configuration has a cluster.
type ExpectedOwner struct {
	Node, Gateway string
	Member        bool
}

// restore makes a new node.json for a stopped node if the file is lost or damaged. It returns
// nil, nil if the file is whole. look reads one lane's directory. replicate/FORMATS.md argues
// what the new file may say.
func restore(ctx context.Context, dir string, expected ExpectedOwner, look func(lane uint32) (stopped.Ownership, error)) (*restored, error) {
	lost, err := datadir.OpenLost(ctx, dir)
	if lost == nil {
		return nil, err
	}
	defer lost.Close()
	done := &restored{Was: "the file is missing"}
	if lost.Damaged {
		done.Was = "the file is corrupt"
	}
	id, err := done.identity(dir, expected, lost, look)
	if err != nil {
		return nil, err
	}
	if done.Kept, err = lost.Restore(id, repair.Stamp(time.Now())); err != nil {
		return nil, err
	}
	return done, nil
}

// identity reads the copy of node.json. If that is lost, too, it derives the identity from the
// lanes.
func (r *restored) identity(dir string, expected ExpectedOwner, lost *datadir.Lost, look func(uint32) (stopped.Ownership, error)) (datadir.Identity, error) {
	id, copied, err := lost.Copy()
	switch {
	case err != nil:
		return id, err
	case copied:
		r.Copied = true
		if expected.Node != "" {
			err = id.Belongs(dir, expected.Node, expected.Gateway)
		}
		return id, err
	}
	found := map[uint32]stopped.Ownership{}
	for _, k := range lost.Lanes {
		if found[k], err = look(k); err != nil {
			return id, fmt.Errorf("node.json is lost, and the voters of lane %d cannot be determined: %w", k, err)
		}
	}
	id, r.Others, err = identityBy(dir, expected, found)
	r.Recovering = id.Recovering
	return id, err
}

// identityBy derives the identity of a directory from its lanes. It does no I/O, but may draw a
// new incarnation.
func identityBy(dir string, expected ExpectedOwner, lanes map[uint32]stopped.Ownership) (id datadir.Identity, others []string, err error) {
	id = datadir.Identity{Version: datadir.Version, Node: expected.Node, Gateway: expected.Gateway, Lanes: slices.Sorted(maps.Keys(lanes))}
	for _, k := range id.Lanes {
		found := lanes[k]
		id.Node = cmp.Or(id.Node, found.Node)
		id.Gateway = cmp.Or(id.Gateway, found.Gateway)
		id.Cluster = max(id.Cluster, found.Lanes)
		says := datadir.Identity{Node: cmp.Or(found.Node, id.Node), Gateway: cmp.Or(found.Gateway, id.Gateway)}
		if err := says.Belongs(datadir.LanePath(dir, k), id.Node, id.Gateway); err != nil {
			return id, nil, err
		}
	}
	if id.Node == "" || id.Gateway == "" {
		return id, nil, fmt.Errorf("%w: node.json is lost, and the log does not identify its node and gateway: specify the node's configuration file with -c", datadir.ErrForeignData)
	}
	// If this node is a lane's only voter, the lane names this directory's incarnation. No other
	// directory can have written that log.
	var own [16]byte
	alone := 0
	for _, k := range id.Lanes {
		found := lanes[k]
		if who, is := found.Alone(id.Node); is {
			alone++
			own = who.Incarnation
			continue
		}
		for _, m := range found.Members {
			if m.Voter && m.Node != id.Node && !slices.Contains(others, m.Node) {
				others = append(others, m.Node)
			}
		}
	}
	if own == [16]byte{} { // no such lane, or its log has no incarnations
		own = datadir.NewIncarnation()
	}
	id.Incarnation = fmt.Sprintf("%x", own)
	id.Recovering = alone > 0 && alone < len(id.Lanes)
	if len(others) > 0 {
		return id, others, nil
	}
	for k := range id.Cluster { // a lost lane must not start empty: no peer can refill it
		if !slices.Contains(id.Lanes, k) {
			id.Lanes = append(id.Lanes, k)
		}
	}
	if id.Cluster <= 1 && !expected.Member {
		id.Cluster = 0 // a node by itself
	}
	id.Alone = id.Cluster > 0 && !expected.Member && alone == len(id.Lanes) &&
		!slices.ContainsFunc(id.Lanes, func(k uint32) bool { return len(lanes[k].Members) != 1 })
	return id, others, nil
}
