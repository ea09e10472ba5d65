package alter

import (
	"context"
	"slices"

	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Describer is any connection that can read the definition of a table.
type Describer interface {
	Describe(ctx context.Context, table string) (*sqlmodel.Stored, error)
}

// WouldAttempt reports whether a delivery would attempt a change, and expect it to succeed. It only
// reads. If db is a [sqlmodel.LiveAlterer], it must also be a [sqlmodel.Querier].
func WouldAttempt(ctx context.Context, l *sqlmodel.Layout, db Describer, c *planning.Change) (bool, error) {
	server, isLive := db.(sqlmodel.LiveAlterer)
	if !isLive {
		return true, nil
	}
	assessment, err := server.Assess(ctx, &c.Alteration)
	if err != nil {
		return false, err
	}
	h, err := readHistory(ctx, db.(sqlmodel.Querier), ledger.NewStore(l), c.Table.Name)
	if err != nil && !sqlmodel.NoTable.Is(err) {
		return false, err
	}
	scope, _ := h.scopeFor(&assessment)
	needsFullRewrite := slices.Contains(h.Slow, c.ID()) || (assessment.Rewrites && scope == sqlmodel.CatalogOnly)
	mayRewrite := l.Target.RewriteTables && !h.hasStartedRewrite(c.ID())
	return obstacleIn(&assessment) == nil && (!needsFullRewrite || mayRewrite), nil
}
