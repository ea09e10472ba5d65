package recoverytest

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// expire has the log release all batches, so that only Kafka has their records.
func (s *story) expire(*sink) {
	s.unblock()
	s.releaseBatches()
}

func (s *story) releaseBatches() {
	s.t.Log("event: the log releases its batches")
	s.gateway.retention = time.Millisecond
	s.applyFile()
	await.That(s.t, "an empty log", s.gateway.hasNoBatch)
	s.gateway.retention = time.Hour
	s.released = true
	s.applyFile()
	for _, k := range s.sinks {
		k.outgrowLog()
	}
}

// addSink gives a new sink the history, by the key backfill.
func (s *story) addSink(*sink) {
	if s.recreated || len(s.unused) == 0 {
		return
	}
	policies := []string{"block", "park", "drop"}
	if slices.ContainsFunc(s.sinks, func(k *sink) bool { return k.policy == "sink:dead" }) {
		policies = append(policies, "sink:dead") // a reload refuses the first use of that sink
	}
	k := s.drawSink(policies...)
	s.t.Log("event: a backfill of the new sink", k.kind)
	k.backfills = true
	k.slow = true
	k.damaged = s.reorders(k)
	s.applyFile()
	s.finishBackfill(k)
}

// reorders tells whether a backfill may change the result. Kafka has no order between partitions,
// and the keys have moved.
func (s *story) reorders(k *sink) bool {
	return s.moved && (k.kind == uniques || k.kind == debezium)
}

// detach takes a sink off the log, also a blocked one. One mishap comes before the resume, and one
// after it.
func (s *story) detach(k *sink) {
	for _, other := range s.sinks {
		if other != k && s.blocked[other.name()] {
			s.repair(other)
		}
	}
	s.workPastRecreation()
	s.t.Log("event: a detachment of", k.kind)
	s.source.work()
	line := "forebay sinks detach " + k.name()
	if first := s.gateway.types(line); first.code != 0 {
		mayLackRecords := s.poisoned || k.damaged
		if !strings.Contains(first.errs, "--accept-missing") || !mayLackRecords {
			s.t.Fatal("the detachment is refused, although Kafka has all that the sink lacks")
		}
		s.gateway.insists(line + " --accept-missing")
	}
	s.source.work()
	s.awaitCut()
	s.releaseBatches()
	s.disturb(k)
	k.slow = true
	s.applyFile()
	s.gateway.insists("forebay sinks resume " + k.name())
	s.finishBackfill(k)
}

// disturb draws a mishap for a sink that is off the log.
func (s *story) disturb(k *sink) {
	mishaps := []func(*sink){s.kill, s.kill, s.loseDisks, s.poison, s.truncate}
	if len(s.blocked) == 0 && !s.poisoned {
		mishaps = append(mishaps, s.addPartitionBehind)
	}
	s.drawn++
	pick(s.rand, mishaps)(k)
	s.source.work()
	s.awaitCut()
}

func (s *story) addPartitionBehind(k *sink) {
	s.gateway.settle(k.name())
	s.addPartition(k)
	k.damaged = k.damaged || s.reorders(k)
}

// finishBackfill disturbs a slow backfill, and then lets it reach the log.
func (s *story) finishBackfill(k *sink) {
	s.disturb(k)
	k.slow = false
	s.reload(k)
	k.outgrowLog()
	operator{s, k}.passPoison()
	if s.blocked[k.name()] {
		k.damaged = k.damaged || s.poisoned
		k.outgrowLog()
		s.repair(k)
	}
	s.judge(k)
}

// passPoison skips each poison record at which the backfill of a sound sink stands.
func (o operator) passPoison() {
	for skipped := 0; o.blocked[o.sink.name()] && !o.sink.damaged && o.gateway.isDetached(o.sink.name()); skipped++ {
		if skipped == o.source.poisons {
			o.t.Fatalf("the backfill stands, and no poison is left:\n%s", o.gateway.run("forebay status").out)
		}
		before := o.gateway.obstacles(o.sink.name())
		o.gateway.insists("forebay sinks skip " + o.sink.name())
		await.That(o.t, "the skip", func() bool { return !slices.Equal(before, o.gateway.obstacles(o.sink.name())) })
		o.settle()
	}
}

// mayBackfill tells whether Kafka alone can repair the destination.
func (o operator) mayBackfill() bool {
	return o.sink.kind != files && !o.recreated && !o.reorders(o.sink)
}

// backfill repairs a destination from Kafka, and must succeed.
func (o operator) backfill() {
	// Only the policy drop passes a poison record in the history.
	o.sink.skipsPoison = o.poisoned && o.sink.policy != "drop"
	o.save()
	if o.sink.kind == requests {
		o.backfillByHand()
	} else {
		o.applyBackfill()
	}
	o.sink.damaged = false
	o.sink.outgrowLog()
}

func (o operator) backfillByHand() {
	line := "forebay sinks backfill " + o.sink.name() + " --from oldest --with-refused -o json"
	if o.poisoned {
		line += " --accept-refusals"
	}
	var r api.SinkRewound
	must(o.t, json.Unmarshal([]byte(o.gateway.insists(line).out), &r))
	o.t.Logf("%+v", r)
	o.service.delete(r.Partitions)
	o.gateway.insists(r.Next)
	o.settle()
}

func (o operator) applyBackfill() {
	advised := find("^`(forebay sinks backfill [^`]*--apply[^`]*)`$", o.advice(" --from-kafka"))
	line := cmp.Or(advised, "forebay sinks backfill "+o.sink.name()+" --from oldest --apply")
	if o.rand.IntN(3) == 0 {
		o.interrupt(line)
	}
	for range 2 * users {
		switch s := o.attempt(line); {
		case s.code != 0:
			line = o.nextBackfill(line, s.errs)
		case strings.Contains(s.out, "--with-refused"):
			line += " --with-refused"
		default:
			return
		}
	}
	o.t.Fatal("the advice goes round in circles")
}

// nextBackfill follows the advice of a refusal.
func (o operator) nextBackfill(line, refusal string) string {
	switch next := find("`(forebay sinks backfill [^`]+)`", refusal); {
	case o.poisoned && strings.Contains(refusal, "add --accept-refusals"):
		return line + " --accept-refusals"
	case strings.Contains(refusal, "Change that value"):
		o.changeValue(refusal)
		return line
	case next != "":
		return next
	}
	o.t.Fatal("the backfill is refused, although Kafka has all that it needs")
	return ""
}

func (g *gateway) isDetached(name string) bool {
	return slices.ContainsFunc(g.inEachLane(name), func(s api.Sink) bool { return s.Backfill != nil })
}

// obstacles returns the error at which a sink stands in each lane.
func (g *gateway) obstacles(name string) (errs []string) {
	for _, s := range g.inEachLane(name) {
		errs = append(errs, s.LastError)
	}
	return errs
}

// workPastRecreation delivers records until the gateway cuts batches that are clearly newer than
// the latest recreation of the topics. The detach command assumes that a batch which was cut within
// a second of a recreation may predate it.
func (s *story) workPastRecreation() {
	for s.recreated && (s.recreationSeenBy.IsZero() || time.Since(s.recreationSeenBy) <= time.Second) {
		s.work()
	}
}
