package page

import (
	"context"
	"fmt"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

const epoch = 1_800_000_000_000

// memoryLog is the real state machine, with its entries in memory.
type memoryLog struct {
	*state.State
	t       testing.TB
	entries [][]byte
	stale   bool
	reads   int // of batches
}

// topicsOf has the topics of each sink. The sink "all" has all.
var topicsOf = map[string][]string{"a": {"a"}, "b": {"b"}, "all": nil}

func (l *memoryLog) Current() bool { return !l.stale }

func (*memoryLog) Routes(sink string) func(uint64) func(string) bool {
	return func(uint64) func(string) bool { return record.SelectTopics(topicsOf[sink]) }
}

func (l *memoryLog) ReadTopicCounts(_ context.Context, seq uint64) (counts []record.TopicCount, _ error) {
	l.reads++
	layout, _ := l.Layout(seq)
	fetch := func(index uint64) ([]byte, error) { return l.entries[index-1], nil }
	err := layout.Blocks(fetch, func(_ []uint64, block []byte) error {
		sum, err := record.ParseSummary(block)
		for _, span := range sum.Spans {
			counts = append(counts, record.TopicCount{Topic: span.Topic, Records: span.Records})
		}
		return err
	})
	return counts, err
}

func (l *memoryLog) apply(e any) {
	l.t.Helper()
	data, encoded := e.([]byte)
	if !encoded {
		data = state.Encode(e)
	}
	l.entries = append(l.entries, data)
	if err := l.Apply(uint64(len(l.entries)), data).Err; err != nil {
		l.t.Fatalf("%T: %v", e, err)
	}
}

// add appends records whose offsets have holes between them, as transactions leave.
func (l *memoryLog) add(topic string, n int64) {
	l.t.Helper()
	at, _ := l.Position(topic, 0)
	run := new(record.Buffer)
	run.Reset(topic, at.TopicID, 0, at.Next)
	for i := range n {
		if err := run.Append(&record.Record{Offset: at.Next + 2*i}); err != nil {
			l.t.Fatal(err)
		}
	}
	l.apply(record.NewSealer(record.None).Seal([]*record.Buffer{run}, nil))
}

func (l *memoryLog) cursor(sink string) uint64 {
	s, _ := l.Sink(sink)
	return s.Cursor
}

// story is a gateway of two lanes, with an interval of a second. Times are seconds from its start.
type story struct {
	t       testing.TB
	now     int64
	lanes   []*memoryLog
	sinks   map[string]Sink
	traffic *traffic
}

func newStory(t testing.TB) *story {
	t.Helper()
	s := &story{t: t, now: epoch, sinks: map[string]Sink{}}
	for k := range uint32(2) {
		l := &memoryLog{State: state.New(), t: t}
		l.apply(state.Form{LogID: state.LogID{1}, Gateway: "g", Lane: k, Lanes: 2, Node: "n1", At: epoch})
		l.apply(state.Begin{Term: 1, Node: "n1", At: epoch})
		l.apply(state.Bases{At: epoch, Bases: []record.Base{{Topic: "a", TopicID: record.TopicID{1}}, {Topic: "b", TopicID: record.TopicID{2}}}})
		for name := range topicsOf {
			l.apply(state.SinkAdd{Name: name, At: epoch})
		}
		s.lanes = append(s.lanes, l)
	}
	s.restart()
	return s
}

// restart keeps only what a snapshot has.
func (s *story) restart() {
	s.t.Helper()
	for _, l := range s.lanes {
		var err error
		if l.State, err = state.Unmarshal(l.Marshal(nil)); err != nil {
			s.t.Fatal(err)
		}
	}
	s.traffic = newTraffic(newHistory())
	s.traffic.began = s.now + 1
}

func (s *story) sample() { s.sampleOf(s.lanes[0], s.lanes[1]) }

func (s *story) sampleOf(logs ...Log) {
	var status api.Status
	for range logs {
		lane := api.Lane{Leader: "n1", Batches: api.Batches{IntervalSeconds: 1}, Sinks: []api.Sink{{Name: "a"}, {Name: "b"}}}
		status.Lanes = append(status.Lanes, lane)
	}
	now := time.UnixMilli(s.now)
	s.traffic.history.observe(now, status)
	s.traffic.history.follow(s.t.Context(), now, logs)
	s.traffic.follow(s.t.Context(), now, logs, s.sinks)
}

// run cuts batches with a records of topic a and b of topic b in each lane. The named sinks get
// each batch at once.
func (s *story) run(seconds int, a, b int64, sinks ...string) {
	s.t.Helper()
	for range seconds {
		s.now += 1000
		for _, l := range s.lanes {
			l.add("a", a)
			if b > 0 {
				l.add("b", b)
			}
			l.apply(state.Cut{Term: 1, Seq: l.LastSeq() + 1, At: s.now})
		}
		for _, sink := range sinks {
			s.deliver(sink)
		}
		s.sample()
	}
}

// deliver gives a sink all waiting batches as one.
func (s *story) deliver(sink string) {
	s.t.Helper()
	for _, l := range s.lanes {
		if first := l.cursor(sink); first < l.LastSeq() {
			if _, last := l.RunOf(sink, first); last == first {
				l.apply(state.Run{Term: 1, Sink: sink, First: first, Last: l.LastSeq()})
			}
		}
		l.apply(state.Done{Term: 1, Keeps: true, Done: record.Done{Sink: sink, Seq: l.LastSeq(), StartedAt: s.now - 5, DoneAt: s.now}})
	}
}

func (s *story) rewind(sink string, to uint64) {
	s.t.Helper()
	for _, l := range s.lanes {
		l.apply(state.SinkBack{Term: 1, Name: sink, Cursor: l.cursor(sink), To: to, At: s.now})
	}
}

func describe(t api.Traffic) string {
	rate, last := "?", "unknown"
	if t.RecordsPerSecond != nil {
		rate = fmt.Sprint(*t.RecordsPerSecond)
	}
	if t.LastRecord != nil {
		last = fmt.Sprint("last at ", (t.LastRecord.UnixMilli()-epoch)/1000)
	}
	if t.NoneSince != nil {
		last = fmt.Sprint("none since ", (t.NoneSince.UnixMilli()-epoch)/1000)
	}
	return rate + "/s, " + last
}

func (s *story) wantSink(name, want string, total int64) {
	s.t.Helper()
	if got := s.traffic.latest.Load().sinks[name]; describe(got.Traffic) != want || got.Total != total {
		s.t.Errorf("sink %s has %s and %d in all, want %s and %d", name, describe(got.Traffic), got.Total, want, total)
	}
}

func (s *story) wantTopic(name, want string) {
	s.t.Helper()
	if got := describe(s.traffic.latest.Load().topics[name]); got != want {
		s.t.Errorf("topic %s has %s, want %s", name, got, want)
	}
}

func TestADeadProducerShowsAtItsSink(t *testing.T) {
	s := newStory(t)
	s.run(3, 50, 0, "a", "b", "all")
	s.wantSink("b", "0/s, none since 0", 0)
	s.run(20, 50, 5, "a", "b", "all")
	s.wantSink("a", "100/s, last at 23", 2300)
	s.wantSink("b", "10/s, last at 23", 200)
	s.wantSink("all", "110/s, last at 23", 2500)
	s.run(20, 50, 0, "a", "b", "all")
	s.wantSink("b", "0/s, last at 23", 200)
	s.wantTopic("a", "100/s, last at 43")
	s.wantTopic("b", "0/s, last at 23")
	lines := s.traffic.history.read(time.UnixMilli(s.now), time.Minute, "b").Timelines
	for name, want := range map[string][2]float32{"own": {10, 0}, "output": {110, 100}} {
		if got := [2]float32{*lines[name].Mean[30], *lines[name].Mean[50]}; got != want {
			t.Errorf("the timeline %s has %v, want %v", name, got, want)
		}
	}
	if rows := listTopics(time.UnixMilli(s.now).Add(silentAfter), nil, s.traffic.latest.Load().topics, nil); rows[0].Topic != "b" {
		t.Errorf("the silent topic is not the first of %+v", rows)
	}
	if reads := s.lanes[0].reads + s.lanes[1].reads; reads > 0 {
		t.Errorf("%d batches were read to count them", reads)
	}
}

func TestASinkThatStandsStillHasNoRate(t *testing.T) {
	s := newStory(t)
	s.run(5, 50, 5, "b")
	s.run(20, 50, 5)
	s.wantSink("b", "0/s, last at 5", 50)
	s.wantTopic("b", "10/s, last at 25")
}

func TestAGatheringSinkHasTheRateOfItsTopics(t *testing.T) {
	s := newStory(t)
	s.sinks["b"] = Sink{Gather: 30 * time.Second}
	s.run(29, 50, 5)
	s.wantSink("b", "10/s, last at 29", 290)
	s.run(1, 50, 5, "b")
	s.run(5, 50, 5)
	s.wantSink("b", "10/s, last at 35", 350)
	s.run(60, 50, 5) // the run is overdue from second 72 on
	s.wantSink("b", "0/s, last at 72", 720)
	s.run(1, 50, 5, "b")
	s.run(1, 50, 5)
	s.wantSink("b", "10/s, last at 97", 970)
}

func TestARewindDoesNotReviveAProducer(t *testing.T) {
	s := newStory(t)
	s.run(10, 50, 5, "b")
	s.run(20, 50, 0, "b")
	s.rewind("b", 6)
	s.sample()
	s.wantSink("b", "0/s, last at 5", 100)
	s.run(1, 50, 0, "b")
	s.run(2, 50, 0, "b")
	s.wantSink("b", "5/s, last at 10", 150)

	s.run(20, 50, 0, "b")
	s.rewind("b", 1) // and all of it comes again between two samples
	s.now++
	for _, l := range s.lanes {
		for _, e := range l.DonesTo("b", l.LastSeq(), s.now) {
			e.StartedAt--
			l.apply(e)
		}
	}
	s.sample()
	s.wantSink("b", "0/s, last at 10", 250)
}

func TestAnUndoneRewindDeliversNothing(t *testing.T) {
	s := newStory(t)
	s.run(10, 50, 5, "b")
	s.run(20, 50, 0, "b")
	s.rewind("b", 1)
	s.run(1, 50, 0)
	for _, l := range s.lanes {
		l.apply(state.SinkPause{Name: "b", Paused: true, At: s.now})
		for _, e := range l.DonesTo("b", 30, s.now) {
			l.apply(e)
		}
	}
	s.run(3, 50, 0)
	s.wantSink("b", "0/s, last at 10", 100)
}

func TestAfterARestartATimeIsRightOrUnknown(t *testing.T) {
	s := newStory(t)
	s.run(10, 50, 5, "a", "b", "all")
	s.run(5, 50, 0, "a", "b", "all")
	s.restart()
	s.sample()
	s.wantSink("b", "?/s, last at 10", 0) // only the blocks tell how the batches divide
	s.wantSink("all", "106/s, last at 15", 0)
	s.wantTopic("b", "?/s, last at 10")
	s.run(10, 50, 0, "a", "b", "all")
	s.wantSink("b", "0/s, last at 10", 0)

	s.lanes[1].stale = true
	s.sample()
	s.wantSink("b", "?/s, unknown", 0)
	s.lanes[1].stale = false

	s.lanes[1].apply(state.Release{Term: 1, Seq: 12, At: s.now})
	s.sample()
	s.wantSink("b", "0/s, last at 10", 0)
	s.restart()
	s.sample()
	s.wantSink("b", "0/s, none since 13", 0) // the released batches may have had later records
	s.wantTopic("b", "0/s, none since 13")
}

func TestASinkThatBeganLaterHasNoEarlierRecord(t *testing.T) {
	s := newStory(t)
	s.run(5, 50, 5)
	for _, l := range s.lanes {
		l.apply(state.SinkAdd{Name: "late", Newest: true, At: s.now})
	}
	s.sample()
	s.wantSink("late", "0/s, none since 5", 0)
}

func TestLettersCountForTheirSinkAlone(t *testing.T) {
	b := record.BatchInfo{Records: 9, Letters: []record.LetterCount{{Sink: "b", DeadLetters: 2, Redriven: 1}}}
	for sink, want := range map[string]int64{"a": 9, "b": 3, "all": 9} {
		p := sinkPass{SinkState: record.SinkState{Name: sink}, routes: new(memoryLog).Routes(sink)}
		if got := p.own(b, []record.TopicCount{{Topic: "a", Records: 9}}); got != want {
			t.Errorf("sink %s has %d records, want %d", sink, got, want)
		}
	}
}
