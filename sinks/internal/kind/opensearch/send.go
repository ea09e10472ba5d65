package opensearch

import (
	"context"
	"fmt"
	"time"

	"forebay/sinks/internal/bulk"
)

// Send implements [bulk.Protocol].
func (k *sink) Send(ctx context.Context, p *bulk.Piece) error {
	if err := k.catalog.failure(); err != nil {
		return err
	}
	if k.settings.merges() {
		return k.merger.send(ctx, p)
	}
	outcomes, err := k.writer.post(ctx, p.Body(), p.Len())
	if err != nil {
		return err
	}
	if k.settings.keyed() {
		return k.markKeyed(p, outcomes)
	}
	for i, o := range outcomes {
		if o.Error.isConflict() { // a data stream has the record already
			p.Take(i)
			continue
		}
		result := k.writer.judge(indexIn(p.Record(i)), o)
		err = graver(err, mark(p, i, result))
	}
	return err
}

// markKeyed leaves a record unanswered if an earlier one of its document comes again.
func (k *sink) markKeyed(p *bulk.Piece, outcomes []*outcome) (err error) {
	waiting := map[string]bool{}
	for i, o := range outcomes {
		a := parseAction(p.Record(i))
		if waiting[a.address] {
			continue
		}
		var result error
		if o.Error.isConflict() {
			result = k.judgeConflict(a, o.Error)
		} else if result = k.writer.judge(indexIn(p.Record(i)), o); result == nil {
			k.conflicts.resolve(a.address)
		}
		if failure := mark(p, i, result); failure != nil {
			waiting[a.address] = true
			err = graver(err, failure)
		}
	}
	return err
}

// judgeConflict returns nil if the stored document stems from a newer record, or if conflicts will
// find that out.
func (k *sink) judgeConflict(a action, f *fault) error {
	unreachable := time.Now().Add(24*time.Hour).UnixMilli() * versionsPerCut
	if k.settings.Order == byOffset {
		unreachable = 1e18 // versions by the log lie above
	}
	switch stored, named := f.storedVersion(); {
	case !named:
		return bulk.Judged(bulk.Unexplained, f)
	case stored >= unreachable: // it would swallow every further record of its key
		return bulk.Judged(bulk.Rejected, fmt.Errorf("the stored document has version %d, "+
			"which was set by an incorrect clock, another writer or a different order setting; reindex without versions", stored))
	case k.settings.Order == byOffset:
		k.conflicts.add(a, stored) // the notice needs no exact count
	case stored/versionsPerCut == a.version/versionsPerCut:
		if !k.conflicts.add(a, stored) {
			return bulk.Judged(bulk.Rejected, fmt.Errorf("the batch has version conflicts in more than %d documents; reduce the gather limits", maxConflicts))
		}
	}
	return nil
}
