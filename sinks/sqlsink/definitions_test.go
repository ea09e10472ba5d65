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
