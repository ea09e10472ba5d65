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

// retention determines which snapshots of a branch are kept.
type retention struct {
	ageMS int64
	count int64
	// refAgeMS applies to the branches and tags that have no maximum age of their own. If it is 0,
	// they never expire.
	refAgeMS int64
}

// retentionOf combines keepSnapshots with the table's properties. The longer retention applies.
func retentionOf(m *catalog.Metadata, keep time.Duration) (retention, error) {
	r := retention{ageMS: keep.Milliseconds(), count: 1}
	bounds := map[string]*int64{MaxSnapshotAgeKey: &r.ageMS, MinSnapshotsKey: &r.count, MaxRefAgeKey: &r.refAgeMS}
	for key, bound := range bounds {
		n, err := strconv.ParseInt(cmp.Or(m.Properties[key], "0"), 10, 64)
		if err != nil {
			return r, fmt.Errorf("the table property %s is not a valid integer", key)
		}
		*bound = max(*bound, n)
	}
	return r, nil
}

// history indexes a table's snapshots by ID.
type history map[int64]*catalog.Snapshot

func historyOf(m *catalog.Metadata) history {
	h := make(history, len(m.Snapshots))
	for i := range m.Snapshots {
		h[m.Snapshots[i].ID] = &m.Snapshots[i]
	}
	return h
}

// parent returns nil if the snapshot never had a parent, or if its parent has expired.
func (h history) parent(s *catalog.Snapshot) *catalog.Snapshot {
	if s.ParentID == nil {
		return nil
	}
	return h[*s.ParentID]
}

// expiredRefs returns the branches and tags whose newest snapshot has exceeded their maximum age.
func (r retention) expiredRefs(m *catalog.Metadata, now time.Time) (names []string) {
	all := historyOf(m)
	for name, ref := range m.Refs {
		limit := cmp.Or(ref.MaxRefAgeMS, r.refAgeMS)
		head := all[ref.SnapshotID]
		canExpire := name != catalog.MainBranch && limit > 0 && head != nil
		if canExpire && now.UnixMilli()-head.TimestampMS > limit {
			names = append(names, name)
		}
	}
	return names
}

// unpublished returns the snapshots that a writer has staged for write-audit-publish, and that may
// still be cherry-picked.
func unpublished(m *catalog.Metadata) map[int64]bool {
	all := historyOf(m)
	staged := map[int64]bool{}
	picked := map[string]bool{}
	for _, s := range m.Snapshots {
		picked[s.Summary["source-snapshot-id"]] = true
	}
	for _, s := range m.Snapshots {
		staged[s.ID] = s.Summary["wap.id"] != "" && !picked[strconv.FormatInt(s.ID, 10)]
	}
	// A cherry-pick may have published a snapshot just by moving main to it.
	for s := m.Main(); s != nil; s = all.parent(s) {
		delete(staged, s.ID)
	}
	return staged
}

// headsOf lists the branches and tags, except those in without. It always includes main, which an
// old table identifies only by its current snapshot.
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

// expired lists the snapshots that nothing retains at the given time, oldest first. On a branch, a
// snapshot's age counts from when the next snapshot replaced it, because a query may have started
// to read it until then.
func (r retention) expired(m *catalog.Metadata, now time.Time) (old []catalog.Snapshot) {
	all := historyOf(m)
	kept := map[int64]bool{}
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

// witnesses returns snapshots that together reference every file that the table shares with its
// snapshots up to the given sequence number. Any other snapshot can only have inherited such a file
// from its parent.
func witnesses(m *catalog.Metadata, sequence int64) (some []catalog.Snapshot) {
	all := historyOf(m)
	heads := headsOf(m)
	for _, s := range m.Snapshots {
		isHead := slices.ContainsFunc(heads, func(ref catalog.Ref) bool { return ref.SnapshotID == s.ID })
		// Another program may add an old file again, as a cherry-pick does.
		isForeign := s.Summary[state.MarksKey] == ""
		parentSuffices := !isForeign && all.parent(&s) != nil && s.SequenceNumber > sequence
		if isHead || !parentSuffices {
			some = append(some, s)
		}
	}
	return some
}
