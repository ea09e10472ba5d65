package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/status"
	"forebay/gateway/internal/recovery/redrive"
	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/state"
)

// comparesSince is the first version whose leaders compare parked records with later ones.
const comparesSince state.Version = 0<<16 | 7

// keyedSettings returns nil unless a redriven record could overwrite a newer row of the sink.
func keyedSettings(s *inforce.Setup, sink string) *config.Sink {
	version := s.Versions[sink]
	if version == nil {
		return nil
	}
	settings := version.Remap.Load().Settings
	if keying := status.KeyingOf(settings); keying == "" || keying == api.KeyedAccumulate {
		return nil
	}
	return settings
}

// splitKeyed groups the parked records of such sinks by sink, and also returns all other records.
func splitKeyed(s *inforce.Setup, l *replicate.Lane, ids []uint64) (keyed map[string][]uint64, others []uint64) {
	keyed = map[string][]uint64{}
	for _, id := range ids {
		switch p, isParked := l.ParkedRecord(id); {
		case !isParked:
			continue
		case keyed[p.Sink] != nil || keyedSettings(s, p.Sink) != nil:
			keyed[p.Sink] = append(keyed[p.Sink], id)
		default:
			others = append(others, id)
		}
	}
	return keyed, others
}

// redriveReady redrives records whose batches their sinks have finished. It does not set Left.
func (local parkedLane) redriveReady(ctx context.Context, l *replicate.Lane, term *replicate.Term, ids []uint64, r api.Redrive) (done api.Redriven, err error) {
	s := local.ops.InForce.Setup()
	keyed, others := splitKeyed(s, l, ids)
	done.Redriven = len(others)
	if !r.DryRun {
		if done.Redriven, err = term.Redrive(ctx, others); err != nil {
			return done, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(keyed)) {
		copies, err := local.ops.openLanes()
		if err != nil {
			return done, err
		}
		settings := keyedSettings(s, name)
		sink := redrive.Sink{
			Name: name, Settings: settings, Topics: destinations.ConfiguredTopics(&s.File.Config, name),
			Term: term, Lanes: copies, Kafka: local.ops.History(name), Logger: local.ops.Logger,
			Build: func(ctx context.Context) (*sinkbuild.Sink, error) { return s.Destinations.Build(ctx, name, settings) },
		}
		ofSink, err := sink.Redrive(ctx, keyed[name], r)
		sink.Kafka.Close()
		if done = done.Plus(ofSink); err != nil {
			return done, err
		}
	}
	return done, nil
}

// noteDiscards calls [redrive.NoteDiscards] for each sink that needs it.
func (local parkedLane) noteDiscards(ctx context.Context, l *replicate.Lane, term *replicate.Term, ids []uint64) error {
	keyed, _ := splitKeyed(local.ops.InForce.Setup(), l, slices.Compact(slices.Sorted(slices.Values(ids))))
	for name, ofSink := range keyed {
		copies, err := local.ops.openLanes()
		if err == nil {
			err = redrive.NoteDiscards(ctx, term, copies, name, ofSink)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (ops *ParkedRecords) openLanes() (copies []*replicate.Lane, _ error) {
	for _, local := range ops.Lanes.All() {
		lane, _, err := local.Opened()
		if err != nil {
			return nil, err
		}
		copies = append(copies, lane)
	}
	return copies, nil
}

// allCompare reports whether every node that may lead a lane compares parked records with later ones.
func (ops *ParkedRecords) allCompare(ctx context.Context) bool {
	if !ops.Lanes.Clustered() {
		return true
	}
	// A new cluster records its version a moment after it has formed. If it fails to, the version stays 0.
	_ = forward.AwaitVersion(ctx, ops.Lanes.ElectionWait(), func() error {
		if ops.Lanes.ClusterVersion() == 0 {
			return errors.New("the cluster's version is unknown")
		}
		return nil
	})
	return ops.Lanes.ClusterVersion() >= comparesSince
}

// redriveDuringUpgrade applies the options of a request to this node's copy of the lane, because an
// older leader would ignore them.
func (ops *ParkedRecords) redriveDuringUpgrade(ctx context.Context, r api.Redrive) (done api.Redriven, _ error) {
	lane, err := ops.Lanes.At(r.Lane)
	if err != nil {
		return done, err
	}
	l, _, err := lane.Opened()
	if err != nil {
		return done, err
	}
	ids, err := parkedLane{lane, ops}.selectParked(l, r)
	if err != nil && (r.DryRun || r.KeepUnverified) { // otherwise the leader decides, whose copy may be newer
		return done, err
	}
	keyed, others := splitKeyed(ops.InForce.Setup(), l, ids)
	for _, ofSink := range keyed {
		done.Unverified += len(ofSink)
		done.WhyUnverified = fmt.Sprintf("comparing parked records with later records requires version %v on every node", comparesSince)
	}
	forwarded := api.Redrive{Lane: r.Lane, IDs: r.IDs, All: r.All, Sink: r.Sink}
	keepsSome := r.KeepUnverified && done.Unverified > 0
	if keepsSome {
		done.Left, done.Why = done.Unverified, done.WhyUnverified
		forwarded = api.Redrive{Lane: r.Lane, IDs: others}
	}
	if r.DryRun {
		done.Redriven = len(ids) - done.Left
		return done, nil
	}
	if keepsSome && len(others) == 0 {
		return done, nil
	}
	ofLeader, err := redriveParked.Call(ctx, ops.router(), r.Lane, forwarded)
	ofLeader.Unverified = 0 // they are counted above
	return done.Plus(ofLeader), err
}
