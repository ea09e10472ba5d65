package expiry

import (
	"testing"
	"time"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

func TestASnapshotAgesFromWhenItIsReplaced(t *testing.T) {
	now := time.Now()
	m := &catalog.Metadata{CurrentSnapshotID: new(int64(3))}
	for id, age := range []time.Duration{9 * time.Hour, 8 * time.Hour, 7 * time.Hour, time.Minute} {
		m.Snapshots = append(m.Snapshots, catalog.Snapshot{ID: int64(id), ParentID: new(int64(id - 1)), TimestampMS: now.Add(-age).UnixMilli()})
	}
	m.Snapshots[0].Summary, m.Snapshots[1].ParentID = map[string]string{"wap.id": "staged"}, nil
	rule, err := retentionOf(m, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if old := rule.expired(m, now); len(old) != 1 || old[0].ID != 1 {
		t.Errorf("these expire: %+v", old)
	}
}
