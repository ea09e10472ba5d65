package draft

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

func newSnapshotID() int64 { return 1 + rand.Int64N(math.MaxInt64) }

// Snapshot writes the metadata files of a snapshot that applies the draft's changes to main. After
// a conflict, the caller calls it again with the newer view.
func (d *Draft) Snapshot(ctx context.Context, v *state.View) (catalog.Snapshot, error) {
	d.manifests = nil
	// A fence that returned a conflict may nevertheless have been applied, so it needs a new ID.
	if d.list != "" && len(d.written) == 0 {
		d.snapshotID = newSnapshotID()
	}
	s := catalog.Snapshot{
		ID: d.snapshotID, SequenceNumber: v.LastSequenceNumber + 1, SchemaID: new(v.CurrentSchemaID),
		Summary: d.summarize(v.Main()),
	}
	if parent := v.Main(); parent != nil {
		s.ParentID = new(parent.ID)
	}
	manifests, err := d.table.Files.Manifests(ctx, v)
	if err != nil {
		return s, err
	}
	if d.ChangesFiles() {
		if manifests, err = d.apply(ctx, v, manifests); err != nil {
			return s, err
		}
	}
	var list bytes.Buffer
	err = iceberg.WriteManifestList(state.TableFormat, &list, s.ID, s.ParentID, &s.SequenceNumber, 0, manifests)
	if err != nil {
		return s, fmt.Errorf("encoding a manifest list: %w", err)
	}
	d.list, err = d.put(ctx, d.listPrefix(), list.Bytes())
	s.ManifestList = d.list
	// A table's history must not go back in time, even if the clocks of its writers disagree.
	s.TimestampMS = max(time.Now().UnixMilli(), v.LastUpdatedMS+1)
	return s, err
}

// apply derives the manifests of the next snapshot from those of main.
func (d *Draft) apply(
	ctx context.Context, v *state.View, parent []iceberg.ManifestFile,
) ([]iceberg.ManifestFile, error) {
	removals, untouched, err := d.planRemovals(ctx, v, parent)
	if err != nil {
		return nil, err
	}
	var list []iceberg.ManifestFile
	for _, plan := range append(planAdditions(d.added()), removals...) {
		m, err := d.manifest(ctx, v, plan)
		if err != nil {
			return nil, err
		}
		list = append(list, m)
	}
	// A deleted entry matters only to the snapshot that deleted the file.
	spent := func(m iceberg.ManifestFile) bool { return isOwn(m) && tablefile.CountLive(m) == 0 }
	return append(list, d.merge(ctx, v, slices.DeleteFunc(untouched, spent))...), nil
}

func planAdditions(files []iceberg.DataFile) (plans []*manifestPlan) {
	byKind := map[manifestKind]*manifestPlan{}
	for _, f := range files {
		kind := kindOfFile(f)
		if byKind[kind] == nil {
			byKind[kind] = &manifestPlan{kind: kind}
			plans = append(plans, byKind[kind])
		}
		byKind[kind].added = append(byKind[kind].added, f)
	}
	return plans
}

// planRemovals plans a replacement for each manifest that lists a removed file, and combines small
// ones while doing so. It returns the other manifests as untouched.
func (d *Draft) planRemovals(
	ctx context.Context, v *state.View, parent []iceberg.ManifestFile,
) (plans []*manifestPlan, untouched []iceberg.ManifestFile, _ error) {
	if len(d.Edits) == 0 {
		return nil, parent, nil
	}
	in, err := d.table.Files.InventoryOf(ctx, v, parent, nil)
	if err != nil {
		return nil, nil, err
	}
	if slices.ContainsFunc(d.Edits, func(e Edit) bool { return !e.IsValidFor(v, in) }) {
		return nil, nil, ErrStale
	}
	removed := d.removed()
	open := map[manifestKind]*manifestPlan{}
	size := map[*manifestPlan]int64{}
	for _, m := range parent {
		kind := kindOfManifest(m)
		removedHere := d.table.Files.ListedIn(m, removed)
		if len(removedHere) == 0 {
			untouched = append(untouched, m)
			continue
		}
		plan := open[kind]
		if plan == nil || size[plan]+m.Length() > smallManifest {
			plan = &manifestPlan{kind: kind}
			open[kind] = plan
			plans = append(plans, plan)
		}
		size[plan] += m.Length()
		plan.sources = append(plan.sources, m)
		plan.removed = append(plan.removed, removedHere...)
	}
	for _, plan := range plans {
		slices.Sort(plan.removed)
	}
	return plans, untouched, nil
}
