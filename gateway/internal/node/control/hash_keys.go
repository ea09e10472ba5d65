package control

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/replicate/peer"
)

// hashKeyKind is the call that asks for the check value of the hashKey that a node has in force. Its
// body is the sink's name. The response is empty if the node has no such sink.
const hashKeyKind = "hashKeyCheck"

func (ops *Mappings) writeHashKeyCheck(_ context.Context, call peer.Call, out io.Writer) error {
	version := ops.InForce.Setup().Versions[string(call.Request)]
	if version == nil {
		return nil
	}
	_, err := io.WriteString(out, destinations.HashKeyCheck(version.Remap.Load().Settings))
	return err
}

// CompareHashKeys fails unless more than half of the members use the hashKey of the settings, no member
// that responds uses another, and no other member may be leading a lane. The node must have its hub.
func (ops *Mappings) CompareHashKeys(ctx context.Context, name string, settings *config.Sink) error {
	ctx, cancel := context.WithTimeout(ctx, ops.Lanes.AskTimeout())
	defer cancel()
	var members, leaders []string
	for lane := range ops.Lanes.OpenLanes() {
		leaders = append(leaders, lane.Leader())
		for _, m := range lane.Members() {
			members = append(members, m.Node)
		}
	}
	members = slices.Compact(slices.Sorted(slices.Values(members)))
	agrees, errs := make([]bool, len(members)), make([]error, len(members))
	var asking sync.WaitGroup
	for i, node := range members {
		asking.Go(func() { agrees[i], errs[i] = ops.hasHashKey(ctx, node, name, settings) })
	}
	asking.Wait()
	var differing, silent []string
	for i, node := range members {
		if errs[i] != nil {
			silent = append(silent, node)
		} else if !agrees[i] {
			differing = append(differing, node)
		}
	}
	self := ops.InForce.First.Node.ID
	if len(differing) > 0 {
		return fmt.Errorf("mapping.hashKey on %s differs from the one on %s. Delivery on %[1]s is on hold, "+
			"because the nodes would give one value different hashes. Give all nodes the same hashKey, and restart or reload them", self, strings.Join(differing, ", "))
	}
	mayBeSilent := func(leader string) bool { return leader == "" || slices.Contains(silent, leader) }
	silentMayLead := len(silent) > 0 && (len(leaders) < len(ops.Lanes.All()) || slices.ContainsFunc(leaders, mayBeSilent))
	if silentMayLead || 2*len(silent) >= len(members) {
		return fmt.Errorf("cannot compare the new mapping.hashKey on %s with that of %s, which did not respond. Delivery is on hold until that succeeds, "+
			"or until the other nodes lead all lanes", self, strings.Join(silent, ", "))
	}
	return nil
}

func (ops *Mappings) hasHashKey(ctx context.Context, node, name string, settings *config.Sink) (bool, error) {
	if node == ops.InForce.First.Node.ID {
		return true, nil
	}
	hub := ops.Lanes.Hub()
	theirs, err := hub.Call(ctx, node, hashKeyKind, []byte(name))
	if errors.Is(err, peer.ErrUnknownKind) { // version 0.6 can only compare the whole mapping in its file
		theirs, err = hub.Call(ctx, node, checksumKind, []byte(name))
		return string(theirs) == fmt.Sprint(destinations.MappingChecksum(settings)), err
	}
	return len(theirs) == 0 || string(theirs) == destinations.HashKeyCheck(settings), err
}
