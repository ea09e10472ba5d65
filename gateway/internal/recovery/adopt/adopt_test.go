package adopt_test

import (
	"bytes"
	"database/sql"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/recovery/adopt"
	"forebay/internal/api"
	"forebay/internal/base/loopback"
	"forebay/internal/storage/datadir"
	"forebay/internal/test/await"
)

func TestALostLogLeavesNoHole(t *testing.T) {
	s := newSite(t, 0)
	s.apart()
	s.loseDisk()
	plan := must(s.command().Preview(t.Context()))(t)
	if _, err := os.Stat(s.path("data")); err == nil || plan.Sinks[0].Behind != 0 || plan.Sinks[1].Behind != 20 {
		t.Errorf("the dry run says %+v; the data directory: %v", plan.Sinks, err)
	}
	s.refusesToStart("forebay operator adopt")
	s.adopt()
	s.goesOn()
}

func TestTheDiskIsLostAgainBeforeTheSinksAreLevel(t *testing.T) {
	s := newSite(t, 0)
	s.apart()
	s.loseDisk()
	s.adopt()
	s.loseDisk()
	first := s.adopt()
	// Without Kafka the sinks are opened, and the log stays below the offsets of the files.
	sink := must(sinkbuild.Quiet(s.command().File, "files"))(t)
	brokers := s.brokers
	s.brokers = []string{must(loopback.Free(s.http))(t)}
	s.start()
	await.That(t, "the files to be opened", func() bool {
		marks, err := sink.Ownership.Adoptable.Marks(t.Context())
		list, _ := s.client.Status(t.Context())
		return err == nil && marks[0].Term > first.Term && len(list.Lanes) > 0 && len(list.Lanes[0].Sinks) > 0 && list.Lanes[0].Sinks[0].State == "idle"
	})
	s.loseDisk()
	s.brokers = brokers
	s.adopt()
	s.goesOn()
}

// runUntil ends a run before its nth step, as a crash would. It returns false if there are fewer.
func (s *site) runUntil(n int) (crashed bool) {
	c := s.command()
	c.Step = func(string) {
		n--
		if n < 0 {
			crashed = true
			runtime.Goexit()
		}
	}
	var running sync.WaitGroup
	var err error
	running.Go(func() { _, err = c.Run(s.t.Context()) })
	running.Wait()
	check(s.t, err)
	return crashed
}

func TestLanesChangeThroughACrashBeforeEachStep(t *testing.T) {
	for name, lanes := range map[string][2]int{"more": {0, 3}, "fewer": {3, 2}} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, lanes[0])
			s.apart()
			s.stop()
			s.lanes = lanes[1]
			for n := 0; !datadir.Adopting(s.path("data")); n++ {
				s.runUntil(n)
			}
			for n := 0; s.runUntil(n); n++ {
				s.refusesToStart("an adoption of this data directory was interrupted")
			}
			if old := must(filepath.Glob(s.path("data/before-adoption-*/lanes/*")))(t); len(old) != max(1, lanes[0]) {
				t.Errorf("of the old log, %v is kept", old)
			}
			s.apart()
			s.loseDisk()
			s.adopt()
			s.goesOn()
		})
	}
}

func TestTheOldGatewayIsRefusedAndThenFenced(t *testing.T) {
	s := newSite(t, 0)
	s.apart()
	elsewhere := s.outOfReach()
	await.That(t, "a commit", func() bool {
		return must(elsewhere.Survey(t.Context(), elsewhere.File.KafkaSources()[0], time.Time{}))(t).LogID != ""
	})
	_, err := s.command().Run(t.Context())
	fails(t, err, "stop the node first")
	_, err = elsewhere.Run(t.Context())
	fails(t, err, "still committing")
	s.stop()
	must(elsewhere.Run(t.Context()))(t)

	s.start()
	s.produce()
	s.awaitError("files", "the destination is fenced by a leader with a higher term")
	s.loseDisk()
	check(t, os.Rename(s.path("new"), s.path("data")))
	s.goesOn()
}

