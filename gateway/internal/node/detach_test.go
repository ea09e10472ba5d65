package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/fakekafka"
	"forebay/sinks"
	"forebay/sinks/file"
)

// detaches wants an error with the words, or none if they are "".
func (r *running) detaches(sink string, order api.DetachOrder, words string) (done api.SinkDetached) {
	r.t.Helper()
	r.untilLed(func() (err error) {
		done, err = r.DetachSink(r.t.Context(), sink, order)
		return err
	}, words)
	return done
}

// passBy produces values, and waits until the log has taken and released them.
func (r *running) passBy(b *broker, from, n int) {
	r.t.Helper()
	b.produce("clicks", 0, numbers(from, n)...)
	r.awaitNext("clicks", 0, int64(from+n))
	l, _ := r.view()
	await.That(r.t, "the log to be empty", func() bool { return l.Open().Records == 0 && l.FirstSeq() > l.LastSeq() })
}

func (r *running) acceptsMissing(sink string) {
	r.t.Helper()
	r.untilLed(func() error { return r.AcceptMissing(r.t.Context(), sink) }, "")
}

// detachedAfter5 has a log that keeps nothing. Its only sink has got five records, and is detached.
func detachedAfter5(t *testing.T) (*place, *broker, *running) {
	t.Helper()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.retention = time.Millisecond
	r := p.up()
	p.take(r, b, 0, 5)
	r.detaches("files", api.DetachOrder{}, "")
	return p, b, r
}

// unanswered is a file sink that can write a batch and report a failure.
type unanswered struct {
	*file.Sink
	fails *atomic.Bool
}

func (s unanswered) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if err := s.Sink.Deliver(ctx, b, settle); err != nil || !s.fails.Load() {
		return err
	}
	return errors.New("the response was lost")
}

func TestADetachedSinkRepeatsNoDeliveryThatLacksItsDoneEntry(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]string{"a batch": "", "a run": `gather.time = "1s"`} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "clicks")
			p := newPlace(t, b, "clicks")
			p.retention, p.sinks = time.Millisecond, p.fileSink("files", settings)
			var fails atomic.Bool
			build := p.machine.sink
			p.machine.sink = func(name string, c config.Sink, out io.Writer, logger *slog.Logger) (sinks.Sink, error) {
				built, err := build(name, c, out, logger)
				return unanswered{built.(*file.Sink), &fails}, err
			}
			r := p.up()
			p.take(r, b, 0, 5)
			fails.Store(true)
			for i := range 3 {
				b.produce("clicks", 0, numbers(5+i, 1)...)
				await.That(t, "a further batch", func() bool { return r.inLog("files").Behind > uint64(i) })
			}
			r.awaitStopped("files", "retrying", "the response was lost")

			if done := r.detaches("files", api.DetachOrder{DryRun: true}, ""); done.Batches != 3 || done.Offsets != 3 || r.inLog("files").Detached {
				t.Fatalf("the dry run gives %+v", done)
			}
			r.detaches("files", api.DetachOrder{}, "")
			r.passBy(b, 8, 4)
			r.stop()
			fails.Store(false)
			r = p.up()
			r.resumeRewound("files", "")
			r.awaitJoined("files", 12)
			p.take(r, b, 12, 1)
			p.wantValues("files", numbers(0, 13))
		})
	}
}

func TestABackfillWaitsAtExpiredOffsets(t *testing.T) {
	t.Parallel()
	p, b, r := detachedAfter5(t)
	r.passBy(b, 5, 5)
	b.expire("clicks", 0, 8)
	r.resumeRewound("files", "")
	r.awaitStopped("files", "failed", "Kafka no longer has 3 offsets that the sink has not received: clicks/0 at offsets 5 to 7")
	p.wantValues("files", numbers(0, 5))
	r.acceptsMissing("files")
	r.awaitJoined("files", 10)
	r.wantLeftOut("files", "expired clicks/0 at offsets 5 to 7")
	p.wantValues("files", slices.Concat(numbers(0, 5), numbers(8, 2)))
}

func TestABackfillWaitsAtATopicThatWasMadeAnew(t *testing.T) {
	t.Parallel()
	p, b, r := detachedAfter5(t)
	_, deleting := b.admin.DeleteTopic(t.Context(), "clicks")
	_, creating := b.admin.CreateTopic(t.Context(), 1, 1, nil, "clicks")
	if err := errors.Join(deleting, creating); err != nil {
		t.Fatal(err)
	}
	b.cl.PurgeTopicsFromClient("clicks")
	b.produce("clicks", 0, numbers(5, 8)...)
	r.awaitNext("clicks", 0, 8)
	r.resumeRewound("files", "")
	r.awaitStopped("files", "failed", "a topic was recreated")
	r.acceptsMissing("files")
	r.awaitJoined("files", 8)
	p.wantValues("files", numbers(0, 13))
}

