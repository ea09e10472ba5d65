package ledger

import (
	"context"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// TableName is the name of the table that holds the applied batches and the notes.
const TableName = "forebay_ledger"

// Streamer runs a query and calls each for every row. An audit reads the sink's own tables through
// a Streamer, because its connection need not be a [sqlmodel.Querier]. A Streamer passes no rows if
// those tables do not exist.
type Streamer func(ctx context.Context, query string, each func([]typed.Value) error) error

// HasFoundRows reports whether the sink's table had rows when the sink claimed it.
func (st Store) HasFoundRows(ctx context.Context, stream Streamer) (found bool, err error) {
	err = st.Notes().eachShareWithFoundRows(ctx, stream, func(s share) { found = found || st.isOwnShare(s) })
	return found, err
}

// ClaimedTables returns the sorted names of the tables that the sink owns, if it has a pattern.
func (st Store) ClaimedTables(ctx context.Context, stream Streamer) (claimed []string, err error) {
	err = st.Notes().eachTableNote(ctx, stream, func(note tableNote, owner share) {
		if st.isOwnShare(owner) {
			claimed = append(claimed, note.Table)
		}
	})
	slices.Sort(claimed)
	return claimed, err
}

// ForeignOwners lists the tables that other gateways have claimed.
type ForeignOwners struct {
	// gateways maps the lowercase name of each table to the gateway that owns it.
	gateways map[string]string
}

// IsEmpty reports whether no other gateway owns a table.
func (o *ForeignOwners) IsEmpty() bool { return len(o.gateways) == 0 }

// GatewayOf returns the owner of a table, if that is another gateway.
func (o *ForeignOwners) GatewayOf(table string) (gateway string, isForeign bool) {
	gateway, isForeign = o.gateways[sqlmodel.LowerASCII(table)]
	return gateway, isForeign
}

// ReadForeignOwners reads which tables belong to other gateways. The result is empty if the sink
// does not know the name of its own gateway.
func (st Store) ReadForeignOwners(ctx context.Context, stream Streamer) (*ForeignOwners, error) {
	owners := &ForeignOwners{gateways: map[string]string{}}
	own := st.configuredGateway()
	if own == "" {
		return owners, nil
	}
	return owners, st.Notes().eachTableNote(ctx, stream, func(note tableNote, owner share) {
		if owner.gateway != own {
			owners.gateways[sqlmodel.LowerASCII(note.Table)] = owner.gateway
		}
	})
}

// shareOf reads the target, the gateway and the sink from the start of a row.
func shareOf(values []typed.Value) share {
	return share{key: string(values[0].Bytes), gateway: string(values[1].Bytes), sink: string(values[2].Bytes)}
}

// isOwnShare reports whether a share belongs to this sink. The sink need not be open.
func (st Store) isOwnShare(s share) bool {
	n := st.layout.Neighbours
	if n == nil {
		return st.hasPatternOf(s)
	}
	isOwnGateway := n.Gateway == "" || n.Gateway == s.gateway
	return st.hasPatternOf(s) && isOwnGateway && n.Self == s.sink
}
