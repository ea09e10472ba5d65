package recoverytest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// events is how many are drawn for a seed.
const events = 7

// story is the run of one seed.
type story struct {
	t            *testing.T
	rand         *rand.Rand
	source       *source
	gateway      *gateway
	database     database
	service      *service
	url, dir     string
	sinks        []*sink
	unused       []kind // in the order in which they become sinks
	blocked      map[string]bool
	drawn        int // events, with the mishaps within others
	compactKafka func()
	// These say what has happened so far.
	poisoned, moved, recreated, adopted, released, compacted bool
	// hasExport is true once the operator has saved the accepted deletions.
	hasExport bool
	// thinned is true once Kafka may lack some records of the sinks.
	thinned bool
	// recreationSeenBy is a time by which the gateway had noticed the latest recreation of the topics.
	recreationSeenBy time.Time
}

func newStory(t *testing.T, seed int, on servers) *story {
	s := &story{t: t, rand: rand.New(rand.NewPCG(uint64(seed), 0)), database: on.database, service: &service{}, dir: t.TempDir(), compactKafka: on.compact}
	server := httptest.NewServer(s.service)
	t.Cleanup(server.Close)
	s.url = server.URL
	s.source = newSource(t, s.rand, on.brokers, fmt.Sprint("seed", seed))
	s.gateway = newGateway(t, on, max(on.nodes, 1+s.rand.IntN(2)))
	kinds := []kind{inserts, versioned, uniques, debezium, totals, files, requests}
	for _, i := range s.rand.Perm(len(kinds)) {
		s.unused = append(s.unused, kinds[i])
	}
	for range 3 {
		k := s.drawSink("block", "park", "drop", "sink:dead")
		if k.kind.isTable() && k.kind != debezium && !k.hasTwin() && s.rand.IntN(4) == 0 {
			t.Log("it also receives posts")
			k.takesPosts, s.gateway.takesPosts = true, true
		}
	}
	return s
}

func (s *story) drawSink(policies ...string) *sink {
	k := &sink{kind: s.unused[0], policy: pick(s.rand, policies), erased: map[int]bool{}, removed: map[int]bool{}}
	k.expires = k.kind != totals && k.kind != requests && s.rand.IntN(3) == 0
	s.unused = s.unused[1:]
	s.t.Logf("sink %s with the policy %s, in %d lanes, expires=%t", k.kind, k.policy, s.gateway.lanes, k.expires)
	k.table, k.pattern = k.name(), k.name()
	if k.kind.isTable() && s.rand.IntN(2) == 0 {
		s.addTwin(k)
		s.database.exec(k.kind.createTable(k.twinTable()))
	}
	if k.kind.isTable() {
		s.database.exec(k.kind.createTable(k.table))
	}
	s.sinks = append(s.sinks, k)
	return k
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

func (s *story) folder() string { return filepath.Join(s.dir, "files") }

// settings returns the receiver and the sinks, with the files in a folder.
func (s *story) settings(folder string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "receiver.kafka = { brokers = %q, topics = [%q, %q, %q, %q, %q], group = %[2]q, sessionTimeout = '6s', metadataRefresh = '200ms' }\n",
		s.source.brokers, s.source.plain, s.source.changes, s.source.other, s.source.plain+twinSuffix, s.source.changes+twinSuffix)
	for _, name := range []string{"dead", "witness"} {
		fmt.Fprintf(&text, "sinks.%s.file = { dir = %q, shared = true }\n", name, filepath.Join(s.dir, name))
	}
	for _, k := range s.sinks {
		topics := strconv.Quote(s.topicOf(k))
		if k.hasTwin() {
			topics += ", " + strconv.Quote(s.topicOf(k)+twinSuffix)
		}
		if k.takesPosts {
			topics += ", " + strconv.Quote(postedTopic)
		}
		fmt.Fprintf(&text, "[sinks.%s]\ntopics = [%s]\nrefused = %q\nmapping = %s\n", k.kind, topics, k.policy, k.mapping())
		if k.backfills {
			text.WriteString("backfill = 'oldest'\n")
		}
		if k.expires {
			text.WriteString("expiresAfter = '30d'\nexpiresBy = 'made'\n")
		}
		if k.slow {
			text.WriteString("maxRate = 10\n")
		}
		switch k.kind {
		case files:
			fmt.Fprintf(&text, "gather.time = '1s'\nfile = { dir = %q, format = 'csv', formulas = 'keep', shared = true }\n", folder)
		case requests:
			fmt.Fprintf(&text, "http.url = %q\n", s.url)
		default:
			fmt.Fprintf(&text, "%s = { %s, %s }\n", s.database.kind, s.database.keys, k.kind.tableKeys(k.pattern))
		}
	}
	return text.String()
}

