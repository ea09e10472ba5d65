package realkafka

import (
	"context"
	"os"
	"sync"
	"testing"
)

// Shared is one cluster for all tests of a binary, because starting Kafka takes seconds. Tests
// must use their own topics and groups, and leave the nodes running. The zero value is ready. It
// is safe for concurrent use.
type Shared struct {
	mu      sync.Mutex
	cluster *Cluster
	ends    []func()
}

// Get starts the cluster at the first call. Like Start, it skips or fails the test if Kafka is not
// available.
func (s *Shared) Get(tb testing.TB, options Options) *Cluster {
	tb.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cluster == nil {
		jars(tb) // skips the calling test
		s.cluster = Start(&binary{TB: tb, shared: s}, options)
	}
	return s.cluster
}

// Close stops the cluster, if one was started. Call it at the end of TestMain.
func (s *Shared) Close() {
	for i := len(s.ends) - 1; i >= 0; i-- {
		s.ends[i]()
	}
	s.ends, s.cluster = nil, nil
}

// binary is a testing.TB whose resources last as long as the test binary. A failed start fails the
// test that asked for the cluster.
type binary struct {
	testing.TB
	shared *Shared
}

func (b *binary) Cleanup(f func()) { b.shared.ends = append(b.shared.ends, f) }

func (b *binary) Context() context.Context { return context.Background() }

func (b *binary) TempDir() string {
	dir, err := os.MkdirTemp("", "forebay-kafka-")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
