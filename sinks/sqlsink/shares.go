package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks"
)

// Sinks with different topics may share a Target.Table that has {topic}. Each has its own key in
// the column target of the sink's own tables. The first has Target.Table, as every other sink.
// The others put sharePrefix, a Digest and a colon before it. No table can have such a name.
const (
	sharePrefix = "forebay_"
	shareBytes  = len(sharePrefix) + 16 + len(":")
)

// TopicPattern implements [sinks.PatternSettings].
func (t *Target) TopicPattern() string {
	if !strings.Contains(t.Table, "{topic}") || shareBytes+len(t.Table) > maxTarget {
		return ""
	}
	return t.Table
}

// share is one owner of a pattern.
type share struct{ key, gateway, sink string }

func (l *layout) readShares(ctx context.Context, tx Querier) (all []share, err error) {
	rows, err := tx.Query(ctx, `SELECT target, gateway, sink FROM `+l.own("sinks")+` ORDER BY sink`)
	for _, row := range rows {
		pattern := row[0]
		if strings.HasPrefix(pattern, sharePrefix) && len(pattern) > shareBytes {
			pattern = pattern[shareBytes:]
		}
		if pattern == l.target.Table || (!l.traits.Server && SameName(pattern, l.target.Table)) {
			all = append(all, share{key: row[0], gateway: row[1], sink: row[2]})
		}
	}
	return all, err
}

// findKey returns the key that the sink has, or would claim. id is zero outside a claim.
func (l *layout) findKey(ctx context.Context, tx Querier, id *sinks.Identity) (string, error) {
	if l.neighbours == nil || l.names == nil {
		return l.target.Table, nil
	}
	shares, err := l.readShares(ctx, tx)
	if err != nil || len(shares) == 0 {
		return l.target.Table, err
	}
	foreign := func(format string, args ...any) error {
		return sinks.Permanent(fmt.Errorf("%w: %s", sinks.ErrForeign, fmt.Sprintf(format, args...)))
	}
	var own, strangers []share
	for _, s := range shares {
		switch {
		case id.Gateway != "" && s.gateway != id.Gateway:
			return s.key, nil // checkOwner refuses it
		case s.sink == l.neighbours.Self || s.sink == id.Was:
			own = append(own, s)
		case slices.Contains(l.neighbours.Overlapping, s.sink):
			return l.target.Table, foreign("the tables are owned by sink %q, which receives some of the same topics: configure the sinks so that their topics do not overlap", s.sink)
		case !slices.Contains(l.neighbours.Apart, s.sink):
			strangers = append(strangers, s)
		}
	}
	switch {
	case len(own) > 0:
		return own[0].key, nil
	case len(strangers) == 1:
		return strangers[0].key, nil // either this sink had that name, or it is refused
	case len(strangers) > 1:
		return l.target.Table, foreign("the tables are owned by sinks %q and %q, which are not in the configuration: "+
			"rename only one sink at a time, and delete the row of any removed sink from forebay_sinks", strangers[0].sink, strangers[1].sink)
	}
	for n := 0; ; n++ { // a renamed sink keeps the key of its first name
		key := sharePrefix + Digest(l.neighbours.Self, fmt.Sprint(n)) + ":" + l.target.Table
		if !slices.ContainsFunc(shares, func(s share) bool { return SameName(s.key, key) }) {
			return key, nil
		}
	}
}

// errOtherKey ends a connection whose Mark has the key of another sink.
var errOtherKey = errors.New("another sink has concurrently claimed the same tables")

// takeKey gives the ledger its key, and reads that key's owner.
func (c *claim) takeKey(ctx context.Context, tx Querier) (owner, error) {
	key, err := c.findKey(ctx, tx, &c.id)
	if err != nil {
		return owner{}, err
	}
	if key != c.key {
		c.key = key
		if c.traits.Server {
			return owner{}, errOtherKey
		}
	}
	return c.ownerOf(ctx, tx, key, "generation")
}

// contested tells whether a neighbour may be about to claim a key that has no owner yet.
func (c *claim) contested() bool {
	return c.key == c.target.Table && c.neighbours != nil && len(c.neighbours.Apart) > 0
}

// startClaim is start for the first connection of a ledger, which does not know its key yet.
func (s *Sink) startClaim(ctx context.Context, first func(*session) error) (*session, error) {
	n, err := s.start(ctx, first)
	if errors.Is(err, errOtherKey) {
		return s.start(ctx, first)
	}
	return n, err
}

// Owners implements [sinks.Sharer].
func (s ServerSink) Owners(ctx context.Context) (names []string, err error) {
	err = s.askBriefly(ctx, func(ctx context.Context, tx Tx) (err error) {
		names, err = s.OwnersIn(ctx, tx)
		return err
	})
	return names, err
}

// OwnersIn is Owners on a given connection.
func (s *Sink) OwnersIn(ctx context.Context, tx Querier) (names []string, err error) {
	shares, err := s.readShares(ctx, tx)
	if NoTable.Is(err) {
		return nil, nil
	}
	for _, share := range shares {
		names = append(names, share.sink)
	}
	return names, err
}