func (s *story) save() { s.gateway.configure("forebay.toml", s.settings(s.folder())) }

func (s *story) applyFile() {
	s.save()
	s.gateway.insists("forebay config reload")
}

// reload puts the file in force, and has a blocked sink try again.
func (s *story) reload(k *sink) {
	s.applyFile()
	s.gateway.insists("forebay sinks resume " + k.name())
	s.settle()
}

func (s *story) settle() {
	s.t.Helper()
	s.awaitCut()
	s.blocked = s.gateway.settle()
}

// awaitCut waits until the sink witness, which meets no mishap, has each record once.
func (s *story) awaitCut() {
	s.t.Helper()
	await.Success(s.t, "all records to be cut", func() error {
		lines := 0
		for _, name := range batchFiles(s.t, filepath.Join(s.dir, "witness")) {
			text, err := os.ReadFile(name)
			must(s.t, err)
			lines += bytes.Count(text, []byte("\n"))
		}
		if lines != s.source.sent {
			return fmt.Errorf("the witness has %d records of %d", lines, s.source.sent)
		}
		return nil
	})
}

// work writes records into at least two batches, so that files are gathered.
func (s *story) work() {
	s.source.work()
	s.awaitCut()
	s.source.work()
	s.settle()
	if s.recreated && s.recreationSeenBy.IsZero() {
		s.recreationSeenBy = time.Now()
	}
	if s.gateway.takesPosts {
		s.post()
	}
}

// rows omits the rows that have expired.
func (s *story) rows(k *sink) (current []row) {
	for _, r := range s.allRows(k) {
		if !k.expires || r.Made != longAgo {
			current = append(current, r.row)
		}
	}
	return sorted(current)
}

func (s *story) allRows(k *sink) []placedRow {
	switch k.kind {
	case files:
		return rowsOfFiles(s.t, s.folder())
	case requests:
		return s.service.rows()
	}
	return s.database.rows(k.kind, k.table)
}

func (s *story) run() {
	s.save()
	s.gateway.start()
	s.work()
	all := []func(*sink){
		s.breakMapping, s.breakMapping, s.breakMapping, s.truncate, s.repair, s.repair, s.repair,
		s.poison, s.addPartition, s.makeTopicsAnew, s.kill, s.loseDisks, s.expire, s.addSink, s.detach,
		s.beQuiet, s.beQuiet, s.fallBehind, s.fallBehind, s.compact, s.addPartitionAndBackfill,
		s.erase, s.erase, s.erase, s.eraseAndRepair, s.eraseAndRepair, s.removeExpired, s.removeExpired,
		s.repairOneTopic, s.repairOneTopic, s.repairOneTopic, s.repairOneTopic,
	}
	for ; s.drawn < events; s.drawn++ {
		if k := pick(s.rand, s.sinks); !k.givenUp {
			pick(s.rand, all)(k)
			s.work()
		}
	}
	for _, k := range s.sinks {
		if k.damaged {
			s.repair(k)
		}
	}
	s.work()
	for _, k := range s.sinks {
		s.judge(k)
	}
	s.judgeContinuousAudit()
}

func (s *story) breakMapping(k *sink) {
	k.mistake = pick(s.rand, k.kind.mistakes())
	k.damaged = true
	s.t.Logf("event: the mapping of %s gets a wrong %s", k.kind, k.mistake)
	s.reload(k)
}

func (s *story) truncate(k *sink) {
	if k.kind.isTable() {
		s.t.Log("event: TRUNCATE", k.kind)
		s.database.truncate(k.table)
		k.damaged, k.tampered = true, true
		k.beyondLog = k.olderThanLog
	}
}

func (s *story) poison(*sink) {
	s.t.Log("event: a poison record")
	s.poisoned = true
	s.source.poison()
	for _, k := range s.sinks {
		k.damaged = k.damaged || (k.policy == "block" && !k.givenUp)
	}
}

// unblock comes before an event that would reorder or lose the backlog of a blocked sink.
func (s *story) unblock() {
	for _, k := range s.sinks {
		if s.blocked[k.name()] {
			s.repair(k)
		}
	}
}

func (s *story) addPartition(*sink) {
	s.unblock()
	s.t.Log("event: one more partition")
	s.source.addPartition()
	s.moved = true
}

func (s *story) makeTopicsAnew(*sink) {
	s.unblock()
	s.t.Log("event: the topics are made anew")
	s.source.makeAnew()
	s.recreated, s.recreationSeenBy, s.compacted = true, time.Time{}, false
	s.settle()
}

