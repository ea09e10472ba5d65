package iceberg

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/catalog/catalogtest"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/sinktest"
)

func (l *lake) answerCommits(status int) {
	l.fake.SetHook(func(r *http.Request, _ func()) int {
		if catalogtest.IsCommit(r) {
			return status
		}
		return catalogtest.Pass
	})
}

func TestTheFilesOfRefusedCommitsGoWithTheNextSnapshot(t *testing.T) {
	l := newLake(t, "")
	s, other := l.open(at(0, 1)), l.sink()
	for _, status := range []int{http.StatusBadRequest, http.StatusForbidden} {
		l.answerCommits(status)
		says(t, s.Deliver(t.Context(), batch(s, 1, "a"), sinktest.Accept), http.StatusText(status))
		says(t, other.Open(t.Context(), at(1, 1)), http.StatusText(status))
	}
	l.answerCommits(catalogtest.Pass)
	check(t, other.Open(t.Context(), at(1, 1)))
	l.deliver(s, 1)
	l.hasNoOrphans()
	l.fake.SetHook(func(r *http.Request, apply func()) int {
		apply()
		if catalogtest.IsCommit(r) {
			return http.StatusForbidden // to a proxy's second request
		}
		return catalogtest.Pass
	})
	_ = s.Deliver(t.Context(), batch(s, 2, "a"), sinktest.Accept)
	l.deliver(s, 2, "a")
	l.has("value", "a")
}

func TestFailingCatalogGetsNoCopyOfTheBatchAtEachRetry(t *testing.T) {
	l := newLake(t, "")
	s := l.open(at(0, 1))
	l.answerCommits(http.StatusInternalServerError)
	for range 5 {
		says(t, s.Deliver(t.Context(), batch(s, 1, "a"), sinktest.Accept), "500")
	}
	if left := slices.DeleteFunc(l.orphans(), func(f string) bool { return !strings.HasSuffix(f, ".parquet") }); len(left) != 2 {
		t.Errorf("%d data files are left, want those of two attempts", len(left))
	}
	l.answerCommits(catalogtest.Pass)
	l.deliver(s, 1, "a")
	l.deliver(s, 2, "b")
	l.has("value", "a", "b")
	if n := len(l.metadata().Snapshots); n != 4 {
		t.Errorf("%d snapshots, want those of the opening, one probe and two batches", n)
	}
}

// farStorage takes a while for each deletion.
type farStorage struct {
	tablefile.Storage
	deleted int
}

func (s *farStorage) Delete(ctx context.Context, _ string) error {
	select {
	case <-time.After(draft.UndoTimeout / 10):
		s.deleted++
	case <-ctx.Done():
	}
	return ctx.Err()
}

func TestUnusedFilesOfManyPartitionsAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := &farStorage{}
		d := (&table{files: tablefile.NewStore(files, nil)}).newDraft(nil)
		for i := range 100 {
			d.Discard(fmt.Sprint(i))
		}
		ctx, cancel := context.WithCancel(t.Context())
		d.Close(ctx)
		if files.deleted != 100 {
			t.Errorf("%d of 100 files are deleted", files.deleted)
		}
		cancel()
		start := time.Now()
		d.Close(ctx)
		if time.Since(start) > 2*draft.UndoTimeout {
			t.Errorf("a stop waits for %v", time.Since(start))
		}
	})
}

func TestCrowdedTableIsRarelyLoadedWhole(t *testing.T) {
	l := newLake(t, "")
	l.settings.WarnSnapshots = 1
	busy, idle := l.open(at(0, 1)), l.open(at(1, 1))
	var whole atomic.Int32
	l.fake.SetHook(func(r *http.Request, _ func()) int {
		if r.Method == http.MethodGet && r.URL.RawQuery == "" {
			whole.Add(1)
		}
		return catalogtest.Pass
	})
	for seq := range uint64(3) {
		l.deliver(busy, seq+1, "a")
		check(t, idle.Watch(t.Context()))
	}
	if whole.Load() > 0 || len(noticesOf(idle)) != 1 {
		t.Errorf("%d loads of all snapshots, and the notices %q", whole.Load(), noticesOf(idle))
	}
	l.expire()
	idle.table.counted.Store(new(time.Now().Add(-recountEvery)))
	check(t, idle.Watch(t.Context()))
	if len(noticesOf(idle)) > 0 {
		t.Errorf("the notices %q outlive the expiry", noticesOf(idle))
	}
}

// lavish sends 10,000 snapshots that nobody has asked for.
type lavish struct {
	client
	loads int
}

func (c *lavish) LoadHeads(ctx context.Context) (*catalog.Metadata, error) {
	m, err := c.LoadTable(ctx)
	c.loads++
	if err == nil {
		m.Snapshots = append(make([]catalog.Snapshot, 10_000), m.Snapshots...)
	}
	return m, err
}

func TestCostlyIdleChecksAreRarer(t *testing.T) {
	l := newLake(t, "")
	s := l.open(at(0, 1))
	c := &lavish{client: s.table.catalog}
	s.table.catalog = c
	for range 12 {
		check(t, s.Watch(t.Context()))
	}
	if c.loads != 2 {
		t.Errorf("12 checks load the table %d times, want 2", c.loads)
	}
	l.takeAway()
	for range 2 {
		says(t, s.Watch(t.Context()), "does not exist")
	}
}

func TestRefusedColumnNamesAWayOut(t *testing.T) {
	l := newLake(t, "")
	l.byFields()
	s := l.open(at(0, 1))
	l.deliver(s, 1, `{"a":1}`)
	l.answerCommits(http.StatusBadRequest)
	says(t, s.Deliver(t.Context(), batch(s, 2, `{"b":1}`), sinktest.Accept), "addColumns = false")
}
