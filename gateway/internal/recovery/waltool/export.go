package waltool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair"
	"forebay/replicate/state"
)

// ExportRange says which entries Export writes.
type ExportRange struct {
	// From and To are the first and the last entry. To 0 is the end of the log.
	From, To uint64
	// Batch, if not "", names a batch or a range of batches instead.
	Batch string
}

// Export writes the whole entries of a range into a new file, and syncs it. It returns how many
// it wrote, and the entries of the range that are not whole.
func Export(ctx context.Context, t Target, r ExportRange, file string) (entries uint64, lacking []repair.Run, err error) {
	lane, err := OpenLane(t.Dir)
	if err != nil {
		return 0, nil, err
	}
	st, err := exportState(lane)
	if err != nil && r.Batch != "" {
		return 0, nil, fmt.Errorf("cannot determine which entries belong to each batch: %w; select entries with --from and --to instead", err)
	}
	from, to := r.From, cmp.Or(r.To, math.MaxUint64)
	if r.Batch != "" {
		if from, to, err = entriesOf(st, r.Batch, t.Lane); err != nil {
			return 0, nil, err
		}
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o640)
	if err != nil {
		return 0, nil, fmt.Errorf("%w: specify a file that does not exist yet", err)
	}
	lacking, entries, err = writeExport(ctx, f, lane, st, from, to)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, nil, errors.Join(err, os.Remove(file))
	}
	return entries, lacking, nil
}

// exportState rebuilds as much of the state as a damaged log allows.
func exportState(lane *Lane) (*state.State, error) {
	st, err := lane.State()
	if err == nil {
		return st, nil
	}
	if again, _ := stateOf(lane, nil); again != nil {
		if _, formed := again.Identity(); formed {
			return again, nil
		}
	}
	return nil, err
}

// entriesOf returns the first and the last entry of a range of batches.
func entriesOf(st *state.State, batch string, lane uint32) (from, to uint64, err error) {
	first, last, err := ParseBatchRange(batch, lane)
	if err != nil {
		return 0, 0, err
	}
	from = math.MaxUint64
	for seq := first; seq <= last; seq++ {
		layout, ok := st.Layout(seq)
		if !ok {
			id, _ := st.Identity()
			return 0, 0, fmt.Errorf("batch %s is not in the log: %s", shortID(id, seq), keptText(st))
		}
		low, high := layout.Bounds()
		from, to = min(from, low), max(to, high)
	}
	return from, to, nil
}

// writeExport writes the whole entries of a range, and returns the others as lacking.
func writeExport(ctx context.Context, f *os.File, lane *Lane, st *state.State, from, to uint64) (lacking []repair.Run, entries uint64, err error) {
	var id [16]byte
	if st != nil {
		form, _ := st.Identity()
		id = form.LogID
	}
	x, err := repair.NewExport(f, id)
	if err != nil {
		return nil, 0, err
	}
	from = max(from, lane.first())
	next := from
	report, err := lane.Reader.VerifyEntries(func(e *repair.Entry) {
		if err != nil || e.Index < next || e.Index > to {
			return
		}
		if e.Index > next {
			lacking = append(lacking, repair.Run{First: next, Last: e.Index - 1})
		}
		err = x.Add(e)
		next = e.Index + 1
		entries++
	}, func(repair.Progress) error { return errors.Join(err, ctx.Err()) })
	if err != nil {
		return nil, 0, err
	}
	if end := min(to, max(lane.Reader.Synced(), report.Last)); next <= end {
		lacking = append(lacking, repair.Run{First: next, Last: end})
	}
	return lacking, entries, x.Close()
}

// Import replaces damaged and missing entries with those of the export in file. It first completes
// a repair that was interrupted, and refuses an export of another log.
func Import(t Target, c Console, file string) (_ *repair.Patched, err error) {
	defer func() { err = errors.Join(err, datadir.GiveBack(t.dataDir())) }()
	held, err := holdLog(t.Dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = held.Close() }()
	export, err := repair.OpenExport(file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = export.Close() }()
	if err := c.finish(held, t.Dir); err != nil {
		return nil, err
	}
	lane, err := OpenLane(t.Dir)
	if err != nil {
		return nil, fmt.Errorf("%w (an import only repairs an existing log; to move a log, copy the entire data directory)", err)
	}
	if st, _ := exportState(lane); st != nil {
		if id, formed := st.Identity(); formed && export.LogID != [16]byte{} && id.LogID != export.LogID {
			return nil, fmt.Errorf("%s was exported from log %s, but this is log %s; nothing was changed",
				file, state.LogID(export.LogID), id.LogID)
		}
	}
	done, err := held.Patch(export, time.Now())
	if err != nil {
		return nil, fmt.Errorf("importing %s: %w", file, err)
	}
	return done, nil
}