func (s *site) awaitError(sink, words string) {
	s.t.Helper()
	await.That(s.t, sink+" to say "+words, func() bool {
		status, _ := s.client.Status(s.t.Context())
		return s.t.Failed() || (len(status.Lanes) > 0 && slices.ContainsFunc(status.Lanes[0].Sinks, func(k api.Sink) bool {
			return k.Name == sink && strings.Contains(k.LastError, words)
		}))
	})
}

func TestParkedRecordsNeedConsent(t *testing.T) {
	s := newSite(t, 0)
	check(t, s.producer.ProduceSync(t.Context(), &kgo.Record{Partition: 2, Value: []byte("x")}).FirstErr())
	s.goesOn()
	s.loseDisk()
	c := s.command()
	plan, err := c.Run(t.Context())
	fails(t, err, "add --accept-missing. Nothing was changed")
	if len(plan.Missing) != 1 || !strings.Contains(plan.Missing[0], "t/2 at 0") {
		t.Errorf("missing: %q", plan.Missing)
	}
	c.AcceptMissing = true
	must(c.Run(t.Context()))(t)
	s.goesOn()
}

func TestADestinationThatMissedTheAdoptionWaits(t *testing.T) {
	s := newSite(t, 0)
	s.apart()
	s.loseDisk()
	s.sinks = filesSink
	s.adopt()
	s.sinks += rowsSink
	s.start()
	s.produce("files")
	s.awaitError("rows", "not included in the adoption")
	s.stop()
	s.adopt()
	s.goesOn()
}

func TestADestinationRestoredToBeforeTheAdoptionWaits(t *testing.T) {
	s := newSite(t, 0)
	s.goesOn()
	s.stop()
	restore := s.backUp("files")
	s.goesOn()
	s.loseDisk()
	s.adopt()
	restore()
	s.start()
	s.awaitError("files", "is missing batches")
	s.stop()
	s.adopt()
	s.goesOn()
}

func TestADestinationOnTheLostDiskIsFilledFromKafka(t *testing.T) {
	s := newSite(t, 0)
	s.apart()
	s.loseDisk()
	check(t, os.RemoveAll(s.path("files")))
	s.refusesToStart("forebay operator adopt") // which has claimed the directory for a new log
	c := s.command()
	_, err := c.Run(t.Context())
	fails(t, err, "move the destination of sink files away")
	check(t, os.RemoveAll(s.path("files")))
	_, err = c.Run(t.Context())
	fails(t, err, "--accept-missing")
	c.AcceptMissing, c.From = true, adopt.Oldest()
	must(c.Run(t.Context()))(t)
	s.goesOn()
}

func TestOffsetsThatGoBackComeAgain(t *testing.T) {
	s := newSite(t, 0)
	s.apart()
	s.loseDisk()
	s.adopt()
	s.goesOn()
	must(s.client.SetOffsets(t.Context(), api.OffsetsOrder{Topic: "t", To: "earliest"}))(t)
	await.That(t, "each record a second time", func() bool { return len(s.values("files")) == 2*s.produced })
}

func TestDeadLettersThroughAnAdoption(t *testing.T) {
	s := newSite(t, 0)
	s.sinks = "[sinks.files]\ntopics = ['t']\n" + filesSink + strings.Replace(rowsSink, `"park"`, `"sink:files"`, 1)
	bad := func() {
		check(t, s.producer.ProduceSync(t.Context(), &kgo.Record{Value: []byte("x")}).FirstErr())
	}
	s.apart()
	bad()
	s.produce("files")
	s.loseDisk()
	s.adopt()
	s.goesOn()
	await.That(t, "a letter below the adopted offsets of its recipient", func() bool {
		return bytes.Count(s.lines(), []byte(`"value":"x"`)) == 2
	})

	check(t, s.client.PauseSink(t.Context(), "files", true))
	bad()
	s.produce("rows")
	s.loseDisk()
	plan := must(s.command().Preview(t.Context()))(t)
	if got := strings.Join(plan.Missing, " "); !strings.Contains(got, "Sink files may be missing 1 records") || !strings.Contains(got, "t/0 at 21") {
		t.Errorf("missing: %s", got)
	}
}

