package adopt

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair/stopped"
	"forebay/receiver"
	"forebay/replicate/state"
)

// makeLog writes the first entries of every lane. It deletes what an interrupted run has written.
func (c *Command) makeLog(dir *datadir.Dir, plan *Plan) error {
	cluster := plan.Lanes
	if c.File.Cluster == nil {
		cluster = 0
	}
	if err := dir.Renew(cluster); err != nil {
		return err
	}
	for lane := range plan.Lanes {
		c.Step(fmt.Sprintf("creating the log of lane %d", lane))
		if err := c.makeLane(dir, plan, lane); err != nil {
			return fmt.Errorf("lane %d: %w", lane, err)
		}
	}
	return nil
}

func (c *Command) makeLane(dir *datadir.Dir, plan *Plan, lane uint32) error {
	id, err := hex.DecodeString(plan.LogID)
	if err != nil || len(id) != len(state.LogID{}) {
		return fmt.Errorf("%q is not a valid log ID", plan.LogID)
	}
	own, now := &c.File.Node, time.Now()
	e := firstEntries{config: &c.File.Config, plan: plan, lane: lane, at: now.UnixMilli()}
	e.add(state.EncodeAll(state.Form{
		LogID: state.LogID(id), Gateway: own.Gateway, Lane: lane, Lanes: plan.Lanes, Node: own.ID, Incarnation: dir.Incarnation(), At: e.at,
	}))
	e.addNumbers(now)
	e.addOffsets()
	if err := e.addSinks(); err != nil {
		return err
	}
	if lane == 0 {
		e.set(positions.GivenUpValues(plan.givenUp(now))...)
	}
	if lane == 0 && c.File.Cluster != nil {
		// A leader of an earlier version would not leave out what the sinks have.
		e.set(membership.FirstRoster(e.config), state.Set{Key: state.VersionKey, Value: state.Newest.String()})
	}
	path, err := dir.MakeLane(lane)
	if err != nil {
		return err
	}
	log, err := c.OpenLog(path, time.Second)
	if err != nil {
		return err
	}
	err = stopped.Bootstrap(stopped.RecoverConfig{
		Dir: path, Store: log, NodeID: own.ID, Gateway: own.Gateway, Lane: lane, Incarnation: dir.Incarnation(),
	}, plan.Term, e.encoded)
	if err := errors.Join(err, log.Close()); err != nil {
		return err
	}
	return dir.RecordLane(lane)
}

// firstEntries collects the entries with which one lane begins.
type firstEntries struct {
	config  *config.Config
	plan    *Plan
	lane    uint32
	at      int64
	encoded [][]byte
}

func (e *firstEntries) add(encoded [][]byte) { e.encoded = append(e.encoded, encoded...) }

func (e *firstEntries) set(values ...state.Set) {
	for _, v := range values {
		e.add(state.EncodeAll(v))
	}
}

// skipAtOnce is a count of batch numbers that one entry can give up.
const skipAtOnce = 1_000_000_000

// addNumbers gives up the terms, batch numbers and posted offsets of the old log.
func (e *firstEntries) addNumbers(now time.Time) {
	e.add(state.EncodeAll(state.Begin{Term: e.plan.Term, Node: e.config.Node.ID, At: e.at}))
	floor, _ := state.New().RaisePostedFloor(now, e.plan.PostedEnd)
	e.set(floor, membership.AdoptedAt(e.plan.Term))
	for last := uint64(0); last < e.plan.FirstBatch-1; {
		last = min(last+skipAtOnce, e.plan.FirstBatch-1)
		e.add(state.EncodeAll(state.Skip{Term: e.plan.Term, Seq: last, At: e.at}))
	}
	e.set(state.Set{Key: positions.AdoptionKey, Value: strconv.FormatUint(e.plan.FirstBatch, 10)}, state.ReleasedAt(e.plan.FirstBatch, e.at-1))
}

func (e *firstEntries) addOffsets() {
	for _, name := range slices.Sorted(maps.Keys(e.plan.Clusters)) {
		e.set(state.Set{Key: receiver.ValueKey(record.PrefixOf(name), receiver.ClusterKey), Value: e.plan.Clusters[name]})
	}
	e.set(e.plan.Reused.Values()...)
	offsets := e.plan.ofLane(e.plan.Offsets, e.lane)
	var bases []record.Base
	for _, p := range offsets.Partitions() {
		bases = append(bases, record.Base{Topic: p.Topic, TopicID: offsets[p].TopicID, Partition: p.Number, Next: offsets[p].Next})
	}
	if len(bases) > 0 {
		e.add(state.EncodeAll(state.Bases{Bases: bases, At: e.at}))
	}
	for _, gap := range e.plan.Gaps {
		if at, own := offsets[positions.Partition{Topic: gap.Topic, Number: gap.Partition}]; own {
			e.add(state.EncodeAll(state.Advance{At: e.at, Advance: record.Advance{
				Topic: gap.Topic, TopicID: at.TopicID, Partition: gap.Partition, Base: gap.First, Next: gap.Last + 1, Reason: record.AdvanceExpired,
			}}))
		}
	}
}

func (e *firstEntries) addSinks() error {
	for _, s := range e.plan.Sinks {
		e.add(state.EncodeAll(state.SinkAdd{Name: s.Name, Destination: s.Destination, At: e.at}))
		for generation := range s.Generation {
			e.add(state.EncodeAll(state.SinkPlace{Name: s.Name, From: s.Destination, To: s.Destination, Generation: generation + 1, At: e.at}))
		}
		ahead := e.plan.ofLane(s.Offsets, e.lane)
		maps.DeleteFunc(ahead, func(p positions.Partition, at record.Position) bool { return at.Next <= e.plan.Offsets[p].Next })
		e.set(positions.AdoptedValues(s.Name, ahead)...)
		e.set(destinations.AdoptedValues(e.config, s.Name, s.Destination, e.plan.FirstBatch, s.MarkedLanes > 0, s.Rules)...)
		deleted, err := e.plan.deletionValues(&s, e.lane)
		if err != nil {
			return err
		}
		e.set(deleted...)
	}
	return nil
}
