package audit

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

// errPartialHistory says why running totals cannot be computed from the source.
func (s *sinkCheck) errPartialHistory() error {
	const problem = "running totals can only be verified against all of their records, "
	switch {
	case s.takenOver:
		return lastingf(problem + "but the table already had totals when the sink took it over")
	case !s.audit.Since.Oldest:
		return errors.New(problem + "so omit --since")
	case s.audit.FromKafka:
		return errors.New(problem + "but Kafka no longer has all of them, or the topic may be compacted")
	}
	return lastingf("%sbut the log does not have all of them: run %s", problem, s.fromKafkaCommand())
}

// compareTotals is compare for running totals. A total that has missed a record can look exactly like
// one that has not received it yet, so the destination's marks decide which later records count.
func (k *keyComparison) compareTotals(ctx context.Context) error {
	if k.detached() {
		return errors.New("running totals cannot be verified until the sink's backfill has finished")
	}
	hasAll := !k.past && !k.holes && !k.takenOver && !k.excused.has(forgottenRefusals)
	if !hasAll && k.missing == nil { // a search needs only the keys
		return k.errPartialHistory()
	}
	before, err := k.marks(ctx)
	if err != nil {
		return err
	}
	if err := k.scan(ctx); err != nil {
		return err
	}
	after, err := k.marks(ctx)
	if err != nil {
		return err
	}
	isCertain, err := k.source.deliveredBy(ctx, before)
	if err != nil {
		return err
	}
	isPossible, err := k.source.deliveredBy(ctx, after)
	if err != nil {
		return err
	}
	err = k.supplyLater(ctx, func(g given) error {
		if !isPossible(g) {
			return nil
		}
		g.certain = isCertain(g)
		return k.supply(ctx, g)
	})
	if err != nil {
		return err
	}
	return k.judgeAllTotals(ctx)
}

// totalsHistory is the fold of one key with running totals. Its keyHistory only serves the report.
type totalsHistory struct {
	keyHistory
	totals totalsFold
	// lowest has the first change of each share.
	lowest []*change
}

func (h *totalsHistory) add(c *change, sh *share) {
	if !h.takes(c, sh) {
		return
	}
	h.totals.add(c)
	if c.later && !c.certain {
		h.hasLater = true
		return
	}
	h.base, h.last = cmp.Or(h.base, c), c
	h.whyUnwritten = cmp.Or(h.whyUnwritten, sh.whyUnwritten(c.offset))
	if !slices.ContainsFunc(h.lowest, func(first *change) bool { return first.stream == c.stream }) {
		h.lowest = append(h.lowest, c)
	}
	h.firsts = h.totals.firsts
}

// judgeAllTotals is judgeAll for running totals.
func (k *keyComparison) judgeAllTotals(ctx context.Context) error {
	step := k.audit.counter("comparing the totals of sink " + k.Sink)
	h := totalsHistory{keyHistory: keyHistory{missing: k.missing}}
	add := func(it item) {
		step()
		if it.role == found {
			h.row = it.storedRow()
			h.rows++
		} else {
			h.add(it.change(), k.shares[it.stream])
		}
	}
	err := eachKey(ctx, k.items, add, func(hasAlike bool) error {
		err := cmp.Or(k.missing.endKey(&h.keyHistory, hasAlike), k.judgeTotals(&h, hasAlike))
		h = totalsHistory{keyHistory: keyHistory{missing: k.missing}}
		return err
	})
	if err != nil {
		return err
	}
	return k.countFindings(ctx)
}

func (k *keyComparison) judgeTotals(h *totalsHistory, hasAlike bool) error {
	if h.last == nil {
		k.judgeUnwritten(&h.keyHistory, hasAlike)
		return nil
	}
	o := rowRepeated
	if h.rows <= 1 {
		o = h.totals.compare(h.row)
	}
	if why := k.reasonFor(&h.keyHistory, o, hasAlike); why != noReason {
		k.excused.addKey(why, h.name())
		return nil
	}
	if o != same {
		k.source.noteDamagedKey(&h.keyHistory)
		return k.findings.Add(k.findingOf(&h.keyHistory, o, h.base))
	}
	for _, c := range h.lowest {
		sh := k.shares[c.stream]
		sh.began = min(sh.began, c.offset)
	}
	return k.findings.Add(k.findingOf(&h.keyHistory, o, nil))
}