func TestPostsThatOnlyThePresentLogHas(t *testing.T) {
	s := newSite(t, 0)
	send := s.takePosts()
	post := func() {
		if code := send(); code != http.StatusOK {
			t.Fatal(code)
		}
		s.produced++
		s.produce("files")
	}
	s.apart()
	post()
	s.stop()
	plan, err := s.command().Run(t.Context())
	fails(t, err, "--accept-missing")
	if len(plan.Missing) != 1 || !strings.Contains(plan.Missing[0], "records received over HTTP that have not been delivered to sink rows") {
		t.Errorf("missing: %q", plan.Missing)
	}
	s.start()
	s.produce("files")
	check(t, s.client.PauseSink(t.Context(), "rows", false))
	must(s.client.DrainAndAwait(t.Context(), func(api.Drain) {}))(t)
	s.stop()
	s.adopt()
	s.goesOn()
	post()
	offsets := regexp.MustCompile(`"topic":"p".*?"offset":(\d+)`).FindAllSubmatch(s.lines(), -1)
	if len(offsets) != 2 || bytes.Equal(offsets[0][1], offsets[1][1]) {
		t.Errorf("the posts are %q", offsets)
	}
}

// The rewind also follows an adoption, so it must stop at what the table had before that.
func TestTheDiskIsLostBetweenARewindAndItsResume(t *testing.T) {
	s := newSite(t, 0)
	s.goesOn()
	check(t, s.client.PauseSink(t.Context(), "files", true))
	s.produce("rows")
	s.loseDisk()
	s.adopt()
	s.goesOn()
	s.rewind()
	c := s.command()
	for _, p := range must(c.Survey(t.Context(), c.File.KafkaSources()[0], time.Time{}))(t).Partitions {
		if p.Safe > 10 || p.Committed != 15 {
			t.Errorf("after the rewind, Kafka has %+v", p)
		}
	}
	s.loseDisk()
	db := must(sql.Open("sqlite", s.path("rows.db")))(t)
	must(db.ExecContext(t.Context(), "DELETE FROM numbers WHERE n >= 40"))(t)
	check(t, db.Close())
	s.wantCost("", "Sink rows was rewound")
	c.AcceptRepeats = true
	must(c.Run(t.Context()))(t)
	s.goesOn()
}

// The database keeps the marks of a dropped table, also those of lanes that the new log lacks.
func TestTheOnlyTableIsDroppedAfterAdoptions(t *testing.T) {
	s := newSite(t, 2)
	s.sinks = rowsSink
	s.start()
	s.produce("rows")
	s.stop()
	s.lanes = 1
	var last adopt.Plan
	for range 2 {
		db := must(sql.Open("sqlite", s.path("rows.db")))(t)
		must(db.ExecContext(t.Context(), "DROP TABLE numbers"))(t)
		check(t, db.Close())
		c := s.command()
		c.AcceptMissing, c.From = true, adopt.Oldest()
		if plan := must(c.Run(t.Context()))(t); plan.Term <= last.Term || plan.FirstBatch <= last.FirstBatch {
			t.Errorf("the numbers go back from %+v to %+v", last, plan)
		}
		last = *s.adopt()
	}
	s.start()
	s.produce("rows")
}

func TestRootIsRefusedOnTheNewDiskOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	s := newSite(t, 0)
	s.goesOn()
	s.loseDisk()
	check(t, errors.Join(os.Mkdir(s.path("data"), 0o750), os.Chown(s.path("files/.forebay.json"), 65534, 65534)))
	_, err := s.command().Run(t.Context())
	fails(t, err, "sudo -u '#65534'")
}

// Only the commits know the log's id then, and a named receiver adds its name to that.
func TestAllDestinationsOfANamedReceiverAreLost(t *testing.T) {
	s := newSite(t, 0)
	s.receiver, s.sinks = "receivers.eu", filesSink
	s.start()
	s.produce("files")
	s.loseDisk()
	check(t, os.RemoveAll(s.path("files")))
	c := s.command()
	c.AcceptMissing, c.From = true, adopt.Oldest()
	must(c.Run(t.Context()))(t)
	s.start()
	s.produce("files")
}
