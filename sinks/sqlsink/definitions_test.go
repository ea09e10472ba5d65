package sqlsink

import (
	"fmt"
	"testing"
)

func TestDefinitionCacheIsBounded(t *testing.T) {
	const columns = 500
	var cache definitionCache
	stored := &Stored{Columns: make([]StoredColumn, columns)}
	for i := range 3 * maxCachedColumns / columns {
		table := fmt.Sprint("t", i/2)
		cache.put(cachedDefinition{table: table, fingerprint: fmt.Sprint(i), stored: stored})
		if got, _ := cache.get(table); got.fingerprint != fmt.Sprint(i) {
			t.Fatalf("table %s has the fingerprint %q, want the newest, %d", table, got.fingerprint, i)
		}
	}
	if got, want := len(cache.byTable), maxCachedColumns/columns; got != want {
		t.Errorf("the cache has %d tables, want %d", got, want)
	}
}

func TestOnlyAKnownCommitMakesABatchCertainlyNew(t *testing.T) {
	const seq = 6
	for name, c := range map[string]struct {
		known progress
		want  bool
	}{
		"after Open":                      {progress{firstNew: seq}, false},
		"after a commit":                  {progress{committed: 5}, true},
		"after a retry that committed":    {progress{committed: 5, failed: 5}, true},
		"after a failure of this batch":   {progress{committed: 5, failed: 6}, false},
		"after a batch that was given up": {progress{committed: 4, failed: 5}, false},
		"when it is redelivered":          {progress{committed: 6}, false},
	} {
		if got := c.known.isCertainlyNew(seq); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
