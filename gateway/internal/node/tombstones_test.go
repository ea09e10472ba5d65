package node

import (
	"fmt"
	"strings"
	"testing"
)

func TestAStartWarnsOfAWhenThatLosesDeletes(t *testing.T) {
	t.Parallel()
	p := newPlace(t, newBroker(t, 1, "orders"), "orders")
	p.sinks = fmt.Sprintf(`[sinks.db]
mapping = { fields = "json", when = "value != nil" }
sqlite = { path = %q, table = "orders", mode = "upsert", key = ["id"], deleteOnNil = true }
`, p.path("orders.db"))
	if logged := p.up().logs.String(); !strings.Contains(logged, "filters out tombstones") {
		t.Error("the log has no warning")
	}
}
