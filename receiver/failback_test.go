package receiver

import "testing"

// The gateway switches to a standby cluster and back. By then, the log counts the first cluster's
// topic ids as replaced. Reading resumes at the group's offsets in the first cluster.
func TestAFailBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		standby   string
		topics    []string
		unnoticed bool // the standby looks like a recreated topic
	}{
		"another cluster id":             {"new", []string{"a", "b"}, false},
		"the same cluster id":            {"old", []string{"a", "b"}, false},
		"the same cluster id, one topic": {"old", []string{"a"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := filled(t, "old", true, 0, 10, c.topics...)
			l := readFirst(t, first, c.topics...)
			r := start(t, filled(t, c.standby, true, 100, 15, c.topics...).config(c.topics...), l)
			if !c.unnoticed {
				r.accept(c.standby)
			}
			for _, topic := range c.topics {
				l.awaitNumbers(topic, 0, 10, 100, 15)
				first.produce(numbered(topic, 1, 10, 5)...)
			}
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			r = start(t, first.config(c.topics...), l)
			r.awaitWayOut("old")
			if err := r.AcceptCluster(t.Context(), "another"); err == nil {
				t.Error("a cluster was accepted that the brokers do not belong to")
			}
			r.accept("old")
			for _, topic := range c.topics {
				l.awaitNumbers(topic, 0, 10, 100, 15, 10, 5)
			}
			r.awaitStatus("no problem", func(s Status) bool { return s.Problem == "" })
		})
	}
}
