package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSourceAuditComparesACopyOfFlattenedEvents(t *testing.T) {
	onBothEngines(t, func(t *testing.T, server *sourceServer) {
		h := newCopyHarness(t, server, "items")
		h.configureCopy("", "")
		h.edit(`unwrap = "debezium"`, `unwrap = "debezium-flat"`)
		h.edit(`{source.table}`, `{split(topic, '.')[2]}`)
		h.start()
		h.attach()
		insert := func(id int) {
			h.in(h.source, fmt.Sprintf("INSERT INTO items VALUES (%d, 0)", id))
			h.events <- &kgo.Record{
				Topic: h.topic("items"), Timestamp: time.Now(), Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, `{"id":%d,"n":0}`, id),
			}
		}
		insert(1)
		h.await("the first row", func() bool { return h.number(h.copied, "SELECT count(*) FROM items") == 1 })
		h.lag.Store(int64(2 * time.Second))
		insert(2)
		h.expect(exitOK, "")
		h.in(h.copied, "UPDATE items SET n = 5 WHERE id = 1")
		h.expect(exitFailure, "", "items changed 1 id=1")
	})
}

func TestSourceAuditFollowsTheNamedSlot(t *testing.T) {
	t.Parallel()
	h := newCopyHarness(t, postgresSource(t), "items")
	h.configureCopy("", "")
	h.start()
	h.attach()
	h.in(h.source, "SELECT pg_create_logical_replication_slot('abandoned', 'test_decoding')")
	h.must(h.update("items", 1, 0))
	h.in(h.copied, "INSERT INTO items VALUES (2, 0)")
	h.expect(exitFailure, "--slot debezium", "items deleted 1 id=2")
	for _, flags := range []string{"", "--slot mistyped"} {
		h.expect(exitUnproved, flags+" --wait 10s", "items: the pipeline has not caught up")
	}
}

func TestSourceAuditPrintsNoDeleteThatFiresATrigger(t *testing.T) {
	t.Parallel()
	h := newCopyHarness(t, mysqlSource(t), "items")
	h.in(h.copied, "CREATE TRIGGER spread AFTER DELETE ON items FOR EACH ROW SET @fired = 1")
	h.configureCopy("", "replica = true")
	h.start()
	h.attach()
	h.must(h.update("items", 1, 0))
	h.in(h.copied, "INSERT INTO items VALUES (2, 0)")
	check := h.expect(exitFailure, "", "items deleted 1 id=2")
	if repair := strings.Join(check.Repair.Copy, "\n"); strings.Contains(repair, "DELETE") {
		t.Errorf("the repair would fire the trigger:\n%s", repair)
	}
}
