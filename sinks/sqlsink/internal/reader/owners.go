package reader

import (
	"context"
	"errors"
	"fmt"
)

// errHandedOver excludes a record from an audit, because another gateway has taken over its table.
var errHandedOver = errors.New("the table belongs to another gateway")

// bind implements [purpose]. It leaves out the tables that another gateway has taken over, because
// that gateway's upserts replace rows with records that this log does not have.
func (r *keyReader) bind(ctx context.Context, name string) (t *readTable, unfit, err error) {
	if r.foreignOwners == nil {
		owners, err := r.store.ReadForeignOwners(ctx, r.streamLedger)
		if err != nil {
			return nil, nil, fmt.Errorf("reading the owners of the tables in %s: %w", r.layout.Traits.Where, err)
		}
		r.foreignOwners = owners
		r.handedOver = map[string]bool{}
	}
	if !r.foreignOwners.IsEmpty() && r.isHandedOver(name) {
		return nil, errHandedOver, nil
	}
	return r.tableSet.bind(ctx, name)
}

// isHandedOver looks up a table's owner at the table's first use, and reports a foreign owner.
func (r *keyReader) isHandedOver(table string) bool {
	if isForeign, known := r.handedOver[table]; known {
		return isForeign
	}
	gateway, isForeign := r.foreignOwners.GatewayOf(table)
	if isForeign {
		r.note("Table %q was not compared, because it now belongs to gateway %q. Run the audit there.", table, gateway)
		r.noteUnverified("tables that belong to another gateway")
	}
	r.handedOver[table] = isForeign
	return isForeign
}
