package sqlsink

import (
	"context"
	"slices"
	"sync"
	"time"

	"forebay/internal/notice"
)

// inspectEvery is how long a running sink reuses the result of inspecting the server's settings.
const inspectEvery = 30 * time.Second

// BatchSize holds batch.maxBytes and batch.maxRecords. 0 means that there is no limit.
type BatchSize struct{ MaxBytes, MaxRecords int64 }

// InspectingDialect marks a [Dialect] whose connections all implement [Inspector].
type InspectingDialect interface{ InspectsServer() }

// Inspector is an optional interface of a [Conn]. It checks the server's version and limits.
type Inspector interface {
	// Inspect returns a warning for each property of the server that may block batches of this
	// size. It changes nothing, and returns an error only if the connection fails.
	Inspect(ctx context.Context, size BatchSize) (warnings []string, err error)
}

// inspection is what a running sink reports about its server.
type inspection struct {
	// sizeNow is nil if the sink does not inspect.
	sizeNow func() BatchSize

	mu       sync.Mutex
	warnings []string
}

// serverInspection is the last inspection by any sink of a pool.
type serverInspection struct {
	mu       sync.Mutex
	at       time.Time
	size     BatchSize
	warnings []string
}

func (i *serverInspection) isDue(size BatchSize) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return size != i.size || time.Since(i.at) >= inspectEvery
}

func (i *serverInspection) store(size BatchSize, warnings []string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.at = time.Now()
	i.size = size
	i.warnings = warnings
}

func (i *serverInspection) result() []string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.warnings
}

// Inspect inspects the server immediately. The sink does not have to be open.
func (s ServerSink) Inspect(ctx context.Context, size BatchSize) (warnings []string, err error) {
	if _, ok := s.layout.Dialect.(InspectingDialect); !ok {
		return nil, nil
	}
	err = s.conns.askBriefly(ctx, func(ctx context.Context, tx Tx) (err error) {
		warnings, err = tx.(Inspector).Inspect(ctx, size)
		return err
	})
	return warnings, err
}

// KeepInspecting makes the open sink inspect its server periodically, and log each new warning.
// Call it before Open. sizeNow returns the current batch size, and may be called from any
// goroutine.
func (s ServerSink) KeepInspecting(sizeNow func() BatchSize) { s.conns.inspection.sizeNow = sizeNow }

// inspectIfDue inspects the server, unless a sink of the same pool has done so recently. The
// session must not have an open transaction.
func (c *connector) inspectIfDue(ctx context.Context, n *session) error {
	inspector, ok := n.conn.(Inspector)
	if !ok || c.inspection.sizeNow == nil {
		return nil
	}
	pool, _, err := c.member.find()
	if err != nil {
		return err
	}
	if size := c.inspection.sizeNow(); pool.inspection.isDue(size) {
		warnings, err := inspector.Inspect(ctx, size)
		if err != nil {
			return err
		}
		pool.inspection.store(size, warnings)
	}
	c.showInspection(pool)
	return nil
}

// showInspection adopts the warnings of the pool's last inspection, and logs the new ones.
func (c *connector) showInspection(pool *pool) {
	shown := &c.inspection
	warnings := pool.inspection.result()
	shown.mu.Lock()
	defer shown.mu.Unlock()
	for _, warning := range warnings {
		if !slices.Contains(shown.warnings, warning) {
			c.layout.Logger.Warn("the database server's version or limits may block the sink", "reason", warning)
		}
	}
	shown.warnings = warnings
}

// notices returns the warnings as notices. They have no separate next step, because the warnings of
// an [Inspector] include it.
func (i *inspection) notices() (notices []notice.Notice) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, warning := range i.warnings {
		notices = append(notices, notice.Notice{Code: notice.ServerLimits, Message: warning})
	}
	return notices
}
