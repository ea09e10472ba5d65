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
	if s.recreated || s.thinned || len(s.unused) == 0 {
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
	s.applyFile()
	s.finishBackfill(k)
}

// addPartitionAndBackfill moves the keys, and then has Kafka supply records from both sides of the move.
func (s *story) addPartitionAndBackfill(k *sink) {
	s.addPartition(k)
	s.work()
	if s.rand.IntN(2) == 0 {
		s.addSink(k)
	} else if !k.givenUp {
		s.expire(k)
		s.repair(k)
	}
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
		mayLackRecords := s.poisoned || k.damaged || k.takesPosts || s.compacted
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
		mishaps = append(mishaps, s.addPartitionBehind, s.trimBehind)
	}
	s.drawn++
	pick(s.rand, mishaps)(k)
	s.source.work()
	s.awaitCut()
}

func (s *story) addPartitionBehind(k *sink) {
	s.gateway.settle(k.name())
	s.addPartition(k)
}

func (s *story) trimBehind(k *sink) {
	s.gateway.settle(k.name())
	await.That(s.t, "the start of the backfill", func() bool {
		return !slices.ContainsFunc(s.gateway.inEachLane(k.name()), func(l api.Sink) bool {
			return l.Backfill != nil && l.Backfill.Starting
		})
	})
	s.trim(k)
}

// finishBackfill disturbs a slow backfill, and then lets it reach the log.
func (s *story) finishBackfill(k *sink) {
	s.disturb(k)
	k.slow = false
	s.reload(k)
	k.outgrowLog()
	operator{s, k}.acceptObstacles()
	operator{s, k}.passPoison()
	if s.blocked[k.name()] || k.hasAccepted {
		k.damaged = k.damaged || s.poisoned
		k.hasAccepted = false
		k.outgrowLog()
		s.repair(k)
	}
	s.judge(k)
}

// acceptObstacles continues a backfill that has stopped at expired records or at moved keys. Only such
// a stop excuses a wrong result.
func (o operator) acceptObstacles() {
	for k := o.sink; o.blocked[k.name()]; {
		before := o.gateway.obstacles(k.name())
		text := strings.Join(before, "\n")
		hasExpired, hasMoved := strings.Contains(text, "Kafka no longer has"), strings.Contains(text, "several partitions")
		if !hasExpired && !hasMoved {
			return
		}
		if (hasExpired && !o.thinned) || (hasMoved && !o.moved) {
			o.t.Fatal("the backfill has stopped for no reason: ", text)
		}
		o.t.Log("event: the operator accepts that", text)
		k.damaged, k.tampered, k.hasAccepted = true, true, true
		o.gateway.insists("forebay sinks resume " + k.name() + " --accept-missing")
		await.That(o.t, "the backfill to continue", func() bool { return !slices.Equal(before, o.gateway.obstacles(k.name())) })
		o.settle()
	}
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
		o.acceptObstacles()
	}
}

// mayBackfill tells whether the operator tries a repair from Kafka. Only a table's repair has checks.
func (o operator) mayBackfill() bool {
	return !o.recreated && (o.sink.kind.isTable() || (o.sink.kind == requests && o.kafkaSuffices(o.sink)))
}

// backfill repairs a destination from Kafka. If Kafka suffices, that must succeed. Otherwise it may be
// refused, or repair only some rows.
func (o operator) backfill() (done bool) {
	k := o.sink
	// Only the policy drop passes a poison record in the history.
	k.skipsPoison = o.poisoned && k.policy != "drop"
	o.save()
	if k.kind == requests {
		o.backfillByHand()
	} else if !o.applyBackfill() {
		return false
	}
	k.damaged = k.damaged && !o.kafkaSuffices(k)
	k.wasBackfilled = true
	k.outgrowLog()
	return true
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

func (o operator) applyBackfill() (done bool) {
	advised := find("^`(forebay sinks backfill [^`]*--apply[^`]*)`$", o.advice(" --from-kafka"))
	line := cmp.Or(advised, "forebay sinks backfill "+o.sink.name()+" --from oldest --apply"+o.ownTopic(o.sink))
	line = o.follow(line, line)
	if o.rand.IntN(3) == 0 {
		o.interrupt(line)
	}
	for range 2 * users {
		switch s := o.attempt(line); {
		case s.code != 0:
			if line = o.nextBackfill(line, s.errs); line == "" {
				return false
			}
		case strings.Contains(s.out, "--with-refused"):
			line += " --with-refused"
		default:
			return true
		}
	}
	o.t.Fatal("the advice goes round in circles")
	return false
}

// nextBackfill follows the advice of a refusal, or returns "".
func (o operator) nextBackfill(line, refusal string) string {
	switch next := find("`(forebay sinks backfill [^`]+)`", refusal); {
	case o.poisoned && strings.Contains(refusal, "add --accept-refusals") && !strings.Contains(line, "--accept-refusals"):
		return line + " --accept-refusals"
	case strings.Contains(refusal, "Change that value") && o.kafkaSuffices(o.sink):
		o.changeValue(refusal)
		return line
	case strings.Contains(next, "--apply") && o.isHarmless(next):
		return o.follow(line, next)
	case o.withdraw():
		return line
	case o.kafkaSuffices(o.sink):
		o.t.Fatal("the backfill is refused, although Kafka has all that it needs")
	}
	return ""
}

// isHarmless reports whether the operator knows that what a command accepts costs none of the sink's rows.
// A post cannot be missed, because none arrives during a repair.
func (o operator) isHarmless(line string) bool {
	acceptsOnlyPosts := o.sink.takesPosts && !o.thinned && slices.Equal(acceptedBy(line), api.Risks{api.RiskRecords})
	return o.kafkaSuffices(o.sink) || len(acceptedBy(line)) == 0 || acceptsOnlyPosts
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