func TestANewPartitionJoinsABackfill(t *testing.T) {
	t.Parallel()
	p, b, r := detachedAfter5(t)
	if _, err := b.admin.UpdatePartitions(t.Context(), 2, "clicks"); err != nil {
		t.Fatal(err)
	}
	b.cl.PurgeTopicsFromProducing("clicks")
	b.produce("clicks", 1, numbers(5, 3)...)
	r.awaitNext("clicks", 1, 3)
	r.passBy(b, 5, 0)
	r.resumeRewound("files", "")
	r.awaitJoined("files", 5)
	p.wantValues("files", numbers(0, 8))
}

// The log has batches with the numbers of the lost chunks. They hold other records.
func TestADestinationRestoredToMidBackfillGoesOnAtItsPositions(t *testing.T) {
	t.Parallel()
	history := slices.Concat(slices.Repeat([]string{"1"}, 25), []string{"bad"}, slices.Repeat([]string{"2"}, 10))
	p, b := placeWithHistory(t, history...)
	p.sinks = strings.Replace(p.numberSink(backfillsAll+"maxRate = 100"), "rows.db", "db/rows.db", 1)
	if err := os.Mkdir(p.path("db"), 0o750); err != nil {
		t.Fatal(err)
	}
	r := p.up()
	r.awaitSink("rows", "blocked")
	r.stop()
	p.copied("db", "backup")
	p.sinks = p.rowsSink("db/rows.db", "")
	r = p.up()
	r.awaitJoined("rows", 36)
	p.take(r, b, 36, 2)
	r.stop()

	p.move("db", "lost")
	p.move("backup", "db")
	r = p.start()
	r.awaitStopped("rows", "failed", "`forebay sinks detach rows`")
	r.detaches("rows", api.DetachOrder{}, "")
	r.resumeRewound("rows", "")
	r.awaitJoined("rows", 38)
	r.stop()
	if got, want := p.rows("db/rows.db"), append(history, numbers(36, 2)...); !slices.Equal(got, want) {
		t.Errorf("the table has %v, want %v", got, want)
	}
}

func TestADetachmentNamesWhatKafkaCannotBring(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.sinks = p.fileSink("files", `refused = "sink:dead"`) + p.fileSink("dead", "") + webReceiver(t)
	r := p.up()
	r.untilLed(func() error { return r.PauseSink(t.Context(), "files", true) }, "")
	b.produce("clicks", 0, numbers(0, 4)...)
	r.awaitNext("clicks", 0, 4)
	r.post("orders", 2)
	b.expire("clicks", 0, 1)
	b.configure("clicks", "cleanup.policy", "compact")
	b.configure("clicks", "delete.retention.ms", fmt.Sprint(fakekafka.Century.Milliseconds()))
	for _, words := range []string{"no longer has 1 offsets", "2 records that arrived over HTTP", "receives records that arrive over HTTP", "clicks is compacted"} {
		r.detaches("files", api.DetachOrder{}, words)
	}
	r.detaches("dead", api.DetachOrder{AcceptMissing: true}, "receives the dead letters of sink")
	r.detaches("files", api.DetachOrder{AcceptMissing: true}, "")

	p.save("[sinks.files]\n", "[sinks.files]\ntopics = [\"clicks\"]\n")
	r.refusesReload("a backfill, which started with all topics")
	p.save("[sinks.files", "[sinks.other")
	r.refusesReload("cannot be renamed until its backfill has finished")
	p.save()

	r.post("orders", 1)
	l, _ := r.view()
	await.That(t, "the posts to be cut", func() bool { return l.Open().Records == 0 })
	r.resumeRewound("files", "")
	r.awaitStopped("files", "failed", "Kafka no longer has 1 offsets")
	r.acceptsMissing("files")
	r.awaitJoined("files", 4)
	r.wantLeftOut("files", "expired clicks/0 at offsets 0 to 0", "posted web:orders/0 at offsets 0 to 2")
}

func TestParkedRecordsWaitForTheEndOfABackfill(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.retention, p.sinks = time.Millisecond, p.numberSink(`refused = "park"`)
	r := p.up()
	p.take(r, b, 0, 1)
	r.detaches("rows", api.DetachOrder{}, "")
	r.passBy(b, 1, 2)
	r.stop()

	p.sinks = p.rowsSink("rows.db", "")
	r = p.up()
	l, lead := r.view()
	ids := l.ParkedIDs("rows")
	if redriven, _ := lead.Term.Redrive(t.Context(), ids); redriven > 0 {
		t.Fatal("a record was redriven into a batch that the sink never gets")
	}
	r.resumeRewound("rows", "")
	r.awaitJoined("rows", 3)
	if _, err := lead.Term.Redrive(t.Context(), ids); err != nil {
		t.Fatal(err)
	}
	r.awaitCaughtUp()
	r.stop()
	p.wantRowsOnce(numbers(0, 3))
}
