package audit

import (
	"context"
	"time"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/deletions"
)

// maxExpiryMargin bounds how long before their time the audit lets rows expire. Rows keep expiring
// between the reading of their records and the scan.
const maxExpiryMargin = time.Hour

// removals identifies the records whose rows may be missing on purpose.
type removals struct {
	// deleted has one list for each lane.
	deleted []*deletions.List
	clock   *aging.Clock
}

func (s *sinkCheck) readRemovals(ctx context.Context) (err error) {
	for _, v := range s.audit.views {
		list, err := deletions.ListOf(v, s.Sink)
		if err != nil {
			return err
		}
		s.removals.deleted = append(s.removals.deleted, list)
	}
	settings := s.audit.settingsOf(s.Sink)
	margin := min(time.Duration(settings.ExpiresAfter)/100, maxExpiryMargin)
	s.removals.clock, err = aging.NewClock(ctx, &settings, aging.RuleOf(&settings, time.Now().Add(margin)))
	return err
}

func (r *removals) classify(ctx context.Context, g *given) (err error) {
	g.isDeleted = r.deleted[g.share.lane].Has(g.Record)
	g.age, err = r.clock.AgeOf(ctx, g.Record)
	return err
}

func (s *sinkCheck) noteExpiry() {
	if warning := s.removals.clock.Warning(); warning != "" {
		s.Notes = append(s.Notes, warning)
	}
}

// keyRemoval follows the reasons why the row of one key may be missing on purpose.
type keyRemoval struct {
	// wasDeleted is true if the key has a record whose row was accepted as deleted.
	wasDeleted bool
	// hasEarlier is true if the key also has another record just before the range.
	hasEarlier bool
	// age is that of the expected row. It is valid once hasAge is true.
	age    aging.Age
	hasAge bool
	// expiresLater is true if a change that was delivered during the audit has expired.
	expiresLater bool
}

// observe takes every change of the key.
func (r *keyRemoval) observe(c *change) {
	r.wasDeleted = r.wasDeleted || c.isDeleted
	r.hasEarlier = r.hasEarlier || (c.earlier && !c.isDeleted)
	isExpired := c.age == aging.Expired && !c.isDeleted && !c.Delete
	r.expiresLater = r.expiresLater || (isExpired && c.later && !c.earlier)
}

// apply takes a delivered change that has had an effect.
func (r *keyRemoval) apply(c *change) {
	switch {
	case c.Delete, c.age == aging.Unstated && replacesAll(c):
		r.age = aging.Current
	case c.age != aging.Unstated || !r.hasAge:
		r.age = c.age
	}
	r.hasAge = true
}

// excuse also excuses an expired row that is present, unless a repair would correct that row.
func (r *keyRemoval) excuse(o outcome, repairsExpired bool) reason {
	switch {
	case r.age == aging.Expired && (o == rowAbsent || !repairsExpired), o == rowAbsent && r.expiresLater:
		return expiredKey
	case o == rowAbsent && r.age == aging.Unstated:
		return unknownAge
	case o == lapsed:
		return expiredValues
	}
	return noReason
}
