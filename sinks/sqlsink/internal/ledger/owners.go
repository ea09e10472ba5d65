package ledger

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// tableOwners finds out which gateway owns a table. It only reads.
type tableOwners struct {
	Store
	tx      sqlmodel.Tx
	gateway string
	shares  []share
}

func (st Store) readTableOwners(ctx context.Context, tx sqlmodel.Tx, gateway string) (*tableOwners, error) {
	shares, err := st.readAllShares(ctx, tx)
	return &tableOwners{Store: st, tx: tx, gateway: gateway, shares: shares}, err
}

// tableOwner is the sink that owns a table.
type tableOwner struct {
	share
	// note is zero for a sink with a single table, which never releases that table.
	note tableNote
}

// ownerOfTable returns the owner of a table, or nil if the table has none. topic is the topic of
// the table's records, or "" if it is unknown.
func (o *tableOwners) ownerOfTable(ctx context.Context, table, topic string) (*tableOwner, error) {
	if fixed := o.foreignFixedOwner(table); fixed != nil {
		return fixed, nil
	}
	notes, err := o.Notes().readTableNotes(ctx, o.tx, table)
	if err != nil {
		return nil, err
	}
	for _, note := range notes {
		if i := slices.IndexFunc(o.shares, note.belongsTo); i >= 0 {
			return &tableOwner{o.shares[i], note}, nil
		}
	}
	return o.earlierOwner(ctx, table, topic)
}

// foreignFixedOwner returns the single-table sink of another gateway that owns the table, or nil.
func (o *tableOwners) foreignFixedOwner(table string) *tableOwner {
	for _, s := range o.shares {
		if s.gateway != o.gateway && sqlmodel.SameName(s.key, table) {
			return &tableOwner{share: s}
		}
	}
	return nil
}

// earlierOwner returns the sink of another gateway that probably wrote to the table before that
// sink began to claim its tables. It returns nil if there is no such sink.
func (o *tableOwners) earlierOwner(ctx context.Context, table, topic string) (*tableOwner, error) {
	for _, s := range o.shares {
		if topic == "" || s.gateway == o.gateway || !o.hasPatternOf(s) {
			continue
		}
		notes, err := o.Notes().earlierTopics(ctx, o.tx, s, topic)
		if err != nil {
			return nil, err
		}
		if len(notes) == 0 {
			continue
		}
		if stored, err := o.tx.Describe(ctx, table); stored == nil {
			return nil, err
		}
		return &tableOwner{s, tableNote{Table: table, Topic: sqlmodel.LowerASCII(topic)}}, nil
	}
	return nil, nil //nolint:nilnil // the table is free
}

func (o *tableOwners) isForeign(owner *tableOwner) bool {
	return owner != nil && owner.gateway != o.gateway
}

// handoverEnds returns the offsets at which this gateway must continue writing another gateway's
// table. It fails unless that gateway has released the topic.
func (o *tableOwners) handoverEnds(ctx context.Context, owner *tableOwner, table, topic string) (sinks.TopicEnds, error) {
	if !sqlmodel.SameName(owner.note.Topic, topic) {
		return nil, o.errOwned(owner, table, "Change the topics or the table setting in one of the two gateways")
	}
	ends, err := o.Notes().readRelease(ctx, o.tx, owner.share, topic)
	if err != nil {
		return nil, err
	}
	if ends == nil {
		return nil, o.errOwned(owner, table, fmt.Sprintf("To move topic %q to this gateway, remove it from the receiver of gateway %q, which then releases the table. "+
			"To leave the topic there, remove it from this gateway, and exclude the records that are already in the log with mapping.when", topic, owner.gateway))
	}
	ends.Merge(owner.note.Pending)
	return ends, nil
}

// errOwned returns the error for a table that another gateway owns. The error is not permanent, so
// that the sink resumes by itself when the table is released.
func (o *tableOwners) errOwned(owner *tableOwner, table, advice string) error {
	return fmt.Errorf("table %q is owned by sink %q of gateway %q. %s. %s", table, owner.sink, owner.gateway, advice, o.adviceToForce(owner))
}

// adviceToForce returns advice that includes the statement to free a table without a release.
func (o *tableOwners) adviceToForce(owner *tableOwner) string {
	statement := o.releaseSQL(owner.key)
	if owner.note.Topic != "" {
		statement = o.Notes().freeTableSQL(owner.note)
	}
	return "If no other gateway delivers to the table any more, and you want to add to its rows without a check for missing or duplicate records, " +
		"run this in the database: " + statement
}

// refuseClaimedTable fails if the table of a new single-table sink is already claimed by a sink of
// another gateway that has a pattern.
func (c *Claim) refuseClaimedTable(ctx context.Context, tx sqlmodel.Tx) error {
	owners, err := c.store.readTableOwners(ctx, tx, c.id.Gateway)
	if err != nil {
		return err
	}
	owner, err := owners.ownerOfTable(ctx, c.layout.Target.Table, "")
	if !owners.isPatternOfOther(owner) {
		return err
	}
	return errForeign("%v", owners.errOwned(owner, c.layout.Target.Table, "Choose another table"))
}

// isPatternOfOther reports whether the owner is another gateway's sink with a pattern. It returns
// false for a single-table sink, because that sink's key alone determines what it owns.
func (o *tableOwners) isPatternOfOther(owner *tableOwner) bool {
	return o.isForeign(owner) && owner.note.Topic != ""
}

// RefuseForeignTables fails if the records of a rewind belong in a table that another gateway owns.
// tables maps each table to its topics, as the log names them.
func (st Store) RefuseForeignTables(ctx context.Context, tx sqlmodel.Tx, tables map[string][]string) error {
	if st.layout.Pattern == nil || st.configuredGateway() == "" {
		return nil
	}
	owners, err := st.readTableOwners(ctx, tx, st.configuredGateway())
	if err != nil {
		return err
	}
	for _, table := range slices.Sorted(maps.Keys(tables)) {
		for _, logged := range tables[table] {
			_, topic := record.SplitTopic(logged)
			switch owner, err := owners.ownerOfTable(ctx, table, topic); {
			case err != nil:
				return err
			case owners.isForeign(owner):
				return fmt.Errorf("the records to redeliver include topic %q, whose table %q is owned by sink %q of gateway %q: "+
					"exclude the topic with mapping.when, or choose a later starting point", topic, table, owner.sink, owner.gateway)
			}
		}
	}
	return nil
}

// CheckHandover fails if a table belongs to a gateway other than the given one, and its owner has
// not released it. If the owner has released the table, CheckHandover returns the owner's name.
// topicOf returns the topic of a table's records, or "". CheckHandover ignores a ledger that it
// cannot read, because other checks report that.
func (st Store) CheckHandover(
	ctx context.Context, tx sqlmodel.Tx, gateway, table string, topicOf func(table string) string,
) (owner string, isReleased bool, _ error) {
	owners, err := st.readTableOwners(ctx, tx, gateway)
	if err != nil || gateway == "" {
		return "", false, nil //nolint:nilerr // see above
	}
	topic := topicOf(table)
	found, err := owners.ownerOfTable(ctx, table, topic)
	conflicts := owners.isForeign(found) && (st.layout.Pattern != nil || owners.isPatternOfOther(found))
	if err != nil || !conflicts {
		return "", false, nil //nolint:nilerr // see above
	}
	if _, err := owners.handoverEnds(ctx, found, table, topic); err != nil {
		return "", false, err
	}
	return found.gateway, true, nil
}
