package receiver

import "testing"

// The last epoch that was read ends within the skipped offsets. That is no divergence.
func TestSkippingIntoANewEpochIsNoDivergence(t *testing.T) {
	t.Parallel()
	expire := func(b *broker) {
		b.produce(numbered("a", 1, 13, 10)...)
		if err := b.k.DeleteRecords("a", 0, 12); err != nil {
			b.t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		write  func(*broker)
		policy string
		waits  bool
		next   int64
	}{
		"a damaged batch":    {func(b *broker) { b.write("a", 0, garbage()) }, Pause, true, 16},
		"a record too large": {func(b *broker) { b.produce(beyond("a", 0)) }, Pause, true, 14},
		"expired, latest":    {expire, Latest, false, 23},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l, p := newBroker(t, 1, "a"), newMemLog(t), partKey("a", 0)
			cfg := b.config("a")
			cfg.OffsetOutOfRange = c.policy
			restart := func(r *running, meanwhile func()) *running {
				if err := r.stop(); err != nil {
					t.Fatal(err)
				}
				meanwhile()
				return start(t, cfg, l)
			}
			b.produce(numbered("a", 1, 0, 10)...)
			r := start(t, cfg, l)
			l.await("the first records", func() bool { return l.total() == 10 })
			r = restart(r, func() {
				b.produce(numbered("a", 1, 10, 3)...)
				b.k.ShufflePartitionLeaders()
				c.write(b)
			})
			if c.waits {
				r.awaitStatus("the partition to wait", func(s Status) bool { return s.partition("a", 0).State == StateBlocked })
				r.skip(t, "a", 0)
			}
			l.await("the gap", func() bool { return len(l.advances) > 0 })
			restart(r, func() { b.produce(numbered("a", 1, 100, 1)...) })
			l.await("the record after the gap", func() bool { return len(l.rewinds) > 0 || l.positions[p].Next == c.next+1 })
			l.mu.Lock()
			defer l.mu.Unlock()
			if len(l.rewinds) > 0 {
				t.Errorf("reading went back: %+v", l.rewinds)
			}
		})
	}
}
