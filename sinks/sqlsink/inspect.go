package sqlsink

import (
	"context"
	"slices"
	"sync"
	"time"
)

// inspectEvery is how long a running sink trusts what it knows of the server's settings.
const inspectEvery = 30 * time.Second

// BatchSize holds batch.maxBytes and batch.maxRecords. 0 is no bound.
type BatchSize struct{ MaxBytes, MaxRecords int64 }

// InspectingDialect marks a Dialect whose connections are each an [Inspector].
type InspectingDialect interface{ InspectsServer() }

// Inspector is an optional part of a Conn.
type Inspector interface {
	// Inspect lists what about the server may hold up batches of this size. It changes nothing,
	// and fails only if the connection does.
	Inspect(ctx context.Context, size BatchSize) (warnings []string, err error)
}

// inspection is a running sink's last look at its server.
type inspection struct {
	// sizeNow is nil if the sink does not inspect.
	sizeNow func() BatchSize

	mu       sync.Mutex
	at       time.Time
	size     BatchSize
	warnings []string
}

// Inspect asks the server on a connection of its own. The sink need not be open.
func (s ServerSink) Inspect(ctx context.Context, size BatchSize) (warnings []string, err error) {
	if _, ok := s.dialect.(InspectingDialect); !ok {
		return nil, nil
	}
	err = s.ask(ctx, func(ctx context.Context, tx Tx) (err error) {
		warnings, err = tx.(Inspector).Inspect(ctx, size)
		return err
	})
	return warnings, err
}

// KeepInspecting makes the open sink inspect its server, and log each new warning. Call it before
// Open. sizeNow returns the size in force, to any goroutine.
func (s ServerSink) KeepInspecting(sizeNow func() BatchSize) { s.inspection.sizeNow = sizeNow }

// inspectIfDue inspects on a session that has no transaction.
func (s *Sink) inspectIfDue(ctx context.Context, n *session) error {
	last := &s.inspection
	inspector, ok := n.conn.(Inspector)
	if !ok || last.sizeNow == nil {
		return nil
	}
	size := last.sizeNow()
	last.mu.Lock()
	due := size != last.size || time.Since(last.at) >= inspectEvery
	last.mu.Unlock()
	if !due {
		return nil
	}
	warnings, err := inspector.Inspect(ctx, size)
	if err != nil {
		return err
	}
	last.mu.Lock()
	defer last.mu.Unlock()
	for _, warning := range warnings {
		if !slices.Contains(last.warnings, warning) {
			s.logger.Warn("the database server's version or limits may block the sink", "reason", warning)
		}
	}
	last.at, last.size, last.warnings = time.Now(), size, warnings
	return nil
}

// Notices implements [sinks.Notifier]. It includes the warnings of the last inspection.
func (s ServerSink) Notices() []string {
	s.inspection.mu.Lock()
	defer s.inspection.mu.Unlock()
	return slices.Concat(s.inspection.warnings, s.Sink.Notices())
}
