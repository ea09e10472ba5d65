package sqlsink

import (
	"context"
	"errors"
	"fmt"
)

// errHandedOver keeps a record out of an audit, because another gateway has taken over its table.
var errHandedOver = errors.New("the table belongs to another gateway")

// bind implements [purpose]. It leaves out the tables that another gateway has taken over, because
// that gateway's upserts replace rows with records that this log does not have.
func (r *keyReader) bind(ctx context.Context, name string) (t *readTable, unfit, err error) {
	if r.foreignOwners == nil {
		owners, err := r.readForeignOwners(ctx)
		if err != nil {
			return nil, nil, fmt.Errorf("reading the owners of the tables in %s: %w", r.layout.Traits.Where, err)
		}
		r.foreignOwners, r.handedOver = owners, map[string]bool{}
	}
	if len(r.foreignOwners) > 0 && r.isHandedOver(name) {
		return nil, errHandedOver, nil
	}
	return r.tableSet.bind(ctx, name)
}

// isHandedOver looks up a table's owner at the table's first use, and reports a foreign owner.
func (r *keyReader) isHandedOver(table string) bool {
	if isForeign, known := r.handedOver[table]; known {
		return isForeign
	}
	gateway, isForeign := r.foreignOwners[seqOfName(table)]
	if isForeign {
		r.note("Table %q was not compared, because it now belongs to gateway %q. Run the audit there.", table, gateway)
		r.leaveUnproved("tables that belong to another gateway")
	}
	r.handedOver[table] = isForeign
	return isForeign
}

// readForeignOwners returns the gateway of each table that another gateway has claimed, by the
// table's [seqOfName].
func (r *keyReader) readForeignOwners(ctx context.Context) (map[uint64]string, error) {
	owners, own := map[uint64]string{}, r.store.configuredGateway()
	if own == "" {
		return owners, nil
	}
	return owners, r.eachTableNote(ctx, func(note tableNote, owner share) {
		if owner.gateway != own {
			owners[seqOfName(note.Table)] = owner.gateway
		}
	})
}
