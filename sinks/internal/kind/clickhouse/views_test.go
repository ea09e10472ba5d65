package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

// view makes a materialized view, and returns its name. SOURCE stands for the table in the query.
func (d *database) view(t *testing.T, from, to *Settings, query string) string {
	t.Helper()
	name := to.Table + "_view"
	d.sql(t, "CREATE MATERIALIZED VIEW %s TO %s AS %s", name, to.Table, strings.ReplaceAll(query, "SOURCE", from.Table))
	return name
}

func (d *database) views(t *testing.T) {
	t.Run("Queries", d.viewQueries)
	t.Run("Chain", d.viewChain)
	t.Run("Partitions", d.viewPartitions)
	t.Run("Tokens", d.viewTokens)
	t.Run("Unchecked", d.uncheckedView)
	t.Run("Choices", d.viewChoices)
	t.Run("MissingDictionary", d.missingDictionary)
}

// Each view takes "1" and "2", and fails on "x". No table drops a repeat.
func (d *database) viewQueries(t *testing.T) {
	for name, c := range map[string]struct{ target, query string }{
		"expression":   {"n Int32", "SELECT toInt32(s) AS n FROM SOURCE"},
		"conversion":   {"n Int32", "SELECT SOURCE.s AS n FROM SOURCE WHERE s != 'FROM SOURCE'"},
		"null":         {"n Int32", "SELECT toInt32OrNull(x.s) AS n FROM SOURCE x"},
		"default":      {"n Int32", "SELECT toInt32(copy) AS n FROM SOURCE"},
		"materialized": {"n Int32", "WITH c AS (SELECT low FROM SOURCE) SELECT sum(toInt32(low)) AS n FROM c GROUP BY low"},
		"join":         {"n Int32", "SELECT toInt32(s) AS n FROM SOURCE AS a CROSS JOIN system.one AS b"},
		"nested":       {"n Int32", "SELECT toInt32(s) AS n FROM SOURCE LEFT ARRAY JOIN items WHERE items.a = 0"},
		"column":       {"n String, m UInt8 MATERIALIZED toUInt8(n)", "SELECT s AS n FROM SOURCE"},
		"constraint":   {"n String, CONSTRAINT c CHECK NOT has(['x', ')'], n)", "SELECT s AS n FROM SOURCE"},
		"index":        {"n String, INDEX i toUInt8(n) TYPE minmax", "SELECT s AS n FROM SOURCE"},
	} {
		t.Run(name, func(t *testing.T) {
			s := d.create(t, "s String, copy LowCardinality(String) DEFAULT s, low String MATERIALIZED lower(copy), items Nested(a UInt8)", plain)
			target := d.create(t, c.target, plain)
			sink := bulktest.Open(t, s, fields())
			d.view(t, s, target, c.query)
			bulktest.Deliver(t, sink, bulktest.Batch(1, `{"s":"1"}`, `{"s":"x"}`, `{"s":"2","copy":"2"}`), bulktest.Refused{1: "_view"})
			bulktest.Equal(t, "rows", d.sql(t, "SELECT s FROM %s ORDER BY s", s.Table), "1\n2")
			d.holds(t, target, "1 2")
		})
	}
}

func (d *database) viewChain(t *testing.T) {
	s := d.create(t, "n String", plain)
	middle, last := d.create(t, "n String", plain), d.create(t, "n Int32", "MergeTree ORDER BY intDiv(1, n)")
	d.view(t, s, middle, "SELECT * FROM SOURCE WHERE n != 'left-out'")
	name := d.view(t, middle, last, "SELECT n FROM SOURCE WHERE toInt32(n) < 9")
	sink := bulktest.Open(t, s, fields())
	b := bulktest.Batch(1, `{"n":"1"}`, `{"n":"left-out"}`, `{"n":"x"}`, `{"n":"0"}`)
	bulktest.Deliver(t, sink, b, bulktest.Refused{2: "Cannot parse", 3: "Division by zero"})
	d.sql(t, "DROP VIEW %s", name)
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":"x"}`), nil)
	d.holds(t, s, "1 left-out x")
	d.holds(t, middle, "1 x")
	d.holds(t, last, "1")
}

func (d *database) viewPartitions(t *testing.T) {
	s, target := d.create(t, "n UInt8", plain), d.create(t, "n UInt8", plain+" PARTITION BY n")
	d.view(t, s, target, "SELECT n FROM SOURCE")
	s.Settings = map[string]string{"max_partitions_per_insert_block": "2"}
	s.Compression = bulk.Zstd
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), bulktest.Batch(1, `{"n":1}`, `{"n":2}`, `{"n":3}`), nil)
	d.holds(t, s, "1 2 3")
	d.holds(t, target, "1 2 3")
}

