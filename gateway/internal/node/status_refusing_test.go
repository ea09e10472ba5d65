package node

import (
	"fmt"
	"slices"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/await"
)

func TestASinkThatRefusesMostRecordsIsAWarningUntilTheyPass(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "orders")
	p := newPlace(t, b, "orders")
	policies := map[string]string{"parks": "park", "drops": "drop", "sends": "sink:dead"}
	p.sinks = fmt.Sprintf("[sinks.dead]\nfile.dir = %q\n", p.path("dead"))
	for name, policy := range policies {
		p.sinks += fmt.Sprintf("[sinks.%s]\nrefused = %q\nmapping.value = 'string(int(value))'\nfile.dir = %q\n", name, policy, p.path(name))
	}
	awaitWarnings := func(r *running) {
		t.Helper()
		for name := range policies {
			r.awaitProblem("sinkRefusing", "Sink "+name, record.Private(`"secret"`))
		}
	}
	r := p.up()
	b.produce("orders", 0, slices.Repeat([]string{"secret"}, 20)...)
	awaitWarnings(r)
	await.That(t, "the warnings to be stored", func() bool {
		lane, _ := r.view()
		for name := range policies {
			if _, stored := lane.Value("notices/" + name); !stored {
				return false
			}
		}
		return true
	})
	r.stop()

	r = p.up()
	awaitWarnings(r)
	b.produce("orders", 0, slices.Repeat([]string{"1"}, 40)...)
	for name := range policies {
		await.That(t, name+" to recover", func() bool { return r.sink(name).Refusing == nil })
	}
}
