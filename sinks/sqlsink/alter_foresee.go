package sqlsink

import (
	"context"
	"slices"

	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// describer is any connection that can read the definition of a table.
type describer interface {
	Describe(ctx context.Context, table string) (*Stored, error)
}

// wouldAttempt reports whether a delivery would attempt a change, and expect it to succeed. It only
// reads. If db is a [LiveAlterer], it must also be a [Querier].
func wouldAttempt(ctx context.Context, l *model.Layout, db describer, c *planning.Change) (bool, error) {
	server, isLive := db.(LiveAlterer)
	if !isLive {
		return true, nil
	}
	assessment, err := server.Assess(ctx, &c.Alteration)
	if err != nil {
		return false, err
	}
	h, err := readHistory(ctx, db.(Querier), newStore(l), c.Table.Name)
	if err != nil && !NoTable.Is(err) {
		return false, err
	}
	scope, _ := h.scopeFor(&assessment)
	needsFullRewrite := slices.Contains(h.Slow, c.ID()) || (assessment.Rewrites && scope == CatalogOnly)
	mayRewrite := l.Target.RewriteTables && !h.hasTried(c.ID())
	return obstacleIn(&assessment) == nil && (!needsFullRewrite || mayRewrite), nil
}
