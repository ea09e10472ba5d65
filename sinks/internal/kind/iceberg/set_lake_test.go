package iceberg

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/sinktest"
)

// setLake is a lake with a table for each topic. Its records are JSON with the field id.
type setLake struct {
	*lake
	prefix string
}

func newSetLake(l *lake, mode datafile.Mode) setLake {
	l.byFields()
	if l.settings.Mode = mode; mode == datafile.Upsert {
		l.settings.Key, l.settings.DeleteOnNil = []string{"id"}, true
	}
	prefix := l.settings.Table + "_"
	l.settings.Table = prefix + "{topic}"
	return setLake{l, prefix}
}

func (l setLake) set() *TableSet { return l.build().(*TableSet) }

func (l setLake) openSet(id sinks.Identity) *TableSet {
	l.t.Helper()
	s := l.set()
	check(l.t, s.Open(l.t.Context(), id))
	return s
}

// table returns the lake of one table, by its whole name.
func (l setLake) table(name string) *lake {
	one := *l.lake
	one.settings = l.settings.forTable(name)
	one.other = one.sink().table
	return &one
}

func (l setLake) topic(name string) *lake { return l.table(l.prefix + name) }

func (l setLake) lacksTable(topic string) bool {
	_, err := l.topic(topic).other.catalog.LoadTable(l.t.Context())
	return errors.Is(err, catalog.ErrNoTable)
}

// topicRecords takes lines of "TOPIC VALUE", or "TOPIC KEY|" for a tombstone.
func topicRecords(first int64, lines ...string) []sinks.Record {
	recs := sinktest.Records(first, len(lines))
	for i, line := range lines {
		topic, value, _ := strings.Cut(line, " ")
		recs[i].Topic, recs[i].Value = topic, []byte(value)
		if key, isTombstone := strings.CutSuffix(value, "|"); isTombstone {
			recs[i].Key, recs[i].Value = []byte(key), nil
		}
	}
	return recs
}

func setBatch(s *TableSet, seq uint64, lines ...string) sinks.Batch {
	b := sinktest.NewBatch(s.lane.id.Term, seq, topicRecords(int64(seq)*100, lines...))
	b.ID.Lane = s.lane.id.Lane
	b.Positions = func() string { return fmt.Sprint("after ", seq) }
	return b
}

// write delivers a batch, and returns the refusals, each after its record's index.
func (l setLake) write(s *TableSet, seq uint64, lines ...string) (refused []string) {
	l.t.Helper()
	b := setBatch(s, seq, lines...)
	check(l.t, s.Deliver(l.t.Context(), b, func(_ context.Context, all []sinks.Refusal) error {
		for _, r := range all {
			refused = append(refused, fmt.Sprint(r.Offset%100, " ", r.Reason))
		}
		return nil
	}))
	b.ID.Seq++
	check(l.t, s.Advanced(l.t.Context(), b.ID, b.ID))
	return refused
}

// eachTableOf lets a test change the ledger and each later member.
func eachTableOf(s *TableSet, change func(*table)) {
	change(s.ledger)
	s.newMember = func(name state.MemberName, env sinks.Env) (*Sink, error) {
		sink, err := s.sinkOf(name, env)
		if err == nil {
			change(sink.table)
		}
		return sink, err
	}
}

// interrupt delivers a batch whose commit to one topic's table fails.
func (l setLake) interrupt(id sinks.Identity, topic string, lines ...string) {
	l.t.Helper()
	s := l.openSet(id)
	eachTableOf(s, func(t *table) {
		if t.name == l.prefix+topic {
			t.catalog = refusingSnapshots{t.catalog}
		}
	})
	says(l.t, s.Deliver(l.t.Context(), setBatch(s, id.Next.Seq, lines...), sinktest.Accept), "injected")
}

type refusingSnapshots struct{ client }

func (c refusingSnapshots) Commit(ctx context.Context, r []catalog.Requirement, u []catalog.Update) (*catalog.Metadata, error) {
	if u[0].Snapshot != nil {
		return nil, sinktest.ErrInjected
	}
	return c.client.Commit(ctx, r, u)
}

func inTerm(term, next uint64) sinks.Identity {
	id := at(0, next)
	id.Term = term
	return id
}

func refusalsAre(t *testing.T, got []string, want ...string) {
	t.Helper()
	for i, text := range want {
		index, words, _ := strings.Cut(text, " ")
		if len(got) != len(want) || !strings.HasPrefix(got[i], index+" ") || !strings.Contains(got[i], words) {
			t.Fatalf("the refusals are %q, want %q", got, want)
		}
	}
	if len(want) == 0 && len(got) > 0 {
		t.Fatalf("refused: %q", got)
	}
}
