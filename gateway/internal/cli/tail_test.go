package cli

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

// firstWrite tells when something was written.
type firstWrite struct {
	bytes.Buffer
	seen atomic.Bool
}

func (w *firstWrite) Write(p []byte) (int, error) {
	w.seen.Store(true)
	return w.Buffer.Write(p)
}

// tail starts the command, and returns once it follows. end waits for its stdout and stderr.
func (d *harness) tail(flags string) (end func() string) {
	d.t.Helper()
	var out, notes firstWrite
	code := make(chan int, 1)
	go func() {
		ctx, cancel := context.WithTimeout(d.t.Context(), 4*patience)
		defer cancel()
		code <- (&program{out: &out, err: &notes}).run(ctx, strings.Fields("tail --addr "+d.address+" "+flags))
	}()
	d.await("tail to follow", notes.seen.Load)
	return func() string { return fmt.Sprintf("exit %d\n%s%s", <-code, &out, &notes) }
}

func TestRecordsAreFollowedTracedAndCounted(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.run(fmt.Sprintf(`[sinks.db]
refused = "sink:dead"
sqlite = {path = %q, table = "numbers"}
mapping = {when = 'value != "1"', columns = [{name = "n", value = 'int(value)'}]}
[sinks.dead.file]
dir = %q
`, d.path("db"), d.path("dead")))
	expect := func(got string, patterns ...string) {
		t.Helper()
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(got) || strings.Contains(got, "\x1b") {
				t.Errorf("no %q, or a control character, in:\n%s", pattern, got)
			}
		}
	}
	printed := func(line string) string {
		out, errs, _ := d.command(line)
		return out + errs
	}
	all, rows, letters := d.tail("-n 4"), d.tail("--sink db -n 1"), d.tail("--sink dead -n 1")
	d.produce(0, "1", "\x1b[2J\nx", "2")
	expect(rows(), `^exit 0\n.*"n":2}\n`, "1 filtered out", "clicks/0@1: refused")
	expect(letters(), `"offset":1`)
	d.await("the counts", func() bool { return strings.Contains(printed("status"), "sink db: 1 written and 1 filtered out") })
	expect(printed("trace clicks 0 0"), `db +filtered`, `dead +not routed`)
	expect(printed("trace clicks 0 1"), `db +dead letter +Sent to dead: .*not an integer`, "as a dead letter")
	expect(printed("tail --sink none"), "the configured sinks are db, dead")

	change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte(`!= "1"`), []byte(`!= "2"`), 1) })
	printed("sinks resume db")
	expect(printed("trace clicks 0 2"), `db +filtered .*The current mapping`)

	stop()
	d.start()
	d.produce(1, "3")
	expect(all(), `^exit 0\n.*clicks/0@0  key=k  \[h=v\]  1\n.*"\\x1b\[2J\\nx"\n.*0@2.*\n.*1@0.*3\n`)
}
