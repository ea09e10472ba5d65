package sqlsink

import (
	"sync"
	"time"

	"forebay/sinks"
	"forebay/sinks/internal/tablename"
)

// rowMapper turns records into rows. Only one goroutine may use it at a time.
type rowMapper struct {
	mapper sinks.Mapper
	names  *tablename.Pattern
}

// idleMappers keeps a sink's mappers from one batch to the next. A mapper has buffers, so they are
// dropped once the sink has been quiet for idleTimeout. It is safe for concurrent use.
type idleMappers struct {
	mu     sync.Mutex
	idle   []rowMapper
	expiry *time.Timer
}

// take removes and returns an idle mapper, or returns the zero value if there is none.
func (m *idleMappers) take() (taken rowMapper) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if last := len(m.idle) - 1; last >= 0 {
		taken = m.idle[last]
		m.idle[last] = rowMapper{}
		m.idle = m.idle[:last]
	}
	return taken
}

func (m *idleMappers) put(used rowMapper) {
	if used.mapper == nil && used.names == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.idle = append(m.idle, used)
	if m.expiry == nil {
		m.expiry = time.AfterFunc(idleTimeout, m.drop)
	} else {
		m.expiry.Reset(idleTimeout)
	}
}

func (m *idleMappers) drop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.expiry != nil {
		m.expiry.Stop()
	}
	m.idle = nil
	m.expiry = nil
}
