package iceberg

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/base/budget"
	"forebay/internal/readback"
	"forebay/internal/test/await"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/sinktest"
)

// meteredStorage counts what is read of data files.
type meteredStorage struct {
	tablefile.Storage
	files, bytes atomic.Int64
	// arrive runs before each of them is opened. It may be nil.
	arrive func()
}

type meteredContent struct {
	readback.Content
	bytes *atomic.Int64
}

func (c meteredContent) Read(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return c.Content.Read(p)
}

func (c meteredContent) ReadAt(p []byte, at int64) (int, error) {
	n, err := c.Content.ReadAt(p, at)
	c.bytes.Add(int64(n))
	return n, err
}

func (s *meteredStorage) Open(ctx context.Context, location string) (readback.Content, int64, error) {
	content, size, err := s.Storage.Open(ctx, location)
	if strings.HasPrefix(path.Base(location), "deletes-") {
		return content, size, err
	}
	s.files.Add(1)
	if s.arrive != nil {
		s.arrive()
	}
	return meteredContent{content, &s.bytes}, size, err
}

func (s *meteredStorage) OpenRanges(ctx context.Context, location string, _ int64) (readback.Content, error) {
	content, _, err := s.Open(ctx, location)
	return content, err
}

func meter(s *Sink) *meteredStorage {
	m := &meteredStorage{Storage: s.table.files.Storage}
	s.table.files.Storage = m
	return m
}

// fortyFiles returns a sink that has written 40 files, the bounds of which admit every id from 1 to 1000.
func fortyFiles(t *testing.T) (*lake, *Sink) {
	l := keyedLake(t)
	l.settings.PartitionBy = []string{"p"}
	s := l.open(at(0, 1))
	var lines []string
	for p := range 40 {
		for _, id := range []int{-p, -100 - p, 2000 + p, 3000 + p} {
			lines = append(lines, fmt.Sprintf(`{"id":%d,"p":%d,"v":0}`, id, p))
		}
	}
	l.send(s, lines...)
	return l, s
}

func TestANewKeyReadsNoFile(t *testing.T) {
	t.Parallel()
	l, s := fortyFiles(t)
	reads := meter(s)
	wantReads := func(what string, want int64, line string) {
		t.Helper()
		l.send(s, line)
		if reads.files.Swap(0) != want {
			t.Errorf("%s did not read %d files", what, want)
		}
	}
	wantReads("a new key", 0, `{"id":1,"p":1,"v":1}`)
	rollBack := l.checkpoint()
	wantReads("a delete", 1, `{"id":2007}|`)
	s.filters.Release()
	wantReads("a new key after a restart", 40, `{"id":2,"p":1,"v":1}`)
	wantReads("another new key", 0, `{"id":3,"p":1,"v":1}`)
	rollBack()
	s.lane = nil
	check(t, s.Open(t.Context(), at(0, 3)))
	l.send(s, `{"id":2007,"p":7,"v":2}`)
	if rows := l.lines("id,v"); strings.Count(rows, "2007,") != 1 || !strings.Contains(rows, "2007,2") {
		t.Errorf("a filter has hidden the row that a rollback restored: %s", rows)
	}
}

func TestFiltersFollowTheWidthOfTheKey(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.settings.Types = map[string]string{"id": "int"}
	l.send(l.open(at(0, 1)), `{"id":1,"v":1}`, `{"id":5,"v":1}`)
	l.settings.Types = nil
	s := l.open(at(0, 2))
	l.send(s, `{"id":3,"v":1}`)
	l.send(s, `{"id":1,"v":2}`, `{"id":3,"v":2}`, `{"id":5000000000,"v":2}`)
	l.hasLines("id,v", "1,2 3,2 5,1 5000000000,2")
}

func TestFiltersStayWithinTheNodesBudget(t *testing.T) {
	t.Parallel()
	l, _ := fortyFiles(t)
	const bytes = 3000
	memory, s := budget.New(bytes), l.open(at(0, 2))
	reads := meter(s)
	for id := range 2 {
		reads.files.Store(0)
		b := keyedBatch(s, fmt.Sprintf(`{"id":%d,"p":1}`, id+1))
		check(t, s.Deliver(memory.AttachAsCache(t.Context()), b, sinktest.Accept))
	}
	if n := reads.files.Load(); n < 20 || n >= 40 {
		t.Errorf("%d files were read again, want only those without room for a filter", n)
	}
	check(t, s.Close())
	if !memory.Take(bytes) || memory.Take(1) {
		t.Error("the closed sink has not returned exactly its memory")
	}
}

func TestFilesAreReadSeveralAtATime(t *testing.T) {
	t.Parallel()
	l, _ := fortyFiles(t)
	s := l.open(at(0, 2))
	reads := meter(s)
	reads.arrive = func() { await.That(t, "eight concurrent reads", func() bool { return reads.files.Load() >= 8 }) }
	l.send(s, `{"id":1,"p":1}`)
}

func TestALookUpDownloadsOnlyTheKeys(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	var lines []string
	for id := range 100 {
		noise := make([]byte, 20_000)
		_, _ = io.ReadFull(rand.Reader, noise) // cannot fail
		lines = append(lines, fmt.Sprintf(`{"id":%d,"v":"%x"}`, 2*id, noise))
	}
	l.send(l.open(at(0, 1)), lines...)
	size, s := l.read().Entries[0].DataFile().FileSizeBytes(), l.open(at(0, 2))
	reads := meter(s)
	l.send(s, `{"id":4,"v":"short"}`)
	if got := reads.bytes.Load(); got == 0 || got > size/10 || strings.Count(l.lines("id"), " ") != 99 {
		t.Errorf("%d of %d bytes were read, and the keys are %s", got, size, l.lines("id"))
	}
}
