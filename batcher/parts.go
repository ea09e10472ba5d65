package batcher

import (
	"context"
	"errors"
	"slices"

	"forebay/internal/record"
	"forebay/internal/selection"
)

// part is one batch of an attempt. An attempt at a run has several.
type part struct {
	seq      uint64
	selected selection.Selection
	letters  bool              // known after the cut
	cutAt    int64             // known after the cut
	refused  int               // records that the attempt leaves out
	retried  []record.RecordID // refused records that it reads all the same
}

// selectionRules returns the rules by which a sink's records are selected from the log's batches.
func (s *SinkConfig) selectionRules() selection.Rules {
	recorded := make([]selection.Route, len(s.Routes))
	for i, r := range s.Routes {
		recorded[i] = selection.Route(r)
	}
	return selection.Rules{Sink: s.Name, Routes: selection.NewRoutes(recorded, s.Topics), Adopted: s.Omits}
}

// partsAt returns the batches that the sink gets as one, from seq on.
func (w *worker) partsAt(seq uint64) (parts []part) {
	if w.backfills() {
		// A chunk has only what the sink is to get.
		return []part{{seq: seq, selected: selection.Rules{Sink: w.cfg.Name}.At(seq)}}
	}
	for _, last := w.gather.runOf(seq); seq <= last; seq++ {
		parts = append(parts, part{seq: seq, selected: w.rules.At(seq)})
	}
	return parts
}

// countExcluded counts the refusals that the log has for the delivery that begins with seq.
func (w *worker) countExcluded(seq uint64) (n int) {
	for _, last := w.gather.runOf(seq); seq <= last; seq++ {
		n += len(w.refusals.Excluded(w.cfg.Name, seq))
	}
	return n
}

// last is the number under which the sink gets the batch.
func (a *attempt) last() uint64 { return a.parts[len(a.parts)-1].seq }

// readPart streams the sink's records and letters of one batch, refused or not. The attempt tracks
// the refusals itself, because it adds to them and retries some.
func (a *attempt) readPart(ctx context.Context, p *part, fn func(selection.Item) error) error {
	return p.selected.Read(ctx, partLog{a, p}, fn)
}

// partLog reads one batch of an attempt. If the batch is still open, it follows the batch to its cut.
type partLog struct {
	attempt *attempt
	part    *part
}

// ReadBatch implements [selection.Log].
func (l partLog) ReadBatch(ctx context.Context, seq uint64, want func(string) bool, fn func(*record.Record) error) (err error) {
	var soFar record.ReadSoFar
	if !l.attempt.cut {
		if soFar, err = l.attempt.readUntilCut(ctx, fn); err != nil {
			return err
		}
	}
	return l.attempt.reader.Read(ctx, seq, soFar, want, fn)
}

// ReadLetters implements [selection.Log].
func (l partLog) ReadLetters(ctx context.Context, seq uint64, sink string, fn func(*record.Record) error) error {
	if !l.part.letters {
		return nil
	}
	return l.attempt.reader.ReadLetters(ctx, seq, sink, fn)
}

// byPart sorts refusals into one list for each part. For that it reads a run once more.
func (a *attempt) byPart(refusals []record.Refusal) ([][]record.Refusal, error) {
	lists := make([][]record.Refusal, len(a.parts))
	if len(a.parts) == 1 {
		lists[0] = refusals
		return lists, nil
	}
	index, placed := make(map[record.RecordID]int, len(refusals)), make([]bool, len(refusals))
	for n, r := range refusals {
		index[r.RecordID] = n
	}
	for i := range a.parts {
		err := a.readPart(a.term, &a.parts[i], func(item selection.Item) error {
			if n, refused := index[record.IDOf(item.Record)]; refused {
				lists[i], placed[n] = append(lists[i], refusals[n]), true
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if n := slices.Index(placed, false); n >= 0 {
		lists[0] = append(lists[0], refusals[n]) // the log says that it has no such record
	}
	return lists, nil
}

// errShed ends an attempt at a run after which the next one has fewer records to refuse.
var errShed = errors.New("the refusals found so far have been recorded")

// shed handles the error of an attempt that has returned. A run may have more refusals than a sink
// can list. If no single batch has that many, shed records the list and returns errShed.
// A chunk counts as a run.
func (a *attempt) shed(failure error) error {
	full, ok := errors.AsType[*record.RefusalsFullError](failure)
	chunk := ok && a.w.backfills()
	isRun := len(a.parts) > 1 || chunk
	if !ok || !isRun || a.done {
		return failure
	}
	fresh := a.newRefusals(full.List)
	if len(fresh) == 0 {
		return failure
	}
	lists, err := a.byPart(fresh)
	if err != nil {
		return err
	}
	for i, list := range lists {
		if a.parts[i].refused-len(a.parts[i].retried)+len(list) >= len(full.List) && !chunk {
			return failure
		}
	}
	a.stopRetrying(fresh)
	for i := range lists {
		lists[i] = a.newRefusals(lists[i])
	}
	if err := a.refuseParts(lists); err != nil {
		return err
	}
	return errShed
}

// refuseParts applies the sink's policy to the lists of byPart.
func (a *attempt) refuseParts(lists [][]record.Refusal) error {
	for i, list := range lists {
		if len(list) == 0 {
			continue
		}
		if err := a.applyPolicy(&a.parts[i], list); err != nil {
			return err
		}
	}
	return nil
}
