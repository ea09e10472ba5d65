package backfill

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/replicate/state"
)

const (
	sampleEvery = 500 * time.Millisecond
	// askEvery is the pause between two questions to Kafka about one sink. Each fetches up to two
	// record batches of every partition.
	askEvery  = 30 * time.Second
	askWithin = 20 * time.Second
)

// MeteredLog is the part of a lane that a Meter reads.
type MeteredLog interface {
	OmissionLog
	Sinks() []record.SinkState
	Positions() []state.PartitionPosition
}

// Activity is what a sink's worker does.
type Activity struct {
	// Stands says that it waits for an operator, or that there is none.
	Stands bool
	// Held says that it waits for its maxRate.
	Held bool
}

// Watched is a lane on the node that leads it.
type Watched struct {
	Log      MeteredLog
	Activity func(sink string) Activity
	// History returns a reader, which the Meter closes.
	History func(sink string) *Kafka
}

// Meter measures the detached sinks of a lane in the background. Its zero value is ready.
type Meter struct {
	mu    sync.Mutex
	sinks map[string]*metered
}

// metered is what is known of one backfill.
type metered struct {
	began  time.Time
	stands bool
	pace   pace
	// asking says that a question to Kafka is under way. The next one is due at askAt.
	asking      bool
	askAt       time.Time
	reserve     *reserve
	failure     error
	kafkaBegins *time.Time
}

// Run measures until ctx ends, and then forgets all. Calls must not overlap.
func (m *Meter) Run(ctx context.Context, lane Watched) {
	var asking sync.WaitGroup
	defer m.keepOnly(nil)
	defer asking.Wait()
	for retry.Sleep(ctx, sampleEvery) == nil {
		measured := map[string]bool{}
		for _, sink := range lane.Log.Sinks() {
			if !sink.Detached {
				continue
			}
			p, err := Of(sink)
			if err != nil || p.Start == nil {
				continue // the sink's worker reports both
			}
			measured[sink.Name] = true
			if m.sample(lane, sink.Name, &p) {
				asking.Go(func() { m.ask(ctx, lane, sink.Name, &p) })
			}
		}
		m.keepOnly(measured)
	}
}

func (m *Meter) keepOnly(sinks map[string]bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.sinks, func(name string, _ *metered) bool { return !sinks[name] })
}

// sample notes where a sink stands, and tells whether the caller must ask Kafka.
func (m *Meter) sample(lane Watched, sink string, p *Progress) (due bool) {
	distance := p.Distance(lane.Log.Positions())
	activity := lane.Activity(sink)
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sinks == nil {
		m.sinks = map[string]*metered{}
	}
	s := m.find(sink, p)
	if s == nil {
		s = &metered{began: p.Began}
		m.sinks[sink] = s
	}
	if s.stands != activity.Stands {
		s.stands, s.pace, s.askAt = activity.Stands, pace{}, now
	}
	if !s.stands {
		s.pace.note(paceSample{now, distance.Done, distance.Left}, activity.Held)
	}
	if s.asking || now.Before(s.askAt) {
		return false
	}
	s.asking, s.askAt = true, now.Add(askEvery)
	return true
}

// find returns nil if only an earlier backfill of the sink is known. The caller holds mu.
func (m *Meter) find(sink string, p *Progress) *metered {
	if s := m.sinks[sink]; s != nil && s.began.Equal(p.Began) {
		return s
	}
	return nil
}

// ask connects anew each time, so that it follows a reload of the receivers.
func (m *Meter) ask(ctx context.Context, lane Watched, sink string, p *Progress) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	kafka := lane.History(sink)
	defer kafka.Close()
	found, err := askReserve(ctx, kafka, p.Positions(lane.Log.Positions()), OmissionsOf(lane.Log, sink))
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.find(sink, p)
	if s == nil {
		return
	}
	s.asking, s.failure = false, err
	if err == nil {
		s.reserve = found
		s.kafkaBegins = cmp.Or(s.kafkaBegins, found.lateStart(p.From, p.Start))
	}
}

// Show describes a detached sink, with what has been measured. It never waits for Kafka.
func (m *Meter) Show(sink api.Sink, p *Progress, logged []state.PartitionPosition) *api.SinkBackfill {
	shown := p.Distance(logged)
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.find(sink.Name, p)
	if s == nil {
		return &shown
	}
	now := time.Now()
	if sink.Works() {
		s.pace.show(&shown, now)
	}
	if s.reserve != nil {
		shown.Retention = s.reserve.show(now, !sink.Works() || shown.NotCatchingUp)
	}
	if s.failure != nil {
		shown.RetentionError = api.OneLine(s.failure)
	}
	shown.KafkaBegins = s.kafkaBegins
	return &shown
}