func (d *database) viewTokens(t *testing.T) {
	s := d.create(t, "n UInt8", heeding)
	d.sql(t, "CREATE MATERIALIZED VIEW takings ENGINE = SummingMergeTree ORDER BY k AS SELECT 1 AS k, sum(n) AS total FROM %s", s.Table)
	sink := bulktest.Open(t, s, fields())
	warns(t, sink, "takings")
	_, statement, _ := strings.Cut(bulktest.Notices(sink)[0], "Run ")
	d.sql(t, "%s", statement)

	s.User, s.Password, s.CheckViews = "writer", "secret", false
	for _, seq := range []uint64{1, 1, 2} {
		sink = bulktest.Open(t, s, fields())
		warns(t, sink, "")
		bulktest.Deliver(t, sink, bulktest.Batch(seq, `{"n":100}`), nil)
	}
	bulktest.Equal(t, "total", d.sql(t, "SELECT sum(total) FROM takings"), "200")
	s.Settings = map[string]string{viewTokensSetting: "0"}
	warns(t, bulktest.Open(t, s, fields()), "tokens are not passed to views")
}

func (d *database) uncheckedView(t *testing.T) {
	s := d.create(t, "n String", plain)
	name := d.view(t, s, d.create(t, "m UInt8", plain), "SELECT toUInt8(n) AS m FROM SOURCE")
	why := "before they are inserted: this ClickHouse version is too old"
	if !d.old {
		s.User, s.Password = "writer", "secret"
		why = "CREATE TEMPORARY TABLE"
	}
	sink := bulktest.Open(t, s, fields())
	warns(t, sink, why)
	b := bulktest.Batch(1, `{"n":"1"}`, `{"n":"x"}`)
	for range 3 {
		bulktest.Waits(t, sink, b, "until you alter or drop the view")
		bulktest.Check(t, sink.Close())
		bulktest.Check(t, sink.Open(t.Context(), sinktest.Identity(1, 1)))
	}
	d.holds(t, s, "1 x")
	d.sql(t, "DROP TABLE %s", name)
	bulktest.Deliver(t, sink, b, nil)
}

func (d *database) viewChoices(t *testing.T) {
	s := d.create(t, "n String", heeding)
	d.view(t, s, d.create(t, "m UInt8", heeding), "SELECT toUInt8(n) AS m FROM SOURCE")
	b := bulktest.Batch(1, `{"n":"1"}`, `{"n":"x"}`)
	s.CheckViews = false
	bulktest.Waits(t, bulktest.Open(t, s, fields()), b, "failed: ClickHouse error 6")
	s.CheckViews = true
	s.Settings = map[string]string{viewErrorsSetting: "1"}
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, nil)
	d.holds(t, s, "1 x")

	s = d.create(t, "n String", heeding)
	d.view(t, s, d.create(t, "n String", heeding), "SELECT n FROM SOURCE WHERE n IN (SELECT n FROM SOURCE)")
	warns(t, bulktest.Open(t, s, fields()), "exactly once")
}

func (d *database) missingDictionary(t *testing.T) {
	d.sql(t, "CREATE DICTIONARY names (id UInt64, name String) PRIMARY KEY id SOURCE(NULL()) LAYOUT(FLAT()) LIFETIME(0)")
	viewed := d.create(t, "n UInt64", plain)
	d.view(t, viewed, d.create(t, "name String", plain), "SELECT dictGet('default.names', 'name', n) AS name FROM SOURCE")
	all := []sinks.Sink{bulktest.Open(t, viewed, fields())}
	for _, how := range []string{"MATERIALIZED", "DEFAULT"} {
		s := d.create(t, "n UInt64, name String "+how+" dictGet('default.names', 'name', n)", plain)
		all = append(all, bulktest.Open(t, s, fields()))
	}
	d.sql(t, "DROP DICTIONARY names SETTINGS check_table_dependencies = 0")
	for _, sink := range all {
		bulktest.Waits(t, sink, bulktest.Batch(1, `{"n":1}`, `{"n":2}`), "error 36")
	}
}

// trying sends each request to the trial.
type trying struct{ *sink }

func (k trying) Send(ctx context.Context, p *bulk.Piece) error { return k.try(ctx, p) }

