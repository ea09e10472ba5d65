package node

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// A crash can separate the removal of a sink from the removal of its values. A later sink with the
// same name must not be affected by those values.
func TestANewSinkIgnoresTheValuesOfARemovedOne(t *testing.T) {
	t.Parallel()
	for key, value := range map[string]string{
		"topics/again": `[{"from":1,"topics":["views"]}]`,
		"was/again":    "older",
	} {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "clicks", "views")
			p := newPlace(t, b, "clicks", "views")
			r := p.up()
			b.produce("clicks", 0, "click")
			b.produce("views", 0, "view")
			r.awaitDelivered("files", 2)
			r.setValue(key, value)
			r.stop()

			p.sinks += p.fileSink("again", `topics = ["clicks"]`)
			r = p.up()
			r.awaitCaughtUp()
			r.stop()
			p.wantValues("again", []string{"click"})
		})
	}
}

// The destination has a batch that the log had not cut when the sink stopped responding. The batch
// that the log cuts later under that number must not count as delivered, even after a rename.
func TestARenamedSinkIsStillJudgedByTheLogThatItWasLeftWith(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	next := p.run(b, 0, 5)
	p.move("files", "away")
	r := p.start()
	r.awaitLead()
	b.produce("clicks", 0, numbers(5, 5)...)
	await.That(t, "another cut", func() bool { l, _ := r.view(); return l.LastSeq() >= next.Seq })
	r.stop()

	foreignBatch := p.path(fmt.Sprintf("away/batch-%d-%020d.jsonl", next.Lane, next.Seq))
	if err := os.WriteFile(foreignBatch, []byte(`{"value":"of a newer log"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.move("away", "files")
	p.sinks = strings.ReplaceAll(p.sinks, "sinks.files", "sinks.renamed")
	r = p.start()
	await.That(t, "the sink to be opened", func() bool {
		s := r.sink("renamed")
		return s.LastError != "" || s.LastSuccess != nil
	})
	if s := r.sink("renamed"); !strings.Contains(s.LastError, sinks.ErrAhead.Error()) {
		t.Errorf("the destination is not reported as ahead: %+v", s)
	}
}

// A crash has left a sink at the log's end, before its cursor was set back to startFrom.
func TestASinkIsNotRenamedBeforeItHasReachedItsStart(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	r := p.up()
	p.take(r, b, 0, 5)
	r.setValue("start/files", "1")
	r.stop()
	p.sinks = strings.ReplaceAll(p.sinks, "sinks.files", "sinks.renamed")
	r = p.start()
	await.That(t, "the node to end or to lead", func() bool {
		_, lead := r.view()
		return lead != nil || len(r.logs.lines("forebay is exiting")) > 0
	})
	r.cancel()
	if err := r.end(); err == nil || !strings.Contains(err.Error(), "cannot be renamed until it has started under that name") {
		t.Errorf("the node ended with: %v", err)
	}
}

// A paused sink is not opened, so nothing would discover the fence again.
func TestARenamedSinkStaysFenced(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	r := p.up()
	if err := r.PauseSink(t.Context(), "files", true); err != nil {
		t.Fatal(err)
	}
	r.setValue("fenced", "files")
	r.stop()
	p.sinks = strings.ReplaceAll(p.sinks, "sinks.files", "sinks.renamed")
	r = p.start()
	r.awaitLead()
	if l, _ := r.view(); destinations.FencedSink(l) != "renamed" {
		t.Errorf("the fenced sink is %q", destinations.FencedSink(l))
	}
}

// A paused sink is not opened, so the log keeps its former name. That name is free nevertheless.
func TestANewSinkCanHaveTheFormerNameOfAPausedOne(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	r := p.up()
	p.take(r, b, 0, 5)
	if err := r.PauseSink(t.Context(), "files", true); err != nil {
		t.Fatal(err)
	}
	r.stop()
	p.sinks = strings.ReplaceAll(p.sinks, "sinks.files", "sinks.renamed")
	p.up().stop()
	p.sinks += fmt.Sprintf("[sinks.files.file]\ndir = %q\nencoding = \"utf8\"\n", p.path("second"))
	r = p.up()
	b.produce("clicks", 0, numbers(5, 5)...)
	r.awaitDelivered("files", 10)
	r.stop()

	r = p.up()
	if err := r.PauseSink(t.Context(), "renamed", false); err != nil {
		t.Fatal(err)
	}
	p.take(r, b, 10, 5)
	r.stop()
	p.wantValues("files", numbers(0, 15))
	p.wantValues("second", numbers(0, 15))
}

func (r *running) setValue(key, value string) {
	r.t.Helper()
	_, lead := r.view()
	if err := lead.Term.Set(r.t.Context(), key, value); err != nil {
		r.t.Fatal(err)
	}
}

// The numbers below the batch at which a sink joined the log belong to the chunks of its backfill.
// The log's batches with those numbers have other records, so a rename must not make them available.
func TestARenamedSinkRemembersWhereItJoinedTheLog(t *testing.T) {
	t.Parallel()
	p, b := placeWithHistory(t, numbers(0, 5)...)
	r := p.up()
	r.awaitNext("clicks", 0, 5)
	p.take(r, b, 5, 5)
	r.stop()
	p.sinks += p.rowsSink("rows.db", backfillsAll)
	r = p.up()
	r.awaitJoined("rows", 10)
	r.stop()

	p.sinks = strings.ReplaceAll(p.sinks, "sinks.rows", "sinks.renamed")
	r = p.up()
	r.refusesRewind("renamed", api.RewindOrder{To: "0-1", DryRun: true}, "earlier records were backfilled from Kafka")
}
