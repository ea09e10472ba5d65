package replay

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/replicate/state"
	"forebay/sinks/file"
	"forebay/sinks/sqlite"
	"forebay/sinks/stdout"
	"forebay/wal"
)

// usedKinds returns only the kinds of sink that these tests configure, so that no other is linked.
func usedKinds() config.Kinds { return config.BuiltIn(file.Kind(), sqlite.Kind(), stdout.Kind()) }

var midnight = time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)

func hour(n uint64) int64 { return midnight.Add(time.Duration(n) * time.Hour).UnixMilli() }

// The sink "s" in its kinds. The mapping refuses the value 3 while it is strict.
const (
	toFiles  = `sinks.s.file = { dir = "DIR/out", format = "raw" }` + "\n"
	toStdout = `sinks.s.stdout.format = "raw"` + "\n"
	toTable  = `sinks.s.sqlite = { path = "DIR/out.db", table = "t" }
sinks.s.mapping.columns = [{ name = "v", value = "value" }]
`
	strict = `sinks.s.mapping.when = 'int(value == "3" ? "x" : value) > 0'` + "\n"
)

// world is a log of one lane. Batch n has the value n, and was cut at n o'clock. Batches 1 to 5
// are delivered, 6 is cut, and 7 is open.
type world struct {
	t      *testing.T
	dir    string
	log    *wal.Log
	now    time.Time
	stdout bytes.Buffer
	// The next runs get these. after is called with the batches that a run has written.
	refused     string
	dry         bool
	asDelivered bool
	after       func(written uint64, interrupt func())
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, dir: t.TempDir(), now: midnight.Add(7 * time.Hour)}
	t.Setenv("HOME", w.dir)
	t.Setenv("XDG_CACHE_HOME", w.path("cache"))
	lane := datadir.LanePath(w.path("data"), 0)
	w.must(os.MkdirAll(lane, 0o700))
	var err error
	w.log, err = wal.Open(wal.Config{Dir: lane, Logger: slog.New(slog.DiscardHandler)})
	w.must(err)
	t.Cleanup(func() { w.must(w.log.Close()) })
	entries := []any{
		state.Form{LogID: state.LogID{1}, Gateway: "g", Lanes: 1, Node: "n", At: hour(0)},
		state.Begin{Term: 1, Node: "n", At: hour(0)},
		state.Bases{At: hour(0), Bases: []record.Base{{Topic: "t", TopicID: record.TopicID{1}, Next: 1}}},
		state.SinkAdd{Name: "live", Destination: "file:" + w.path("live"), At: hour(0)},
	}
	for seq := uint64(1); seq <= 6; seq++ {
		entries = append(entries, w.block(seq), state.Cut{Term: 1, Seq: seq, At: hour(seq)})
		if seq <= 5 {
			entries = append(entries, done(seq))
		}
	}
	w.append(append(entries, w.block(7))...)
	return w
}

func done(seq uint64) state.Done {
	return state.Done{Term: 1, Done: record.Done{Sink: "live", Seq: seq, Attempts: 1, StartedAt: hour(6), DoneAt: hour(6)}}
}

func (w *world) path(name string) string { return filepath.Join(w.dir, name) }

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) block(n uint64) []byte {
	var run record.Buffer
	run.Reset("t", record.TopicID{1}, 0, int64(n))
	w.must(run.Append(&record.Record{Offset: int64(n), Value: fmt.Append(nil, n)}))
	return record.NewSealer(record.None).Seal([]*record.Buffer{&run}, nil)
}

func (w *world) append(entries ...any) {
	last, err := w.log.LastIndex()
	w.must(err)
	var logs []*raft.Log
	for i, e := range entries {
		data, isBlock := e.([]byte)
		if !isBlock {
			data = state.Encode(e)
		}
		logs = append(logs, &raft.Log{Index: last + 1 + uint64(i), Term: 1, Data: data})
	}
	w.must(w.log.StoreLogs(logs))
}

func (w *world) release(seq uint64) { w.append(state.Release{Term: 1, Seq: seq, At: hour(7)}) }

// run replays, and expects an error that contains fails, or none for "". Each run takes a day.
func (w *world) run(sink string, r Range, fails string) *Result {
	w.t.Helper()
	text := "node.dataDir = \"DIR/elsewhere\"\nreceiver.kafka = { brokers = [\"127.0.0.1:1\"], topics = [\"t\", \"u\"] }\n" + sink
	w.must(os.WriteFile(w.path("f.toml"), []byte(strings.ReplaceAll(text, "DIR", w.dir)), 0o600))
	file, err := config.Load(w.path("f.toml"), usedKinds())
	w.must(err)
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	now, after := w.now, w.after
	w.now, w.after = now.Add(24*time.Hour), nil
	w.stdout.Reset()
	res, err := Run(ctx, Config{
		File: file, Sink: "s", DataDir: w.path("data"), Range: r, Refused: w.refused, DryRun: w.dry,
		AsDelivered: w.asDelivered, Now: now, Stdout: &w.stdout,
		Say: func(line string) { w.t.Log(line) },
		Progress: func(c Counts) {
			if after != nil {
				after(c.Written, cancel)
			}
		},
	})
	if (err == nil) != (fails == "") || (err != nil && !strings.Contains(err.Error(), fails)) {
		w.t.Errorf("%v: got the error %v, want %q", r, err, fails)
	}
	return res
}

// wantValues compares what the files, the table and the last run's stdout hold.
func (w *world) wantValues(want string) {
	w.t.Helper()
	got := strings.Fields(w.stdout.String())
	files, _ := filepath.Glob(w.path("out/batch-*"))
	for _, name := range files {
		text, err := os.ReadFile(name)
		w.must(err)
		got = append(got, strings.Fields(string(text))...)
	}
	if _, err := os.Stat(w.path("out.db")); err == nil {
		db, err := sql.Open("sqlite", w.path("out.db"))
		w.must(err)
		defer db.Close()
		var rows string
		w.must(db.QueryRowContext(w.t.Context(), "SELECT group_concat(v, ' ') FROM t").Scan(&rows))
		got = append(got, strings.Fields(rows)...)
	}
	if !slices.Equal(got, strings.Fields(want)) {
		w.t.Errorf("the destination has %v, want %s", got, want)
	}
}