func openTrial(t *testing.T, s *Settings) sinks.Sink {
	t.Helper()
	k := bulktest.Make(t, s, fields()).(*sink)
	k.Sink = bulk.New(bulk.Config{Client: k.server.client, Protocol: trying{k}, Mapper: k.mapper, Prepare: k.prepare})
	bulktest.Check(t, k.Open(t.Context(), sinktest.Identity(1, 1)))
	return k
}

func (d *database) trial(t *testing.T) {
	s := d.create(t, "n UInt8, s String DEFAULT '1', m UInt8 DEFAULT toUInt8(s), j JSON, pattern String, "+
		"found UInt8 MATERIALIZED match(s, pattern), CONSTRAINT lucky CHECK n != 13", "MergeTree PARTITION BY intDiv(1, n) ORDER BY n")
	b := bulktest.Batch(1, "{\"n\":1,\"j\":{\n}}", `{"n":13}`, `{"n":0}`, `{"n":1,"s":"x"}`, `{"n":1,"s":"x","m":1}`, `{"n":1,"j":5}`)
	bulktest.Deliver(t, openTrial(t, s), b, bulktest.Refused{1: "lucky", 2: "by zero", 3: "Cannot parse", 5: "JSON"})
	verdict := func(sink sinks.Sink) bulk.Verdict {
		err := sink.Deliver(t.Context(), bulktest.Batch(1, `{"n":1,"pattern":"("}`), sinktest.Accept)
		bulktest.Says(t, err, "")
		return bulk.VerdictOf(err)
	}
	bulktest.Equal(t, "the verdict of the INSERT", verdict(bulktest.Open(t, s, fields())), bulk.Unexplained)
	bulktest.Equal(t, "the verdict of the trial", verdict(openTrial(t, s)), bulk.Unexplained)
	s.User, s.Password = "writer", "secret"
	bulktest.Equal(t, "the verdict without the privilege", verdict(openTrial(t, s)), bulk.Failed)
	d.holds(t, s, "")
}

// The server has no Keeper, so a relay calls the table replicated.
func (d *database) expiry(t *testing.T) {
	relay := bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		answer := httptest.NewRecorder()
		bulktest.Proxy(d.Addr).ServeHTTP(answer, r)
		w.WriteHeader(answer.Code)
		fmt.Fprint(w, strings.ReplaceAll(answer.Body.String(), `"MergeTree`, `"ReplicatedMergeTree`))
	})
	for age, words := range map[time.Duration]string{time.Minute: "", 2 * time.Hour: "tokens expire after 1h"} {
		s := d.create(t, "n UInt8", heeding)
		s.URL = relay
		sink := bulktest.Open(t, s, fields())
		b := bulktest.Batch(1, `{"n":1}`)
		b.CutAt = time.Now().Add(-age).UnixMilli()
		bulktest.Deliver(t, sink, b, nil)
		bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":1}`), nil) // old, but surely new to the table
		warns(t, sink, words)
		warns(t, bulktest.Restart(t, sink, s, fields()), words)
	}
}

func TestTheOutageOfAViewRepeatsAnInsertOnlyAFewTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const days = 48 * time.Hour
		var r repeats
		sent := 0
		for range days / time.Minute {
			if r.permit("token") == nil {
				sent++
				r.noteMaybeSent(time.Now())
				r.hold("token", errors.New("no memory"), true)
			}
			time.Sleep(time.Minute)
		}
		bulktest.Equal(t, "inserts", sent, maxViewFailures)
		bulktest.Equal(t, "time in doubt", r.age(), days)
		r.finish()
		bulktest.Check(t, r.permit("token"))
	})
}

func TestVerdicts(t *testing.T) {
	for answer, want := range map[string]bulk.Verdict{
		"Code: 241. DB::Exception: memory limit exceeded":                  bulk.Failed,
		"Code: 252. DB::Exception: Too many parts":                         bulk.Failed,
		"Code: 516. DB::Exception: Authentication failed":                  bulk.Failed,
		"Code: 32. DB::Exception: Attempt to read after eof":               bulk.Unexplained,
		"Code: 32. DB::Exception: Attempt to read after eof: Cannot parse": bulk.Rejected,
		"Code: 4711. DB::Exception: something new":                         bulk.Unexplained,
	} {
		err := judge(&bulk.StatusError{Code: http.StatusInternalServerError, Body: []byte(answer)})
		bulktest.Equal(t, answer, bulk.VerdictOf(err), want)
	}
}
