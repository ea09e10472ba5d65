package expiry

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
)

// These are the table properties through which Iceberg configures retention.
const (
	MaxSnapshotAgeKey = "history.expire.max-snapshot-age-ms"
	MaxRefAgeKey      = "history.expire.max-ref-age-ms"
	MinSnapshotsKey   = "history.expire.min-snapshots-to-keep"
)

// retention says which snapshots of a branch stay.
type retention struct {
	ageMS int64
	count int64
	// refAgeMS serves the branches and tags that have no age of their own. With 0, they stay.
	refAgeMS int64
}

// retentionOf joins keepSnapshots with the table's properties. The longer retention wins.
func retentionOf(m *catalog.Metadata, keep time.Duration) (retention, error) {
	r := retention{ageMS: keep.Milliseconds(), count: 1}
	for key, bound := range map[string]*int64{MaxSnapshotAgeKey: &r.ageMS, MinSnapshotsKey: &r.count, MaxRefAgeKey: &r.refAgeMS} {
		n, err := strconv.ParseInt(cmp.Or(m.Properties[key], "0"), 10, 64)
		if err != nil {
			return r, fmt.Errorf("the table property %s is not a valid integer", key)
		}
		*bound = max(*bound, n)
	}
	return r, nil
}

// history has a table's snapshots by their ids.
type history map[int64]*catalog.Snapshot

func historyOf(m *catalog.Metadata) history {
	h := make(history, len(m.Snapshots))
	for i := range m.Snapshots {
		h[m.Snapshots[i].ID] = &m.Snapshots[i]
	}
	return h
}

// parent returns nil if there was none, or if it has expired.
func (h history) parent(s *catalog.Snapshot) *catalog.Snapshot {
	if s.ParentID == nil {
		return nil
	}
	return h[*s.ParentID]
}

// expiredRefs names the branches and tags whose newest snapshot is older than they may become.
func (r retention) expiredRefs(m *catalog.Metadata, now time.Time) (names []string) {
	all := historyOf(m)
	for name, ref := range m.Refs {
		limit, head := cmp.Or(ref.MaxRefAgeMS, r.refAgeMS), all[ref.SnapshotID]
		if name != catalog.MainBranch && limit > 0 && head != nil && now.UnixMilli()-head.TimestampMS > limit {
			names = append(names, name)
		}
	}
	return names
}

// unpublished returns the snapshots that a writer has staged for an audit, and that may still be cherry-picked.
func unpublished(m *catalog.Metadata) map[int64]bool {
	all, staged := historyOf(m), map[int64]bool{}
	picked := map[string]bool{}
	for _, s := range m.Snapshots {
		picked[s.Summary["source-snapshot-id"]] = true
	}
	for _, s := range m.Snapshots {
		staged[s.ID] = s.Summary["wap.id"] != "" && !picked[strconv.FormatInt(s.ID, 10)]
	}
	for s := m.Main(); s != nil; s = all.parent(s) { // a cherry-pick may only have moved main
		delete(staged, s.ID)
	}
	return staged
}

// headsOf lists the branches and tags, apart from some. An old table names main only by its current snapshot.
func headsOf(m *catalog.Metadata, without ...string) (heads []catalog.Ref) {
	for name, ref := range m.Refs {
		if !slices.Contains(without, name) {
			heads = append(heads, ref)
		}
	}
	if _, named := m.Refs[catalog.MainBranch]; !named && m.Main() != nil {
		heads = append(heads, catalog.Ref{SnapshotID: m.Main().ID})
	}
	return heads
}

// expired lists the snapshots that nothing keeps at a time, oldest first. A branch keeps a snapshot
// by the time at which the next replaced it, because a query may have begun with it until then.
func (r retention) expired(m *catalog.Metadata, now time.Time) (old []catalog.Snapshot) {
	all, kept := historyOf(m), map[int64]bool{}
	age := func(s *catalog.Snapshot) int64 { return now.UnixMilli() - s.TimestampMS }
	for _, ref := range headsOf(m, r.expiredRefs(m, now)...) {
		left := max(r.count, int64(ref.MinSnapshotsToKeep))
		for s := all[ref.SnapshotID]; s != nil; s = all.parent(s) {
			kept[s.ID] = true
			left--
			if ref.Type == "tag" || (left <= 0 && age(s) > max(r.ageMS, ref.MaxSnapshotAgeMS)) {
				break
			}
		}
	}
	staged := unpublished(m)
	for _, s := range m.Snapshots {
		if !kept[s.ID] && !staged[s.ID] && age(&s) > r.ageMS {
			old = append(old, s)
		}
	}
	slices.SortFunc(old, func(a, b catalog.Snapshot) int { return cmp.Compare(a.SequenceNumber, b.SequenceNumber) })
	return old
}

// witnesses returns snapshots that between them have every file which the table shares with
// snapshots up to a sequence number. Any other got such files from its parent.
func witnesses(m *catalog.Metadata, sequence int64) (some []catalog.Snapshot) {
	all, heads := historyOf(m), headsOf(m)
	for _, s := range m.Snapshots {
		isHead := slices.ContainsFunc(heads, func(ref catalog.Ref) bool { return ref.SnapshotID == s.ID })
		// Another program may add an old file again, as a cherry-pick does.
		foreign := s.Summary[state.MarksKey] == ""
		if isHead || foreign || all.parent(&s) == nil || s.SequenceNumber <= sequence {
			some = append(some, s)
		}
	}
	return some
}
