package recordview

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
	"forebay/sinks"
)

// put appends one block to partition 0 of a topic, and returns the offset of its first record.
func (l *memoryLog) put(topic string, records ...record.Record) int64 {
	l.t.Helper()
	if _, known := l.Position(topic, 0); !known {
		l.apply(state.Bases{At: at0, Bases: []record.Base{{Topic: topic, TopicID: topicID}}})
	}
	at, _ := l.Position(topic, 0)
	run := new(record.Buffer)
	run.Reset(topic, topicID, 0, at.Next)
	for i, rec := range records {
		rec.Offset = at.Next + int64(i)
		if err := run.Append(&rec); err != nil {
			l.t.Fatal(err)
		}
	}
	l.apply(record.NewSealer(record.None).Seal([]*record.Buffer{run}, nil))
	return at.Next
}

func keyed(key, value string) record.Record {
	return record.Record{Key: []byte(key), Value: []byte(value)}
}

// stepwise returns a reader that ends each request of a search as early as it can.
func stepwise(node Node) *Reader {
	r := New(node)
	r.findTime = 0
	return r
}

// findAll follows a search to its end, with q.Limit as the limit of each request.
func findAll(t *testing.T, r *Reader, q api.SearchQuery) (all api.Search) {
	t.Helper()
	for {
		section, err := r.Find(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		if len(section.Matches) > q.Limit || section.Progress < all.Progress {
			t.Fatalf("%d matches with the limit %d, and the progress %v after %v", len(section.Matches), q.Limit, section.Progress, all.Progress)
		}
		all.Add(section)
		if q.After = section.Next; q.After == "" {
			return all
		}
	}
}

func positionsOf(s api.Search) (list []string) {
	for _, m := range s.Matches {
		list = append(list, fmt.Sprintf("%s@%d", m.Topic, m.Offset))
	}
	return list
}

type twoLanes struct {
	*memoryLog
	other *memoryLog
}

func (n twoLanes) Logs() ([]Log, error) { return []Log{n.memoryLog, n.other}, nil }

func TestASearchFindsEachMatchOnceAndNewestFirst(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		lanes := []*memoryLog{newLog(t, 1), newLog(t, 1)}
		topics := [][]string{{"a", "b"}, {"c"}}
		q := api.SearchQuery{Key: "7", Limit: 1 + random.IntN(5), Topic: []string{"", "a"}[random.IntN(2)]}
		since, until := int64(0), int64(1000)
		if random.IntN(2) == 0 {
			since = random.Int64N(20)
			q.Since = time.UnixMilli(at0 + since)
		}
		if random.IntN(2) == 0 {
			until = since + 1 + random.Int64N(20)
			q.Until = time.UnixMilli(at0 + until)
		}
		lanes[0].put("a", keyed("0", ""))
		lanes[0].apply(lanes[0].cut())
		var want []string
		var searched int64
		if since == 0 {
			searched++
		}
		const batches = 30
		for n := int64(1); n <= batches; n++ {
			k := random.IntN(2)
			isOpen := n == batches
			inPeriod := (n >= since && n < until && !isOpen) || (isOpen && q.Until.IsZero())
			for range 1 + random.IntN(3) {
				topic, records := topics[k][random.IntN(len(topics[k]))], make([]record.Record, 1+random.IntN(12))
				for i := range records {
					records[i] = keyed(fmt.Sprint(5+random.IntN(3)), "")
				}
				first := lanes[k].put(topic, records...)
				if !inPeriod || (q.Topic != "" && topic != q.Topic) {
					continue
				}
				searched += int64(len(records))
				for i, rec := range records {
					if string(rec.Key) == q.Key {
						want = append(want, fmt.Sprintf("%s@%d", topic, first+int64(i)))
					}
				}
			}
			if !isOpen {
				lanes[k].apply(state.Cut{Term: 1, Seq: lanes[k].LastSeq() + 1, At: at0 + n})
			}
		}
		slices.Reverse(want)
		node := twoLanes{lanes[0], lanes[1]}
		for _, r := range []*Reader{New(node), stepwise(node)} {
			got := findAll(t, r, q)
			if diff := cmp.Diff(want, positionsOf(got)); diff != "" || got.Searched != searched {
				t.Fatalf("seed %d, %+v: searched %d records, want %d; matches (-want +got):\n%s", seed, q, got.Searched, searched, diff)
			}
		}
	}
}

func TestAMatchHasItsFateAtEachSink(t *testing.T) {
	l := newLog(t, 1)
	l.addSink("a", config.Sink{})
	l.addSink("b", config.Sink{Mapping: &sinks.Mapping{When: "json(value).total > 100"}})
	l.addSink("c", config.Sink{Topics: []string{"u"}})
	l.put("t", keyed("4711", `{"total":5}`), keyed("4711", `{"total":1}`), keyed("4712", `{"total":5}`))
	l.apply(l.cut())
	l.done(1, "a", "b", "c")
	got := findAll(t, New(l), api.SearchQuery{Key: "4711", Where: "row.total == 5", Limit: 10})
	if len(got.Matches) != 1 {
		t.Fatalf("matches: %v", positionsOf(got))
	}
	var fates []string
	for _, s := range got.Matches[0].Passages[0].Sinks {
		fates = append(fates, s.Sink+":"+string(s.Fate))
	}
	if want := []string{"a:written", "b:filtered", "c:notRouted"}; got.Matches[0].Offset != 10 || !slices.Equal(fates, want) {
		t.Errorf("offset %d has %v, want %v", got.Matches[0].Offset, fates, want)
	}
}

