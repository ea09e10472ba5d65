package backpressure

import (
	"fmt"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// wantConverged runs for a minute. The intake must stay near a speed, and the delay short.
func wantConverged(t *testing.T, p *plant, speed float64) {
	t.Helper()
	o := p.run(time.Minute)
	if o.least < 0.9*speed || o.most > 1.1*speed || o.delay >= 2*p.Interval {
		t.Errorf("at %v: the intake is %.0f to %.0f for a speed of %.0f, the delay up to %v", p.now, o.least, o.most, speed, o.delay)
	}
}

func TestTheFormulaIsSparks(t *testing.T) {
	s := Settings{MinRate: 10, Proportional: 0.5, Integral: 0.2, Derived: 0.1, Interval: 2 * time.Second}
	p, start := pid{rate: 1000}, time.Unix(1, 0)
	p.step(s, start, 800, 1) // error 200, historical 400
	if p.rate != 1000-100-80 {
		t.Errorf("first step: %v", p.rate)
	}
	p.step(s, start.Add(2*time.Second), 800, 0) // error 20, which is 90 less in each second
	if p.rate != 820-10+9 {
		t.Errorf("second step: %v", p.rate)
	}
}

func TestTheIntakeFollowsSteps(t *testing.T) {
	for _, lanes := range []int{1, 3} {
		t.Run(fmt.Sprint(lanes, " lanes"), func(t *testing.T) {
			sink := &destination{}
			p := newPlant(defaults(lanes), map[string]*destination{"slow": sink, "fast": {speed: 1e6}})
			for _, speed := range []float64{20000, 6000, 20000} {
				sink.speed = speed
				p.run(30 * time.Second)
				wantConverged(t, p, speed)
			}
			if d := p.lanes[0].decision; d.Sink != "slow" || !d.Measured || math.Abs(d.Rate-20000) > 2000 {
				t.Errorf("the decision is %+v", d)
			}
		})
	}
}

func TestNoOscillation(t *testing.T) {
	for name, c := range map[string]struct {
		sink destination
		want float64
	}{
		"noise":              {destination{speed: 20000, noise: 0.05}, 20000},
		"a cost per batch":   {destination{speed: 20000, overhead: 400 * time.Millisecond}, 12000},
		"just above minRate": {destination{speed: 200}, 200},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlant(defaults(1), map[string]*destination{"a": &c.sink})
			p.run(2 * time.Minute)
			wantConverged(t, p, c.want)
		})
	}
}

// A fast sink is measured first. That must not flood the slow one.
func TestNoFloodAtTheStart(t *testing.T) {
	p := newPlant(defaults(1), map[string]*destination{"slow": {speed: 500}, "fast": {speed: 1e6}})
	if o := p.run(time.Minute); o.most > 1000 {
		t.Errorf("the intake reached %.0f", o.most)
	}
}

func TestNoFloodAfterALongSilence(t *testing.T) {
	p := newPlant(defaults(1), map[string]*destination{"a": {speed: 20000}})
	p.run(time.Minute)
	p.lanes[0].supply = 0
	p.run(10 * time.Minute)
	p.lanes[0].supply = 1e6
	if o := p.run(time.Minute); o.most > 22000 || o.delay > 2*time.Second {
		t.Errorf("the intake reached %.0f, the delay %v", o.most, o.delay)
	}
}

func TestADeadSinkDoesNotCount(t *testing.T) {
	second := &destination{speed: 50000}
	p := newPlant(defaults(3), map[string]*destination{"a": {speed: 20000}, "b": second})
	p.run(time.Minute)
	second.dead = true
	wantConverged(t, p, 20000)
}

// A sink that hangs is not known to be dead until its timeout.
func TestAHangingSinkDoesNotSlowTheIntake(t *testing.T) {
	second := &destination{speed: 50000}
	p := newPlant(defaults(1), map[string]*destination{"a": {speed: 20000}, "b": second})
	p.run(time.Minute)
	second.speed = 0
	wantConverged(t, p, 20000)

	p = newPlant(defaults(1), map[string]*destination{"a": {speed: 20000}, "never": {}})
	p.run(time.Minute)
	wantConverged(t, p, 20000)
}

func TestWithoutASinkAtWorkTheLimitEnds(t *testing.T) {
	sink := &destination{speed: 20000}
	p := newPlant(defaults(1), map[string]*destination{"a": sink})
	p.run(time.Minute)
	sink.dead = true
	wantRate := func(when string, least, most float64) {
		t.Helper()
		if o := p.run(20 * time.Second); o.least < least || o.most > most {
			t.Errorf("%s the intake is %.0f to %.0f", when, o.least, o.most)
		}
	}
	wantRate("at first", 19000, 21000)
	p.run(15 * time.Second)
	wantRate("later", 1e6, 1e6)
	sink.dead = false
	p.run(2 * time.Second)
	wantRate("when the sink is back", 100, 21000)
}

func TestANewGovernorGoesOnAtThePresentRate(t *testing.T) {
	p := newPlant(defaults(3), map[string]*destination{"a": {speed: 21000}})
	p.run(time.Minute)
	p.governor = &Governor{}
	wantConverged(t, p, 21000)
}

func TestALaneWithoutTrafficTakesNothingFromTheOthers(t *testing.T) {
	p := newPlant(defaults(3), map[string]*destination{"a": {speed: 20000}})
	p.lanes[1].supply, p.lanes[2].supply = 0, 0
	p.run(30 * time.Second)
	wantConverged(t, p, 20000)
}

func TestRatesStayWithinTheirBounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := defaults(3)
		s.Proportional, s.Integral = rapid.Float64Range(0.01, 1.99).Draw(t, "p"), rapid.Float64Range(0, 1.99).Draw(t, "i")
		s.Derived, s.MaxRate = rapid.Float64Range(0, 1000).Draw(t, "d"), rapid.SampledFrom([]float64{50, 1e5}).Draw(t, "cap")
		var g Governor
		now := time.Unix(1, 0)
		for i := range uint64(40) {
			now = now.Add(time.Duration(rapid.IntRange(0, 20000).Draw(t, "ms")) * time.Millisecond)
			r := Report{Lane: rapid.Uint32Range(0, 2).Draw(t, "lane"), Sinks: []Load{{
				Sink: "a", AtWork: true, Delivered: i, Speed: rapid.Float64Range(1e-3, 1e9).Draw(t, "speed"),
				DelaySeconds: rapid.Float64Range(0, 1e6).Draw(t, "delay"),
			}}}
			d := g.Decide(s, now, r)
			if !(d.LaneRate >= s.MinRate/3 && d.LaneRate <= d.Rate && d.Rate <= s.MaxRate) {
				t.Fatalf("%+v", d)
			}
		}
	})
}
