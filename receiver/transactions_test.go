package receiver

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/receiver/internal/kafkaconn"
)

// begin opens a transaction with these records. end adds more, and ends it.
func (b *broker) begin(recs ...*kgo.Record) (end func(kgo.TransactionEndTry, ...*kgo.Record)) {
	b.t.Helper()
	tx := &broker{t: b.t, cl: b.client(kgo.TransactionalID("tx"), kgo.TransactionTimeout(5*patience))}
	b.t.Cleanup(tx.cl.Close)
	if err := tx.cl.BeginTransaction(); err != nil {
		b.t.Fatal(err)
	}
	tx.produce(recs...)
	return func(how kgo.TransactionEndTry, more ...*kgo.Record) {
		b.t.Helper()
		tx.produce(more...)
		if err := tx.cl.EndTransaction(b.t.Context(), how); err != nil {
			b.t.Fatal(err)
		}
	}
}

// deleteBelow deletes the offsets of a/0 below the given one.
func (b *broker) deleteBelow(below int64) {
	b.t.Helper()
	if err := b.k.DeleteRecords("a", 0, below); err != nil {
		b.t.Fatal(err)
	}
}

// The partition has plain records at 2 to 4, and an open transaction at 5 to 7.
func TestTheEndIsBeforeAnOpenTransaction(t *testing.T) {
	t.Parallel()
	latest, never := Target{-1, kafkaconn.AtEnd}, time.Now().Add(time.Hour)
	for name, c := range map[string]struct {
		config    func(*Config)
		committed int64 // 0: the group has no offset
		move      *Target
		first     int
	}{
		"startFrom latest":        {config: func(c *Config) { c.StartFrom = Latest }, first: 5},
		"startFrom a late time":   {config: func(c *Config) { c.StartAt = never }, first: 5},
		"offsetOutOfRange latest": {config: func(c *Config) { c.OffsetOutOfRange = Latest }, committed: 1, first: 5},
		"set to latest":           {committed: 1, move: &latest, first: 5},
		"set to a late time":      {committed: 1, move: &Target{-1, never.UnixMilli()}, first: 5},

		"latest does not go back":    {committed: 7, move: &latest, first: 7},
		"an offset inside it is set": {committed: 1, move: &Target{offset: 7}, first: 7},
		"inside it is no truncation": {committed: 8, first: 8},
		"read_uncommitted": {
			config: func(c *Config) { c.StartFrom, c.IsolationLevel = Latest, ReadUncommitted }, first: 8,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 1, "a"), newMemLog(t)
			b.produce(numbered("a", 1, 0, 5)...)
			b.deleteBelow(2)
			end := b.begin(numbered("a", 1, 5, 3)...)
			cfg := b.config("a")
			if c.config != nil {
				c.config(&cfg)
			}
			if c.committed > 0 {
				b.commit("g", "a", 0, c.committed)
			}
			r := start(t, cfg, l)
			r.awaitStatus("the join", func(s Status) bool { return s.Joined })
			if c.move != nil {
				if _, err := r.Move(t.Context(), MoveOrder{Topic: "a", To: *c.move}); err != nil {
					t.Fatal(err)
				}
			}
			r.awaitStatus("the claim", func(s Status) bool { return s.partition("a", 0).State == StateConsuming })
			end(kgo.TryCommit, numbered("a", 1, 8, 2)...)
			l.await("the marker", func() bool { return l.positions[partKey("a", 0)].Next == 11 })
			onceInOrder(t, l, "a", 10-c.first)
		})
	}
}
