package destinations

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/sinks"
)

const (
	// maxMappingNotices bounds the notices that are stored for one sink.
	maxMappingNotices = 16
	// reservedValues is how many further values each sink may need, for an outage and a rewind. A lane
	// has a limited number of values, and a warning must not use up those that deliveries need.
	reservedValues = 2
)

// noticeLog is the part of a lane that stores notices.
type noticeLog interface {
	Value(key string) (string, bool)
	SpareValues() int
	Sinks() []record.SinkState
}

// misread is the value misread/<sink>: the notices of a mapping, with the settings that gave them.
type misread struct {
	Checksum        uint32   `json:"sum"`
	AcceptUndecoded bool     `json:"acceptUndecoded,omitempty"`
	Unions          string   `json:"unions,omitempty"`
	Notices         []string `json:"notices"`
	// Sink is the state of a [sinkbuild.NoticeKeeper].
	Sink string `json:"sink,omitempty"`
	// Refusing is the evidence of a [refusalWatch] that warns.
	Refusing record.Acceptance `json:"refusing,omitzero"`
}

// mappingNotices keeps the notices of one mapping in the log, so that they survive a restart and a
// failover even if no further record arrives. It is safe for concurrent use.
type mappingNotices struct {
	key  string
	lane noticeLog
	// settings has no notices.
	settings misread
	sources  atomic.Pointer[noticeSources]
	refusals *refusalWatch
	storing  sync.Mutex
}

// noticeSources are replaced together with a stand-in. mapper is nil if the sink has no mapping or
// is a stand-in, and keeper is nil for most kinds.
type noticeSources struct {
	mapper sinks.Notifier
	keeper sinkbuild.NoticeKeeper
}

func newMappingNotices(name string, lane noticeLog, c *config.Sink) *mappingNotices {
	mapping := cmp.Or(c.Mapping, &sinks.Mapping{})
	m := &mappingNotices{
		key: sinkstate.Notices.Key(name), lane: lane,
		settings: misread{Checksum: checksumOf(c), AcceptUndecoded: mapping.AcceptUndecoded, Unions: mapping.Unions},
	}
	m.sources.Store(new(noticeSources))
	m.refusals = newRefusalWatch(m.stored().Refusing)
	return m
}

// stored returns the value in the log, unless other settings gave it.
func (m *mappingNotices) stored() misread {
	var stored misread
	text, found := m.lane.Value(m.key)
	readable := found && json.Unmarshal([]byte(text), &stored) == nil
	acceptsSame := stored.AcceptUndecoded == m.settings.AcceptUndecoded && stored.Unions == m.settings.Unions
	if readable && stored.Checksum == m.settings.Checksum && acceptsSame {
		return stored
	}
	return misread{}
}

// watch restores a sink's own notices, and stores them and those of its mapper from now on. Either
// argument may be nil.
func (m *mappingNotices) watch(mapper sinks.Mapper, keeper sinkbuild.NoticeKeeper) {
	if state := m.stored().Sink; keeper != nil && state != "" {
		keeper.RestoreNotices(state)
	}
	notifier, _ := mapper.(sinks.Notifier)
	m.sources.Store(&noticeSources{notifier, keeper})
}

// list returns the stored notices, and then the mapper's new ones.
func (m *mappingNotices) list() []string {
	all, mapper := m.stored().Notices, m.sources.Load().mapper
	if mapper == nil {
		return all
	}
	for _, notice := range mapper.Notices() {
		if len(all) < maxMappingNotices && !slices.Contains(all, notice) {
			all = append(all, notice)
		}
	}
	return all
}

// store writes a log entry only if the notices have changed.
func (m *mappingNotices) store(ctx context.Context, set func(ctx context.Context, key, value string) error) error {
	m.storing.Lock()
	defer m.storing.Unlock()
	now := m.settings
	now.Notices, now.Refusing = m.list(), m.refusals.evidence()
	if keeper := m.sources.Load().keeper; keeper != nil {
		now.Sink = keeper.NoticeState()
	}
	var text []byte
	if len(now.Notices) > 0 || now.Sink != "" || now.Refusing.Refused > 0 {
		var err error
		if text, err = json.Marshal(now); err != nil {
			return err
		}
	}
	stored, exists := m.lane.Value(m.key)
	if stored == string(text) || (!exists && m.lane.SpareValues() <= reservedValues*len(m.lane.Sinks())) {
		return nil
	}
	return set(ctx, m.key, string(text))
}
