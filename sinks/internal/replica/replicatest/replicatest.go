// Package replicatest drives an SQL sink that copies a database, for the tests of the dialects.
package replicatest

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// Target returns the settings of a copy with a table for each source table.
func Target(replica bool) sqlsink.Target {
	return sqlsink.Target{Table: "{source.table}", Mode: sqlsink.Upsert, Create: true, Absent: sqlsink.Keep, Replica: replica}
}

// Copy is one lane of a sink that unwraps Debezium's events.
type Copy struct {
	Sink sinks.Sink
	// Connector is the source.connector of the events.
	Connector string

	t         *testing.T
	settings  sinks.Settings
	term, seq uint64
}

// New returns a copy whose sink is not open.
func New(t *testing.T, settings sinks.Settings) *Copy {
	c := &Copy{t: t, settings: settings, Connector: "postgresql"}
	c.Sink = c.newSink()
	return c
}

func (c *Copy) newSink() sinks.Sink {
	mapper, err := mapping.Compile(sinks.Mapping{Unwrap: "debezium"})
	sqltest.Must(c.t, err)
	sink, err := c.settings.New(sinks.Env{Mapper: mapper})
	sqltest.Must(c.t, err)
	c.t.Cleanup(func() { _ = sink.Close() })
	return sink
}

// Open replaces the sink as a new leader would, and opens it.
func (c *Copy) Open() *Copy {
	c.t.Helper()
	saved := c.notices().Save()
	sqltest.Must(c.t, c.Sink.Close())
	c.Sink, c.term = c.newSink(), c.term+1
	c.notices().Restore(saved)
	sqltest.Open(c.t, c.Sink, c.term, c.seq+1)
	return c
}

func (c *Copy) notices() *notice.Set { return c.Sink.(notice.Reporter).NoticeSet() }

// Events converts texts such as `c orders 10 "customer":1`, which have an operation, a table, an ID
// and any further fields.
func (c *Copy) Events(changes ...string) (events []record.Record) {
	for i, change := range changes {
		parts := strings.SplitN(change, " ", 4)
		before, after := "null", `{"id":`+strings.Join(parts[2:], ",")+"}"
		if parts[0] == "d" {
			before, after = after, before
		}
		events = append(events, record.Record{
			Topic: parts[1], Offset: int64(i), Key: []byte(`{"id":` + parts[2] + "}"),
			Value: fmt.Appendf(nil, `{"before":%s,"after":%s,"source":{"connector":%q,"table":%q},"op":%q}`, before, after, c.Connector, parts[1], parts[0]),
		})
	}
	return events
}

// Apply delivers a batch of [Copy.Events], and expects no refusal.
func (c *Copy) Apply(changes ...string) {
	c.t.Helper()
	c.seq++
	sqltest.Deliver(c.t, c.Sink, c.term, c.seq, c.Events(changes...))
}

// Refuse delivers one event, and expects a refusal whose reason contains want.
func (c *Copy) Refuse(change, want string) {
	c.t.Helper()
	c.seq++
	Contains(c.t, sqltest.Deliver(c.t, c.Sink, c.term, c.seq, c.Events(change), 0)[0].Reason, want)
}

// Warns waits until the sink has exactly these warnings, each written as "code table".
func (c *Copy) Warns(want ...string) {
	c.t.Helper()
	slices.Sort(want)
	await.Success(c.t, "the warnings", func() error {
		sqltest.Must(c.t, c.Sink.(sinks.Watcher).Watch(c.t.Context()))
		var got []string
		for _, n := range c.notices().List() {
			got = append(got, string(n.Code)+" "+n.Subject.Table)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

func (c *Copy) preflight(r preflight.Request, topics ...string) string {
	var lines strings.Builder
	r.Sink, r.Topics = sqltest.Identity(1, 1).Sink, func() []string { return topics }
	c.newSink().(preflight.Checker).Preflight(c.t.Context(), r, func(r preflight.Result) {
		fmt.Fprintf(&lines, "%s %s %s\n", r.Status, r.Subject, r.Message)
	})
	return lines.String()
}

// Validate returns the results of `forebay validate --connect`, one on each line.
func (c *Copy) Validate(topics ...string) string { return c.preflight(preflight.Request{}, topics...) }

// Prepare returns the output of `forebay sinks prepare`.
func (c *Copy) Prepare() string {
	c.t.Helper()
	var script sqlsink.Script
	results := c.preflight(preflight.WithPreparation(preflight.Request{}, &preflight.Preparation{
		Add: func(comment, sql string) { script = append(script, sqlsink.Statement{Comment: comment, SQL: sql}) },
	}))
	if len(script) == 0 {
		c.t.Fatal(results)
	}
	return script.String()
}

// Cutover extracts the statements from the comments of a script, as the script's own advice would.
func Cutover(script string) string {
	var sql strings.Builder
	for line := range strings.Lines(script) {
		if statement, found := strings.CutPrefix(line, "-- > "); found {
			sql.WriteString(statement)
		}
	}
	return sql.String()
}

// Pipe runs a command-line client with a script as its input, and returns its output.
func Pipe(t *testing.T, script string, command ...string) string {
	t.Helper()
	var output strings.Builder
	client := exec.CommandContext(t.Context(), command[0], command[1:]...)
	client.Stdin, client.Stdout, client.Stderr = strings.NewReader(script), &output, &output
	if err := subprocess.ForTest(t, client).Wait(); err != nil {
		t.Fatalf("%v: %s\n%s", err, &output, script)
	}
	return output.String()
}

// Contains expects each of the parts in a text.
func Contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}
