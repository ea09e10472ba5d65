package recoverytest

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/test/await"
)

// twinSuffix ends the topics that have the same changes as the main topics, and that meet no mishap.
const twinSuffix = "_twin"

// addTwin gives a sink a second topic, with a table of its own. No mistake of the mapping affects it.
func (s *story) addTwin(k *sink) {
	k.pattern = k.name() + "_{topic}"
	if k.kind != totals && s.rand.IntN(2) == 0 {
		k.pattern = k.name() + "_{lower(topic)}" // only the records show that the tables differ
	}
	k.table = k.name() + "_" + s.topicOf(k)
	s.t.Log("it has the tables", k.pattern)
}

func (s *story) topicOf(k *sink) string {
	if k.kind == debezium {
		return s.source.changes
	}
	return s.source.plain
}

func (k *sink) hasTwin() bool      { return k.pattern != k.table }
func (k *sink) hasSoundTwin() bool { return k.hasTwin() && !k.lacksHistory }
func (k *sink) twinTable() string  { return k.table + twinSuffix }

// ownTopic returns the flag that limits a repair to the sink's main topic, in half of the repairs that allow it.
func (s *story) ownTopic(k *sink) string {
	if !k.hasSoundTwin() || s.rand.IntN(2) == 0 {
		return ""
	}
	return " --topic " + s.topicOf(k)
}

// judgeTwin applies to every sink that has received all its records, even to a damaged one.
func (s *story) judgeTwin(k *sink) {
	s.t.Helper()
	if !k.hasSoundTwin() || s.blocked[k.name()] {
		return
	}
	var rows []row
	for _, r := range s.database.rows(k.kind, k.twinTable()) {
		rows = append(rows, r.row)
	}
	want := k.kind.model(slices.DeleteFunc(slices.Clone(s.source.history), func(c change) bool { return c.isPosted }))
	if !slices.Equal(sorted(rows), want) {
		s.t.Fatalf("%s has\n%v, want\n%v", k.twinTable(), rows, want)
	}
}

// guardTwin lets an application write to every row of the twin's table during a repair of the main topic.
// Rewriting a row would reset that value, and so would a new record. The result checks the table.
func (s *story) guardTwin(k *sink, line string) (check func()) {
	if !strings.Contains(line, "--topic") || strings.Contains(line, twinSuffix) || s.blocked[k.name()] {
		return func() {}
	}
	s.database.exec("UPDATE " + k.twinTable() + " SET theirs = 'guarded'")
	want := s.database.count("SELECT count(*) FROM " + k.twinTable())
	return func() {
		s.t.Helper()
		guarded, all := s.database.count("SELECT count(theirs) FROM "+k.twinTable()), s.database.count("SELECT count(*) FROM "+k.twinTable())
		if guarded != want || all != want {
			s.t.Fatalf("`%s` has changed %s, which had %d rows: it has %d, of which %d are untouched", line, k.twinTable(), want, all, guarded)
		}
		s.database.exec("UPDATE " + k.twinTable() + " SET theirs = NULL")
	}
}

// repairOneTopic damages one table of a sound sink, and lets a mishap meet the slow redelivery of its topic.
func (s *story) repairOneTopic(*sink) {
	i := slices.IndexFunc(s.sinks, func(k *sink) bool { return k.hasSoundTwin() && !k.givenUp && s.isSound(k) })
	isDisturbed := s.poisoned || s.moved || s.recreated || s.thinned
	if i < 0 || isDisturbed {
		return
	}
	k := s.sinks[i]
	s.truncate(k)
	k.slow = true
	s.reload(k)
	line := "forebay sinks rewind " + k.name() + " --to oldest"
	if k.olderThanLog || s.rand.IntN(3) == 0 {
		line = "forebay sinks backfill " + k.name() + " --from oldest"
		k.wasBackfilled = true
	}
	line += " --topic " + s.topicOf(k)
	s.t.Log("event: a repair of one topic of", k.kind)
	check := s.guardTwin(k, line)
	s.gateway.insists(line)
	s.gateway.insists("forebay sinks resume " + k.name() + " --accept-repeats")
	if s.rand.IntN(2) == 0 {
		await.That(s.t, fmt.Sprint("the first row of ", k.table), func() bool { return len(s.allRows(k)) > 0 || len(s.model(k)) == 0 })
	}
	check()
	k.damaged, k.beyondLog = false, false
	if k.wasBackfilled {
		k.outgrowLog()
	}
	pick(s.rand, []func(*sink){s.kill, s.loseDisks, s.loseDisks})(k)
	k.slow = false
	s.reload(k)
	s.recreateExpiredRows(k)
	s.judge(k)
}
