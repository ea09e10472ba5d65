package node

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// twoGateways returns gateways whose sink "db" has table = '{topic}' in the file x.db of east. Only
// east consumes the topic "rows".
func twoGateways(t *testing.T) (b *broker, east, west *place) {
	t.Helper()
	b = newBroker(t, 1, "rows", "clicks", "orders")
	east, west = reloadablePlace(t, b, "rows", "clicks"), reloadablePlace(t, b, "orders")
	for name, p := range map[string]*place{"east": east, "west": west} {
		p.node, p.kafka = fmt.Sprintf("gateway = %q", name), fmt.Sprintf("group = %q", name)
		p.sinks = fmt.Sprintf("[sinks.db]\nrefused = 'park'\nbackoff = { initial = '10ms', max = '50ms' }\n"+
			"mapping.columns = [{ name = 'v', value = 'int(value)' }]\nsqlite = { path = %q, table = '{topic}' }\n", east.path("x.db"))
	}
	return b, east, west
}

// restartWithoutRows restarts east without the topic "rows", and has it deliver the nth record of its
// log. The first delivery after an opening releases what can be released.
func restartWithoutRows(b *broker, east *place, r *running, nth int64) *running {
	r.stop()
	east.topics = []string{"clicks"}
	r = east.up()
	b.produce("clicks", 0, "0")
	r.awaitDelivered("db", nth)
	return r
}

func TestATopicWithParkedRecordsIsNotReleased(t *testing.T) {
	t.Parallel()
	b, east, west := twoGateways(t)
	from := east.up()
	b.produce("rows", 0, "1", "no number", "2")
	from.awaitDelivered("db", 3)
	from = restartWithoutRows(b, east, from, 4)
	b.produce("rows", 0, "3")
	west.topics = []string{"rows"}
	to := west.up()
	to.awaitStopped("db", "retrying", `is owned by sink "db" of gateway "east"`)

	if err := from.DiscardParked(t.Context(), 0, []uint64{from.parked()[0].ID}); err != nil {
		t.Fatal(err)
	}
	restartWithoutRows(b, east, from, 5)
	to.awaitDelivered("db", 4)
	if diff := cmp.Diff([]string{"1", "2", "3"}, east.rows("x.db")); diff != "" {
		t.Error(diff)
	}
	if parked := to.parked(); len(parked) > 0 {
		t.Errorf("the new owner has parked %+v", parked)
	}
}

func TestAHoleInAMovedTopicNeedsConsent(t *testing.T) {
	t.Parallel()
	b, east, west := twoGateways(t)
	from := east.up()
	b.produce("rows", 0, "1")
	from.awaitDelivered("db", 1)
	restartWithoutRows(b, east, from, 2)
	b.produce("rows", 0, "2", "3")
	west.topics, west.kafka = []string{"rows"}, west.kafka+"\nstartFrom = 'latest'"
	to := west.up()
	to.awaitNext("rows", 0, 3)
	b.produce("rows", 0, "4")
	to.awaitStopped("db", "retrying", "offsets 1 to 2 of rows/0")

	to.acceptsMissing("db")
	to.awaitDelivered("db", 1)
	if diff := cmp.Diff([]string{"1", "4"}, east.rows("x.db")); diff != "" {
		t.Error(diff)
	}
}
