package alter

import (
	"context"
	"slices"

	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// Describer is any connection that can read the definition of a table.
type Describer interface {
	Describe(ctx context.Context, table string) (*model.Stored, error)
}

// WouldAttempt reports whether a delivery would attempt a change, and expect it to succeed. It only
// reads. If db is a [model.LiveAlterer], it must also be a [model.Querier].
func WouldAttempt(ctx context.Context, l *model.Layout, db Describer, c *planning.Change) (bool, error) {
	server, isLive := db.(model.LiveAlterer)
	if !isLive {
		return true, nil
	}
	assessment, err := server.Assess(ctx, &c.Alteration)
	if err != nil {
		return false, err
	}
	h, err := readHistory(ctx, db.(model.Querier), ledger.NewStore(l), c.Table.Name)
	if err != nil && !model.NoTable.Is(err) {
		return false, err
	}
	scope, _ := h.scopeFor(&assessment)
	needsFullRewrite := slices.Contains(h.Slow, c.ID()) || (assessment.Rewrites && scope == model.CatalogOnly)
	mayRewrite := l.Target.RewriteTables && !h.hasStartedRewrite(c.ID())
	return obstacleIn(&assessment) == nil && (!needsFullRewrite || mayRewrite), nil
}
