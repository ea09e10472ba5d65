package postgres

import (
	"strings"
	"testing"

	"forebay/internal/test/testserver"
	"forebay/sinks/internal/replica/replicatest"
)

func TestReplicaWarnsOfOverlappingPartitions(t *testing.T) {
	d := flavor(testserver.Postgres(t, quick())).New(t)
	shop(t, d)
	c := copyAs(t, d, "postgres", replicatest.Target(true)).Open()
	for topics, want := range map[string]bool{"dbz.orders dbz.orders_1": true, "dbz.orders": false, "dbz.orders_1": false, "other": false} {
		if results := c.Validate(strings.Fields(topics)...); strings.Contains(results, "publish.via.partition.root") != want {
			t.Errorf("for the topics %s:\n%s", topics, results)
		}
	}

	c.Apply(`r orders_1 10`, `d orders_1 10`, `c plain 1`)
	c.Warns()

	c.Apply(`r orders 10`) // the parent's snapshot restores the deleted row
	c.Warns("partitionsOverlap orders")
	c.Open().Warns("partitionsOverlap orders")

	t.Log("the connector now publishes through the parent")
	c.Apply(`c orders 11`)
	c.Warns()
}
