package extsort

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestMemoryIsBounded(t *testing.T) {
	const merging = mergeBytes * 5 / 4
	for name, c := range map[string]struct {
		items, padding, runItems int
		limit                    int64
	}{
		"many items":          {items: 200_000, runItems: 10_000, limit: 1 << 20},
		"long texts":          {items: 800, padding: 64 << 10, runItems: 10_000, limit: runTextBytes * 5 / 4},
		"many runs":           {items: 10_000, runItems: 2, limit: merging},
		"runs of large items": {items: 60, padding: 512 << 10, runItems: 2, limit: merging},
	} {
		t.Run(name, func(t *testing.T) {
			s := New(Config[string]{
				Dir: t.TempDir(), RunItems: c.runItems, Order: strings.Compare,
				TextBytes: func(item string) int { return len(item) },
				Append:    func(dst []byte, item, _ string) []byte { return append(dst, item...) },
				Parse:     func(encoded []byte, _ string) string { return string(encoded) },
			})
			defer s.Close()
			padding := strings.Repeat("x", c.padding)
			itemAt := func(n int) string { return fmt.Sprintf("%06d", n) + padding }
			before := liveHeap()
			measure := func(n int) {
				if n%(c.items/10) != 0 {
					return
				}
				if used := liveHeap() - before; used > c.limit {
					t.Fatalf("%d bytes are in use at item %d, want at most %d", used, n, c.limit)
				}
			}
			for n := range c.items {
				const prime = 7919 // shuffles the numbers
				if err := s.Add(itemAt(n * prime % c.items)); err != nil {
					t.Fatal(err)
				}
				measure(n)
			}
			drained := 0
			err := s.Drain(t.Context(), func(item string) error {
				if item != itemAt(drained) {
					t.Fatalf("item %d is %.6s", drained, item)
				}
				measure(drained)
				drained++
				return nil
			})
			if err != nil || drained != c.items {
				t.Errorf("got %d items and %v", drained, err)
			}
		})
	}
}
