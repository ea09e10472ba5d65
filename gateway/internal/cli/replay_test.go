package cli

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/subprocess"
)

// killedSink refuses partition 2. Its rate keeps a run from ending before its kill.
const killedSink = `[sinks.s]
maxRate = %d
mapping.when = 'int(partition == 2 ? value : "1") > 0'
mapping.columns = [{ name = "key", value = 'string(partition) + "@" + string(offset)' }]
%s
`

// TestAReplaySurvivesKills: HARD-CASES 106. Each run is killed once it has noted more refusals,
// which is the step before a batch becomes durable.
func TestAReplaySurvivesKills(t *testing.T) {
	t.Parallel()
	data, contents := fixtureLane(t)
	before := snapshotTree(t, data)
	all := slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(contents))...)))
	refused := slices.Index(all, "2@0")
	kept := slices.Sorted(slices.Values(append([]string{"0@1240", "0@1241", "0@1242"}, all[:refused]...)))
	d := newHarness(t)
	for kind, c := range map[string]struct {
		table string
		read  func() []string
	}{
		"file": {fmt.Sprintf(`{ dir = %q, format = "csv" }`, d.path("out")), func() []string {
			return strings.Fields(strings.ReplaceAll(textOfFiles(d.path("out/batch-*")), "key", ""))
		}},
		"sqlite": {fmt.Sprintf(`{ path = %q, table = "t" }`, d.path("out.db")), func() []string { return replayedRows(t, d.path("out.db")) }},
		"kafka": {
			fmt.Sprintf(`{ brokers = [%q], topic = "again", create = true }`, d.kafka.ListenAddrs()[0]) +
				"\nmapping.value = 'topic'", // one value is too large for Kafka
			func() []string { return d.replayed("again", len(kept), func(r *kgo.Record) []byte { return r.Key }) },
		},
	} {
		list := d.path(kind + ".refused")
		args := []string{"replay", "-c", d.path("forebay.toml"), "--sink", "s", "--data-dir", data, "--from", "1h", "--to", "end", "--refused", list}
		d.configure(fmt.Sprintf(killedSink, 20, kind+" = "+c.table))
		for range 4 {
			had := len(textOfFiles(list))
			cmd := exec.CommandContext(t.Context(), "forebay", args...)
			cmd.Stderr = t.Output()
			run := subprocess.ForTest(t, cmd)
			d.await("more refusals", func() bool { return len(textOfFiles(list)) > had })
			if err := run.Signal(os.Kill); err != nil || run.Wait() == nil {
				t.Fatalf("%s: the run was not killed: %v", kind, err)
			}
		}
		d.configure(fmt.Sprintf(killedSink, 0, kind+" = "+c.table))
		if code, out, say := forebay(t, "", args...); code != exitOK || !strings.Contains(out, "contains 240 refused records") {
			t.Fatalf("%s: exit code %d\n%s%s", kind, code, out, say)
		}
		got := slices.Concat(slices.Sorted(slices.Values(c.read())), slices.Sorted(slices.Values(namesIn(t, textOfFiles(list)))))
		if diff := cmp.Diff(slices.Concat(kept, all[refused:]), got); diff != "" {
			t.Errorf("%s: %s", kind, diff)
		}
	}
	if !maps.Equal(before, snapshotTree(t, data)) {
		t.Error("the data directory has changed")
	}
}

func textOfFiles(pattern string) string {
	var all strings.Builder
	names, _ := filepath.Glob(pattern)
	for _, name := range names {
		text, _ := os.ReadFile(name)
		all.Write(text)
	}
	return all.String()
}

func replayedRows(t *testing.T, path string) []string {
	t.Helper()
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var rows string
	if err := db.QueryRowContext(t.Context(), "SELECT group_concat(key, ' ') FROM t").Scan(&rows); err != nil {
		t.Fatal(err)
	}
	return strings.Fields(rows)
}

// replayed reads a part of at least so many committed records of a topic.
func (d *harness) replayed(topic string, least int, part func(*kgo.Record) []byte) (values []string) {
	d.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(d.kafka.ListenAddrs()...), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		d.t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(d.t.Context(), patience)
	defer cancel()
	for len(values) < least && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { values = append(values, string(part(r))) })
	}
	return values
}

// TestAReplayBesideItsGateway: HARD-CASES 106 and 132.
func TestAReplayBesideItsGateway(t *testing.T) {
	t.Parallel()
	d, posts := newTwoLanes(t), freeAddress(t)
	web := fmt.Sprintf("[receivers.web.http]\nlisten = %q\ntopics = [\"events\"]\n", posts)
	broker := d.kafka.ListenAddrs()[0]
	alias := strings.Replace(broker, "127.0.0.1", "[::ffff:127.0.0.1]", 1)
	kafka := func(broker, topic, group string) string {
		return fmt.Sprintf("kafka = { brokers = [%q], topic = %q, group = %q, create = true }\n", broker, topic, group)
	}
	stop := d.runWith(web + "[sinks.live]\n" + kafka(broker, "copy", "g"))
	for lane, value := range []string{"zero", "one"} {
		d.produceIn(uint32(lane), value)
		d.awaitCursor(uint32(lane), "live", 2)
	}
	replay := func(sink, flags string, wantCode int, want string) string {
		t.Helper()
		d.configure(web + "[sinks.s]\n" + sink)
		code, out, say := forebay(t, "", strings.Fields("replay --sink s --from 2001-01-01 -c "+d.path("forebay.toml")+flags)...)
		if code != wantCode || !strings.Contains(out+say, want) || strings.Contains(say, "adopt") {
			t.Errorf("%s%s: exit code %d, want %d and %q:\n%s%s", sink, flags, code, wantCode, want, out, say)
		}
		return out
	}
	replay(kafka(broker, "copy", "g"), "", exitFailure, "set a new group")
	replay(kafka(alias, "other", "g"), "", exitFailure, "belongs to sink live")
	replay(kafka(alias, "clicks", "loop"), "", exitFailure, "would be consumed again in an endless loop")
	replay(kafka(broker, "copy", "h"), " --to end", exitFailure, "a node is running on")
	replay(kafka(broker, "copy", "h"), " --dry-run", exitOK, "would receive 2 records")
	replay(kafka(broker, "copy", "h"), " -o json", exitOK, `"records": 2,`)

	postTo(t.Context(), http.DefaultClient, "http://"+posts, strings.NewReader("posted"))
	got := d.replayed("copy", 5, func(r *kgo.Record) []byte { return r.Value })
	slices.Sort(got)
	if strings.Join(got, " ") != "one one posted zero zero" {
		t.Errorf("the topic has %q", got)
	}
	stop()
	backup := " --to end --data-dir " + copyData(t, d.path("data"))
	if out := replay(`receivers = ["web"]`+"\nstdout.format = \"raw\"", backup, exitOK, "received 1 record "); out != "posted\n" {
		t.Errorf("the backup's posts are %q", out)
	}

	e := newExtended(t)
	e.configure(spyExample)
	e.says("replay -c FILE --sink a --from 0-1,1-1"+backup, exitOK, "sink a received")
	if _, opened := e.opened.Load(spyOpening{box: "a", guarded: true}); !opened {
		t.Error("the added kind was not opened with its guard")
	}
}
