package iceberg

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/internal/test/await"
	"forebay/internal/test/icebergrows"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/catalog/catalogtest"
	"forebay/sinks/internal/kind/iceberg/expiry"
	"forebay/sinks/sinktest"
)

// expiresAll makes a sink's next commit find every snapshot old.
func (l *lake) expiresAll(s *Sink) {
	s.table.expiry.Keep, s.table.expiry.Due = time.Millisecond, time.Time{}
	newest := l.metadata().Main().TimestampMS
	await.That(l.t, "the snapshots to age", func() bool { return time.Now().UnixMilli() > newest+3 })
}

func (l *lake) deliverExpiring(s *Sink, seq uint64, value string) {
	l.t.Helper()
	l.expiresAll(s)
	l.deliver(s, seq, value)
	s.table.expiry.Wait()
	s.table.expiry.Keep = 0
}

// hasSnapshots also expects each to have all its files.
func (l *lake) hasSnapshots(want int) {
	l.t.Helper()
	if got := len(l.metadata().Snapshots); got != want {
		l.t.Fatalf("%d snapshots, want %d", got, want)
	}
	l.hasAllFiles()
}

// hasAllFiles checks that every snapshot can still be read.
func (l *lake) hasAllFiles() {
	l.t.Helper()
	for _, s := range l.metadata().Snapshots {
		_, entries := icebergrows.Snapshot(l.t, s.ManifestList)
		for _, entry := range entries {
			_, err := os.Stat(icebergrows.Path(entry.DataFile().FilePath()))
			check(l.t, err)
		}
	}
}

func (l *lake) dropAllRows() {
	l.foreign("delete", func(*catalog.Snapshot) []iceberg.ManifestFile { return nil })
}

func (l *lake) nameMain(name string, ref catalog.Ref) {
	ref.SnapshotID = l.metadata().Main().ID
	l.update(catalog.Update{Action: "set-snapshot-ref", RefName: name, Ref: &ref})
}

// expiryKeepsRefs: only the file with "c" belongs to no snapshot that stays.
func expiryKeepsRefs(_ *testing.T, l *lake) {
	idle, s := l.open(at(1, 1)), l.open(at(0, 1))
	l.deliver(idle, 1, "a")
	l.nameMain("tagged", catalog.Ref{Type: "tag"})
	l.deliver(s, 1, "b")
	l.dropAllRows()
	l.nameMain("branched", catalog.Ref{Type: "branch", MinSnapshotsToKeep: 2})
	l.deliver(s, 2, "c")
	l.dropAllRows()
	l.deliver(s, 3, "d")
	l.compact()
	l.deliverExpiring(s, 4, "e")
	l.hasSnapshots(5)
	l.hasNoOrphans()

	l.nameMain("tagged", catalog.Ref{Type: "tag"})
	l.nameMain("branched", catalog.Ref{Type: "branch"})
	l.deliverExpiring(l.open(at(1, 2)), 2, "f")
	l.hasSnapshots(3)
	l.hasNoOrphans()
	l.has("value", "d", "e", "f")
}

// expiryAfterRollback: one lane's expiry must not hide another's loss.
func expiryAfterRollback(_ *testing.T, l *lake) {
	s, late := l.open(at(0, 1)), l.open(at(1, 1))
	l.deliver(late, 1, "a")
	rollBack := l.checkpoint()
	l.deliver(late, 2, "b")
	rollBack()
	l.compact()
	l.deliverExpiring(s, 1, "c")
	l.hasSnapshots(2)
	l.hasNoOrphans()
	l.lacks(at(1, 3), 2)
	l.has("value", "a", "c")
}

func TestTheTablesOwnRetentionWins(t *testing.T) {
	for _, c := range []struct {
		key, value, notice string
		snapshots          int
	}{
		{expiry.MaxSnapshotAgeKey, "3600000", "", 5},
		{expiry.MaxSnapshotAgeKey, "1h", "is not a valid integer", 5},
		{expiry.MinSnapshotsKey, "3", "", 4},
		{"gc.enabled", "FALSE", "gc.enabled disables", 5},
	} {
		l := newLake(t, "")
		l.settings.Properties = map[string]string{c.key: c.value}
		s := l.open(at(0, 1))
		for seq := range uint64(3) {
			l.deliver(s, seq+1, "a")
		}
		l.deliverExpiring(s, 4, "b")
		l.hasSnapshots(c.snapshots)
		mentions(t, noticesOf(s), c.notice)
	}
}

func TestAnExpiryInDoubtDeletesNothing(t *testing.T) {
	for name, doubt := range map[string]func(*lake, *Sink){
		"a lost response": func(_ *lake, s *Sink) { once(s, "answer", func() error { return sinktest.ErrInjected }) },
		"an unreadable snapshot": func(l *lake, s *Sink) {
			list := icebergrows.Path(l.metadata().Main().ManifestList)
			once(s, "answer", func() error { return os.Truncate(list, 3) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, "")
			s := l.open(at(0, 1))
			l.deliver(s, 1, "a")
			before := l.fake.Table(l.settings.Table)
			l.dropAllRows()
			l.expiresAll(s)
			doubt(l, s)
			_ = s.Deliver(t.Context(), batch(s, 2, "b"), sinktest.Accept)
			s.table.expiry.Wait()
			mentions(t, noticesOf(s), "cannot clean up")
			l.fake.SetTable(l.settings.Table, before)
			l.hasSnapshots(2)
		})
	}
}

func TestACatalogThatRefusesAnExpiryStillGetsTheRows(t *testing.T) {
	l := newLake(t, "")
	s := l.open(at(0, 1))
	l.deliver(s, 1, "a")
	l.fake.SetHook(func(r *http.Request, _ func()) int {
		if body, _ := io.ReadAll(r.Body); bytes.Contains(body, []byte("remove-snapshots")) {
			return http.StatusForbidden
		}
		return catalogtest.Pass
	})
	l.deliverExpiring(s, 2, "b")
	l.has("value", "a", "b")
	mentions(t, noticesOf(s), "403")
}

func TestABacklogOfSnapshotsGoesInPieces(t *testing.T) {
	l := newLake(t, "")
	l.settings.KeepSnapshots = sinks.Duration(time.Hour)
	s := l.open(at(0, 1))
	m := l.fake.Table(l.settings.Table)
	for id := range int64(expiry.MaxExpired + 5) {
		m.Snapshots = slices.Insert(m.Snapshots, 0, catalog.Snapshot{ID: id, ManifestList: fmt.Sprint(m.Location, "/metadata/", id)})
	}
	l.fake.SetTable(l.settings.Table, m)
	for i, want := range []int{7, 3} {
		l.deliver(s, uint64(i+1), "a")
		s.table.expiry.Wait()
		if got := len(l.metadata().Snapshots); got != want {
			t.Fatalf("%d snapshots, want %d", got, want)
		}
	}
}