// beQuiet cuts batches that are empty for the sinks, so their marks and positions fall behind the
// log. A mishap follows before their next records.
func (s *story) beQuiet(k *sink) {
	s.t.Log("event: a long quiet period")
	for range 3 {
		s.source.workElsewhere()
		s.settle()
	}
	s.source.expireElsewhere()
	pick(s.rand, []func(*sink){s.loseDisks, s.loseDisks, s.kill, s.repair, s.detach, s.expire})(k)
}

// fallBehind lets batches collect, which a table then receives as one run. A kill may interrupt it.
func (s *story) fallBehind(k *sink) {
	if s.blocked[k.name()] {
		return
	}
	s.t.Log("event: a backlog for", k.kind)
	s.gateway.insists("forebay sinks pause " + k.name())
	for range 2 {
		s.source.work()
		s.awaitCut()
		s.source.workElsewhere()
		s.awaitCut()
	}
	s.gateway.insists("forebay sinks resume " + k.name())
	if s.rand.IntN(3) == 0 {
		s.kill(k)
	}
}

func (s *story) kill(*sink) {
	s.t.Log("event: a kill")
	s.source.work()
	pick(s.rand, s.gateway.nodes).process.Kill()
	s.gateway.start()
}

// loseDisks gives each consent that the adoption asks for.
func (s *story) loseDisks(*sink) {
	s.t.Log("event: all disks are lost")
	s.gateway.loseDisks()
	s.source.work()
	line := "forebay operator adopt -c forebay.toml"
	if s.hasExport {
		line += " --deletions " + exportFile
	}
	var last said
	await.That(s.t, "the adoption", func() bool {
		last = s.gateway.run(line)
		for _, flag := range []string{"--accept-missing", "--accept-repeats", "--from oldest"} {
			if name := strings.Fields(flag)[0]; strings.Contains(last.errs, name) && !strings.Contains(line, name) {
				line += " " + flag
			}
		}
		return last.code == 0
	}, func() string { return line + "\n" + last.out + last.errs })
	s.t.Logf("$ %s\n%s", line, last.out)
	s.adopted = true
	for _, k := range s.sinks {
		// Kafka may not know yet that a new sink lacks the history.
		givesUp := strings.Contains(last.out+last.errs, "sinks."+k.name()+".backfill has no effect during an adoption, and nothing shows")
		isUnchecked := s.reorders(k) && strings.Contains(last.out+last.errs, "If sink "+k.name()+" was backfilling")
		k.tampered = k.tampered || isUnchecked
		if (k.slow && (givesUp || isUnchecked)) || strings.Contains(last.out+last.errs, "Sink "+k.name()+" has not received these offsets") {
			k.damaged, k.lacksHistory = true, true
		}
		k.outgrowLog()
	}
	s.gateway.start()
}

func (s *story) isRight(k *sink) bool { return slices.Equal(s.rows(k), s.model(k)) }

// judge compares a destination with the model, and the audit with both.
func (s *story) judge(k *sink) {
	s.t.Helper()
	s.checkStillGone(k)
	s.judgeTwin(k)
	if !s.isRight(k) && !k.givenUp && !k.damaged {
		s.t.Fatalf("%s has\n%v, want\n%v", k.kind, s.rows(k), s.model(k))
	}
	line := "forebay audit -c forebay.toml --strict --sink " + k.name()
	lacksHistory := k.kind == totals && k.olderThanLog
	provable := !lacksHistory && k.kind != requests && !s.poisoned && !s.moved && !s.recreated && !s.thinned && !k.takesPosts
	kafkaHasAll := !s.recreated && !s.thinned && !k.takesPosts
	if k.olderThanLog && kafkaHasAll {
		s.judgeAudit(k, line+" --from-kafka", provable)
	}
	if (s.released || k.wasBackfilled) && (k.beyondLog || k.givenUp) {
		return // the log's audit covers only the batches that are left
	}
	if s.adopted && !k.beyondLog && !k.givenUp {
		line += " --since oldest"
	}
	s.judgeAudit(k, line, provable && !k.olderThanLog)
}

func (s *story) judgeAudit(k *sink, line string, provable bool) {
	s.t.Helper()
	if !s.isRight(k) {
		// An audit expects what the present mapping writes, so it may pass rows that all have its mistake.
		if audit := s.gateway.run(line + " --wait 0s"); audit.code == 0 && k.mistake == none {
			s.t.Fatalf("the audit passes %s with\n%v, want\n%v\n%s", k.kind, s.rows(k), s.model(k), audit.out)
		}
	} else if provable && !k.givenUp && !k.damaged {
		s.gateway.insists(line) // the first node may lag
	}
}
