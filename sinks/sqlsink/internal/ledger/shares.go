package ledger

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// share is a row of forebay_sinks. It names the sink that owns a table, or one of the sinks that
// use a pattern.
type share struct{ key, gateway, logID, sink string }

// pattern returns the Target.Table of the share's sink.
func (s share) pattern() string {
	if strings.HasPrefix(s.key, sqlmodel.SharePrefix) && len(s.key) > sqlmodel.ShareBytes {
		return s.key[sqlmodel.ShareBytes:]
	}
	return s.key
}

// readAllShares returns the owners of all tables and patterns.
func (st Store) readAllShares(ctx context.Context, tx sqlmodel.Querier) (all []share, err error) {
	rows, err := tx.Query(ctx, `SELECT target, gateway, log_id, sink FROM `+st.own("sinks")+` ORDER BY sink`)
	for _, row := range rows {
		all = append(all, share{key: row[0], gateway: row[1], logID: row[2], sink: row[3]})
	}
	return all, err
}

func (st Store) hasPatternOf(s share) bool {
	return s.pattern() == st.layout.Target.Table || (!st.layout.Traits.Server && sqlmodel.SameName(s.pattern(), st.layout.Target.Table))
}

// readShares returns the shares of the sink's pattern, divided into those of the given gateway and
// those of other gateways. If gateway is empty, all shares are returned in ours.
func (st Store) readShares(ctx context.Context, tx sqlmodel.Querier, gateway string) (ours, theirs []share, err error) {
	all, err := st.readAllShares(ctx, tx)
	for _, s := range all {
		if !st.hasPatternOf(s) {
			continue
		}
		if gateway == "" || s.gateway == gateway {
			ours = append(ours, s)
		} else {
			theirs = append(theirs, s)
		}
	}
	return ours, theirs, err
}

// configuredGateway returns the gateway's name from the configuration, or "" if it is unknown. It
// is used when the sink is not open, and therefore has no identity.
func (st Store) configuredGateway() string {
	if st.layout.Neighbours == nil {
		return ""
	}
	return st.layout.Neighbours.Gateway
}

func errForeign(format string, args ...any) error {
	return sinks.Permanent(fmt.Errorf("%w: %s", sinks.ErrForeign, fmt.Sprintf(format, args...)))
}

// findKey returns the key that the sink has, or would claim. id is zero outside a claim.
func (st Store) findKey(ctx context.Context, tx sqlmodel.Querier, id *sinks.Identity) (string, error) {
	if st.layout.Neighbours == nil || st.layout.Pattern == nil {
		return st.layout.Target.Table, nil
	}
	gateway := cmp.Or(id.Gateway, st.layout.Neighbours.Gateway)
	ours, theirs, err := st.readShares(ctx, tx, gateway)
	if err != nil || len(ours)+len(theirs) == 0 {
		return st.layout.Target.Table, err
	}
	if key, err := st.keyAmong(ours, id.Was); key != "" || err != nil {
		return cmp.Or(key, st.layout.Target.Table), err
	}
	for _, s := range theirs {
		if s.logID == id.LogID {
			return s.key, nil // the gateway has changed its name, which checkOwner rejects
		}
		if err := st.checkRecordsOwners(ctx, tx, s); err != nil {
			return st.layout.Target.Table, err
		}
	}
	taken := slices.Concat(ours, theirs)
	for n := 0; ; n++ { // the key may be taken, because a renamed sink keeps its original key
		key := sqlmodel.SharePrefix + sqlmodel.Digest(gateway, st.layout.Neighbours.Self, fmt.Sprint(n)) + ":" + st.layout.Target.Table
		if !slices.ContainsFunc(taken, func(s share) bool { return sqlmodel.SameName(s.key, key) }) {
			return key, nil
		}
	}
}

// keyAmong finds the sink's key among the shares of its own gateway. It returns "" if the sink needs
// a new key. was is the sink's former name, or "".
func (st Store) keyAmong(shares []share, was string) (string, error) {
	var own, unconfigured []share
	for _, s := range shares {
		switch {
		case s.sink == st.layout.Neighbours.Self || s.sink == was:
			own = append(own, s)
		case slices.Contains(st.layout.Neighbours.Overlapping, s.sink):
			return "", errForeign("the tables are owned by sink %q, which receives some of the same topics: configure the sinks so that their topics do not overlap", s.sink)
		case !slices.Contains(st.layout.Neighbours.Apart, s.sink):
			unconfigured = append(unconfigured, s)
		}
	}
	switch {
	case len(own) > 0:
		return own[0].key, nil
	case len(unconfigured) == 1:
		return unconfigured[0].key, nil // checkOwner rejects the sink unless it had that name before
	case len(unconfigured) > 1:
		return "", errForeign("the tables are owned by sinks %q and %q, which are not in the configuration: "+
			"rename only one sink at a time, and delete the row of any removed sink from forebay_sinks", unconfigured[0].sink, unconfigured[1].sink)
	}
	return "", nil
}

// checkRecordsOwners checks that another gateway's sink records which tables it writes, because the
// pattern cannot be shared otherwise. It fails if any lane of that sink was last opened by a
// version that writes tables without claiming them.
func (st Store) checkRecordsOwners(ctx context.Context, tx sqlmodel.Querier, other share) error {
	opened, err := st.Notes().readOpenings(ctx, tx, other)
	if err != nil {
		return err
	}
	rows, err := tx.Query(ctx, `SELECT lane, term FROM `+st.own("lanes")+` WHERE target = ? AND log_id = ?`, other.key, other.logID)
	for _, row := range rows {
		var lane, term uint64
		if err := numbers(row, &lane, &term); err != nil {
			return err
		}
		isRetired := opened.lanes > 0 && lane >= opened.lanes // an adoption has removed the lane
		if !isRetired && opened.terms[lane] != term {
			return errForeign("the tables are owned by sink %q of gateway %q, which does not yet record which of them it writes. "+
				"Upgrade all nodes of that gateway to version 0.6 or later, and start it; or, if that gateway no longer exists, run this in the database: %s",
				other.sink, other.gateway, st.releaseSQL(other.key))
		}
	}
	return err
}

// ErrOtherKey means that the claim has had to change its key, so that its connection is marked with
// the key of another sink. The connection must be closed.
var ErrOtherKey = errors.New("another sink has concurrently claimed the same tables")

// resolveKey determines the lane's key, and reads the owner of that key.
func (c *Claim) resolveKey(ctx context.Context, tx sqlmodel.Querier) (owner, error) {
	key, err := c.store.findKey(ctx, tx, &c.id)
	if err != nil {
		return owner{}, err
	}
	if key != c.key {
		c.key = key
		if c.layout.Traits.Server {
			return owner{}, ErrOtherKey
		}
	}
	return c.store.ownerOf(ctx, tx, key, "generation")
}

// contested reports whether another sink with the same pattern may be about to claim the same key,
// which has no owner yet.
func (c *Claim) contested() bool {
	return c.key == c.layout.Target.Table && c.layout.Neighbours != nil && len(c.layout.Neighbours.Apart) > 0
}