func TestASearchFindsRecordsInLargeBlocksAndAtRepeatedOffsets(t *testing.T) {
	l := newLog(t, 2)
	for _, part := range record.Split(l.block(10, 300<<10, 1)) {
		l.apply(part, l.block(1, 1, 0))
		l.apply(l.cut())
	}
	got := findAll(t, stepwise(l), api.SearchQuery{Where: "len(value) > 1", Limit: 3})
	if len(got.Matches) != 10 || got.Matches[9].Offset != 10 {
		t.Errorf("in a large block: %v", positionsOf(got))
	}

	l.put("u", keyed("old", ""))
	l.apply(l.cut(), state.Rewind{At: at0, Rewind: record.Rewind{Topic: "u", TopicID: topicID, Base: 1, Next: 0}})
	l.put("u", keyed("new", ""))
	for _, key := range []string{"old", "new"} {
		got := findAll(t, New(l), api.SearchQuery{Key: key, Limit: 10}).Matches
		if len(got) != 1 || len(got[0].Passages) != 1 || string(got[0].Passages[0].Record.Key) != key {
			t.Errorf("key %s at a repeated offset: %+v", key, got)
		}
	}
}

func TestASearchSaysWhatItDidNotCover(t *testing.T) {
	l := newLog(t, 1)
	for range 3 {
		l.put("t", keyed("1", `{"n":1}`), keyed("1", "not JSON"), record.Record{Value: []byte(`{"n":1}`)})
		l.apply(l.cut())
	}
	q := api.SearchQuery{Key: "1", Where: "json(value).n == 1", Limit: 10}
	got := findAll(t, stepwise(l), q)
	if len(got.Matches) != 3 || got.Searched != 9 || got.Keyless != 3 || got.Unchecked != 3 || !strings.HasPrefix(got.WhyUnchecked, "t/0@17: ") || got.Warnings != nil {
		t.Errorf("the whole log: %v, %+v, %v", positionsOf(got), got.SearchCounts, got.Warnings)
	}
	hasWarning := func(q api.SearchQuery) bool {
		return strings.Contains(strings.Join(findAll(t, New(l), q).Warnings, ""), "the log goes back only to")
	}
	early := q
	early.Since = time.UnixMilli(at0 - 1)
	if !hasWarning(early) {
		t.Error("no warning for a period that begins before the log")
	}

	q.Limit = 1
	first, err := New(l).Find(t.Context(), q)
	if err != nil || first.Next == "" || first.Reached == nil {
		t.Fatalf("at the limit: %+v, %v", first, err)
	}
	l.apply(state.Release{Term: 1, Seq: 3, At: at0})
	if q.After = first.Next; !hasWarning(q) {
		t.Error("no warning after retention has overtaken the search")
	}
}

func TestASearchReadsOnlyTheBatchesOfItsTopic(t *testing.T) {
	l := newLog(t, 1)
	l.put("rare", keyed("1", ""))
	for range 100 {
		l.apply(l.cut(), l.block(1, 1, 0))
	}
	l.reads = 0
	if got := findAll(t, New(l), api.SearchQuery{Topic: "rare", Key: "1", Limit: 10}); len(got.Matches) != 1 || l.reads > 20 {
		t.Errorf("found %v in %d reads", positionsOf(got), l.reads)
	}
}

func TestASearchRejectsWhatItCannotAnswer(t *testing.T) {
	l := newLog(t, 1)
	l.put("t", keyed("1", ""))
	ahead := formatPlaces([]place{{seq: 1, index: l.AppliedIndex() + 1}}, []Log{l})
	for name, c := range map[string]struct {
		query api.SearchQuery
		want  error
	}{
		"an unknown topic":          {api.SearchQuery{Key: "1", Topic: "u"}, api.ErrInvalid},
		"a syntax error":            {api.SearchQuery{Where: "row.id ="}, api.ErrInvalid},
		"a forbidden function":      {api.SearchQuery{Where: "now() != nil"}, api.ErrInvalid},
		"an invalid position":       {api.SearchQuery{Key: "1", After: "now"}, api.ErrInvalid},
		"a position in another log": {api.SearchQuery{Key: "1", After: "x_1.1.0.0"}, api.ErrConflict},
		"a node that is behind":     {api.SearchQuery{Key: "1", After: ahead}, api.ErrNotLeader},
	} {
		c.query.Limit = 1
		if _, err := New(l).Find(t.Context(), c.query); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := New(l).Find(ctx, api.SearchQuery{Key: "2", Limit: 1}); err == nil {
		t.Errorf("a cancelled search has continued: %+v", got)
	}
}
