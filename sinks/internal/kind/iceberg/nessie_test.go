package iceberg

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/internal/test/testserver"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/s3store"
)

// foreignAppend commits another program's snapshot, which has all of main's files.
func (l *lake) foreignAppend(edit func(*catalog.Snapshot)) {
	l.foreign("append", func(s *catalog.Snapshot) []iceberg.ManifestFile {
		edit(s)
		return l.mainManifests()
	})
}

func (l *lake) mainManifests() []iceberg.ManifestFile {
	manifests, err := l.other.files.Manifests(l.t.Context(), &state.View{Metadata: l.metadata()})
	check(l.t, err)
	return manifests
}

func TestASnapshotWithoutAParentIsNoRollbackOnNessie(t *testing.T) {
	l := newLake(t, "")
	l.settings.Properties = map[string]string{"nessie.commit.id": "2e1cfa82"}
	s := l.open(at(0, 1))
	l.deliver(s, 1, "a")
	l.foreignAppend(func(s *catalog.Snapshot) { s.ParentID = nil })
	l.expire()
	l.deliver(s, 2, "b")
	l.has("value", "a", "b")
}

func TestIcebergOnNessie(t *testing.T) {
	store := testserver.MinIO(t, testserver.Options{})
	url := "http://" + testserver.Nessie(t, store).Addr
	l := newLake(t, url+"/iceberg")
	l.settings.S3 = &s3store.Access{Endpoint: "http://" + store.Addr, AccessKey: testserver.AccessKey, SecretKey: testserver.SecretKey}
	l.other = l.sink().table
	l.byFields()
	hasRows := func(want int64) {
		t.Helper()
		var got int64
		for _, m := range l.mainManifests() {
			got += m.AddedRows() + m.ExistingRows()
		}
		if got != want {
			t.Fatalf("the table has %d rows, want %d", got, want)
		}
	}
	first, second := l.open(at(0, 1)), l.open(at(1, 1))
	l.deliver(first, 1, `{"a":1}`)
	l.foreignAppend(func(*catalog.Snapshot) {})
	check(t, second.Watch(t.Context()))
	before := l.metadata().Properties["nessie.commit.id"]

	once(first, "commit", func() error { l.deliver(second, 1, `{"a":2}`); return nil })
	l.deliver(first, 2, `{"a":3,"b":true}`)
	l.foreignAppend(func(*catalog.Snapshot) {})
	l.deliver(l.open(at(0, 2)), 2, `{"a":3,"b":true}`)
	hasRows(3)
	if notices := noticesOf(first); len(notices) > 0 {
		t.Errorf("the notices are %q", notices)
	}

	resetBranch(t, url, l.metadata().Properties["nessie.commit.id"], before)
	says(t, first.Watch(t.Context()), "rolled back")
	l.lacks(at(0, 3), 2)
	l.deliver(l.open(at(0, 2)), 2, `{"a":3,"b":true}`)
	hasRows(2)
}

// resetBranch is Nessie's rollback.
func resetBranch(t *testing.T, url, from, to string) {
	t.Helper()
	body := fmt.Sprintf(`{"type":"BRANCH","name":"main","hash":%q}`, to)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url+"/api/v2/trees/main@"+from+"?type=BRANCH", strings.NewReader(body))
	check(t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("resetting the branch: %s", response.Status)
	}
}
