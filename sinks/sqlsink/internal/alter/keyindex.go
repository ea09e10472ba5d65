package alter

import (
	"context"
	"errors"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// indexBuilder is implemented by the [sqlmodel.LiveAlterer] of each built-in dialect.
type indexBuilder interface {
	// AlterWith is like Alter for a statement that the caller supplies. The scope is not CatalogOnly.
	AlterWith(ctx context.Context, scope sqlmodel.Scope, table, statement string) error
}

// alterServer makes changes on a server. An index is always the only change of its run.
func (r *run) alterServer(ctx context.Context, scope sqlmodel.Scope, changes ...*change) error {
	if changes[0].Index == nil {
		alterations := make([]*sqlmodel.Alteration, len(changes))
		for i, c := range changes {
			alterations[i] = &c.Alteration
		}
		return r.server.Alter(ctx, scope, alterations...)
	}
	builder, ok := r.server.(indexBuilder)
	switch {
	case !ok:
		return sqlmodel.Misfit.Mark(errors.ErrUnsupported)
	case scope == sqlmodel.CatalogOnly: // building an index reads all rows
		return sqlmodel.ErrNeedsRewrite
	}
	return builder.AlterWith(ctx, scope, r.table.Name, changes[0].IndexSQL)
}

// indexPlainly is alterPlainly for an index. It looks for duplicates first, because Define does not
// distinguish them from a temporary error.
func (r *run) indexPlainly(ctx context.Context, c *change) error {
	d := r.layout.Dialect
	condition := "COUNT(*) > 1"
	for _, name := range c.Index.Columns {
		condition += " AND " + d.Quote(name) + " IS NOT NULL"
	}
	duplicates, err := r.tx.Query(ctx, "SELECT 1 FROM "+d.Qualify(r.table.Name)+" GROUP BY "+c.Index.List(d.Quote)+" HAVING "+condition+" LIMIT 1")
	if err != nil {
		return err
	}
	if len(duplicates) > 0 {
		return sqlmodel.Misfit.Mark(errors.New("several rows have the same key"))
	}
	if err = r.tx.Define(ctx, c.IndexSQL); sinks.IsPermanent(err) { // such as for a view, which must not stop other tables
		return sqlmodel.Misfit.Mark(errors.New(err.Error()))
	}
	return err
}
