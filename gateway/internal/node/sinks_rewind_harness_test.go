package node

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/fakekafka"
)

// tracedSink is a SQLite sink whose rows name their records, in columns with names of their own.
func tracedSink(path, value string) string {
	return fmt.Sprintf(`[sinks.rows]
refused = "park"
[sinks.rows.mapping]
columns = [ { name = "v", value = %q }, { name = "t", value = "topic" }, { name = "p", value = "partition" }, { name = "o", value = "offset" } ]
[sinks.rows.sqlite]
path = %q
table = "rows"
shared = true
`, value, path)
}

const (
	rightValue = "string(value)"
	wrongValue = "'wrong'"
)

// tracedPlace has the sinks files and rows.
func tracedPlace(t *testing.T) (*place, *broker) {
	t.Helper()
	b := newBroker(t, 1, "clicks")
	fakekafka.SetRetention(t, b.cl, "clicks", fakekafka.Century)
	p := reloadablePlace(t, b, "clicks")
	p.sinks += tracedSink(p.path("rows.db"), rightValue)
	return p, b
}

// execute runs statements in rows.db, as an operator would.
func (p *place) execute(statements ...string) {
	p.t.Helper()
	db, err := sql.Open("sqlite", "file:"+p.path("rows.db")+"?_pragma=busy_timeout(60000)")
	if err != nil {
		p.t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	for _, statement := range statements {
		if _, err := db.ExecContext(p.t.Context(), statement); err != nil {
			p.t.Fatalf("%s: %v", statement, err)
		}
	}
}

// patientRows waits for the lock that a sink takes when it is closed or opened, as after a backfill.
const patientRows = "rows.db?_pragma=busy_timeout(60000)"

// wantRowsOnce compares the values in rows.db, in any order. Nothing may be writing.
func (p *place) wantRowsOnce(want []string) {
	p.t.Helper()
	got := p.rows(patientRows)
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		p.t.Errorf("the table has %v, want %v", got, want)
	}
}

// rewindRows repeats the order during an election, as an operator would.
func (r *running) rewindRows(order api.RewindOrder) (done api.SinkRewound) {
	r.t.Helper()
	r.untilLed(func() (err error) {
		done, err = r.RewindSink(r.t.Context(), "rows", order)
		return err
	}, "")
	return done
}

func (r *running) refusesRewind(sink string, order api.RewindOrder, words string) {
	r.t.Helper()
	r.untilLed(func() error { _, err := r.RewindSink(r.t.Context(), sink, order); return err }, words)
}

// resumeRewound wants an error with the words, or none if they are "".
func (r *running) resumeRewound(sink, words string) {
	r.t.Helper()
	r.untilLed(func() error { return r.PauseSink(r.t.Context(), sink, false) }, words)
}

func (r *running) untilLed(try func() error, words string) {
	r.t.Helper()
	var err error
	await.That(r.t, "leaders to answer", func() bool {
		err = try()
		return !errors.Is(err, api.ErrNotLeader) && !errors.Is(err, record.ErrLeadLost)
	})
	if (err == nil) != (words == "") || (err != nil && !strings.Contains(err.Error(), words)) {
		r.t.Fatalf("got %v, want %q", err, words)
	}
}

// stopAfter pauses the sink rows, takes some steps, and stops the node. Each step is durable, so
// that leaves what a crash leaves.
func (r *running) stopAfter(steps func(*destinations.Rewinder) []destinations.Step) {
	r.t.Helper()
	_, lead := r.view()
	s := r.currentSetup()
	err := lead.Changes.WhileClosed(r.t.Context(), s, "rows", func(ctx context.Context) error {
		w, err := s.Destinations.Rewinder(lead.Claim, "rows")
		err = errors.Join(err, lead.Term.PauseSink(ctx, "rows", true))
		for _, step := range steps(w) {
			err = errors.Join(err, step(ctx))
		}
		return err
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.stop()
}
