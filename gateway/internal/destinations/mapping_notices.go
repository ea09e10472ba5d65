package destinations

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/positions"
	"forebay/sinks"
)

// maxMappingNotices bounds the notices that are stored for one sink.
const maxMappingNotices = 16

func misreadKey(sink string) string { return "misread/" + sink }

// misread is the value misread/<sink>: the notices of a mapping, with the settings that gave them.
type misread struct {
	Checksum        uint32   `json:"sum"`
	AcceptUndecoded bool     `json:"acceptUndecoded,omitempty"`
	Notices         []string `json:"notices"`
}

// mappingNotices keeps the notices of one mapping in the log, so that they survive a restart and a
// failover even if no further record arrives. It is safe for concurrent use.
type mappingNotices struct {
	key  string
	lane positions.Values
	// settings has no notices. mapper is nil if the sink has no mapping.
	settings misread
	mapper   sinks.Notifier
	storing  sync.Mutex
}

func newMappingNotices(name string, lane positions.Values, c *config.Sink) *mappingNotices {
	return &mappingNotices{
		key: misreadKey(name), lane: lane,
		settings: misread{Checksum: checksumOf(c), AcceptUndecoded: c.Mapping != nil && c.Mapping.AcceptUndecoded},
	}
}

// list returns the stored notices, unless other settings gave them, and then the mapper's new ones.
func (m *mappingNotices) list() (all []string) {
	var stored misread
	text, found := m.lane.Value(m.key)
	readable := found && json.Unmarshal([]byte(text), &stored) == nil
	if readable && stored.Checksum == m.settings.Checksum && stored.AcceptUndecoded == m.settings.AcceptUndecoded {
		all = stored.Notices
	}
	if m.mapper == nil {
		return all
	}
	for _, notice := range m.mapper.Notices() {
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
	now.Notices = m.list()
	var text []byte
	if len(now.Notices) > 0 {
		var err error
		if text, err = json.Marshal(now); err != nil {
			return err
		}
	}
	if stored, _ := m.lane.Value(m.key); stored == string(text) {
		return nil
	}
	return set(ctx, m.key, string(text))
}
