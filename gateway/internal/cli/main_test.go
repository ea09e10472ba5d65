package cli

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/rogpeppe/go-internal/testscript"

	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/state"
	"forebay/wal"
)

var update = flag.Bool("update", false, "write the golden texts of the scripts anew")

// TestMain puts the program on the PATH. `make test` has built one in FOREBAY_TEST_BIN, which
// starts faster than a test binary. Otherwise this binary acts as the program, so that -race and
// -cover apply to it.
func TestMain(m *testing.M) {
	// Most tests wait for timers. The command line is parsed later, so it still wins.
	if err := flag.Set("test.parallel", strconv.Itoa(max(6, runtime.GOMAXPROCS(0)))); err != nil {
		panic(err)
	}
	if dir := os.Getenv("FOREBAY_TEST_BIN"); dir != "" {
		// Without this check, the tests could run an installed program.
		if _, err := exec.LookPath(filepath.Join(dir, "forebay")); err != nil {
			panic(err)
		}
		if err := os.Setenv("PATH", dir+string(filepath.ListSeparator)+os.Getenv("PATH")); err != nil {
			panic(err)
		}
		os.Exit(m.Run())
	}
	testscript.Main(m, map[string]func(){"forebay": func() { Main() }})
}

// TestScripts runs the scripts in testdata/script. Each has an operator's commands and their
// expected output.
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Dir: filepath.Join("testdata", "script"), UpdateScripts: *update, RequireUniqueNames: true, RequireExplicitExec: true,
		Setup: func(env *testscript.Env) error {
			env.Setenv("FOREBAY_ADDR", "127.0.0.1:1") // where nobody listens
			env.Setenv("GOGC", os.Getenv("GOGC"))
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){"exits": exits, "fixture": fixture, "cluster": clusterCommand},
	})
}

// exits runs a command that must end with the exit code: exits CODE COMMAND...
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	code := 0
	command := args[1:]
	// exits CODE locked DIR COMMAND... holds the lock of the log in DIR meanwhile.
	if command[0] == "locked" {
		// It waits, because a child of another test shares an earlier lock between fork and exec.
		held, err := wal.Hold(ts.MkAbs(command[1]), patience)
		ts.Check(err)
		defer func() { _ = held.Close() }()
		command = command[2:]
	}
	err = ts.Exec(command[0], command[1:]...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if code != want {
		ts.Fatalf("exit code %d, want %d\n%s%s", code, want, ts.ReadFile("stdout"), ts.ReadFile("stderr"))
	}
}

// fixture makes a data directory with a small log: fixture DIR [WHAT...], as below.
func fixture(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: fixture DIR [WHAT...]")
	}
	lane := filepath.Join(ts.MkAbs(args[0]), "lanes", "0")
	kind, term := smallLog{id: state.LogID{1, 2, 3}, voters: []string{"n1"}}, uint64(2)
	var hurt []string
	for _, what := range args[1:] {
		switch what {
		case "other":
			kind.id[0] = 9
		case "cluster":
			kind.voters = []string{"n1", "n2", "n3"}
		case "alone": // the others were lost, and n1 went on from its disk
			kind.alone = true
		case "grown": // other nodes have joined, and now vote
			kind.grown = true
		case "undelivered": // the sink may have the batch, and the log does not know it
			kind.undelivered = true
		case "older": // the stored term and vote are out of date
			term = 1
		default:
			hurt = append(hurt, what)
		}
	}
	ts.Check(kind.write(lane))
	writeOwner(ts, ts.MkAbs(args[0]), term)
	segments, err := filepath.Glob(filepath.Join(lane, "log", "*"))
	ts.Check(err)
	for _, what := range hurt {
		damage(ts, segments, what)
	}
}

func damage(ts *testscript.TestScript, segments []string, what string) {
	flip := func(path string, at func(size int) int) {
		text, err := os.ReadFile(path)
		ts.Check(err)
		text[at(len(text))] ^= 4
		ts.Check(os.WriteFile(path, text, 0o600))
	}
	switch what {
	case "torn": // the beginning of a frame that was never synced
		f, err := os.OpenFile(segments[len(segments)-1], os.O_APPEND|os.O_WRONLY, 0)
		ts.Check(err)
		_, err = f.Write([]byte("\xff\x01half a frame"))
		ts.Check(errors.Join(err, f.Close()))
	case "damaged": // one flipped bit in the first segment
		flip(segments[0], func(size int) int { return size / 2 })
	case "first": // one flipped bit in the first entry
		flip(segments[0], func(int) int { return 70 })
	case "last": // one flipped bit in the last entry
		flip(segments[len(segments)-1], func(size int) int { return size - 10 })
	case "missing":
		ts.Check(os.Remove(segments[1]))
	case "lost": // the log is gone, and a start has made an empty one
		lane := filepath.Dir(filepath.Dir(segments[0]))
		for _, name := range []string{"log", "segments", "mark"} {
			ts.Check(os.RemoveAll(filepath.Join(lane, name)))
		}
		log, err := wal.Open(wal.Config{Dir: lane})
		ts.Check(err)
		ts.Check(log.Close())
	default:
		ts.Fatalf("unknown fixture %q", what)
	}
}

// writeOwner writes the files that mark a data directory as n1's, and the last term that n1 has
// seen.
func writeOwner(ts *testscript.TestScript, dir string, term uint64) {
	name := filepath.Join(dir, "node.json")
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
		ts.Check(os.WriteFile(name, []byte(`{"version":1,"node":"n1","gateway":"forebay","incarnation":"00112233445566778899aabbccddeeff","lanes":[0]}`), 0o600))
	}
	stable := replicate.StableFile{Dir: filepath.Join(dir, "lanes", "0"), Node: "n1", Gateway: "forebay"}
	_, err := stable.Renew(term, time.Now())
	ts.Check(err)
}

// smallLog is a log with every kind of entry. Its content is the same in each run.
type smallLog struct {
	id                        state.LogID
	voters                    []string
	alone, grown, undelivered bool
}

func (k *smallLog) write(dir string) error {
	log, err := wal.Open(wal.Config{Dir: dir, SegmentSize: 4 << 10})
	if err != nil {
		return err
	}
	const at = 1_700_000_000_000
	id := record.TopicID{15: 7}
	var block record.Buffer
	block.Reset("clicks", id, 2, 100)
	for _, r := range []record.Record{
		{Offset: 100, Timestamp: at, Key: []byte("k"), Value: []byte(`{"page":"<a&b>"}`), Headers: []record.Header{{Key: []byte("h")}, {Key: []byte{0xff}, Value: []byte{}}}},
		{Offset: 103, Timestamp: -1, Value: []byte{}},
	} {
		if err := block.Append(&r); err != nil {
			return err
		}
	}
	var big record.Buffer
	big.Reset("clicks", id, 2, 104)
	if err := big.Append(&record.Record{Offset: 104, Timestamp: at, Value: []byte(strings.Repeat("x", 5000))}); err != nil {
		return err
	}
	seal := func(r *record.Buffer) []byte { return record.NewSealer(record.None).Seal([]*record.Buffer{r}, nil) }
	entries := [][]byte{
		state.Encode(state.Form{LogID: k.id, Gateway: "forebay", Lanes: 1, Node: "n1", At: at}),
		state.Encode(state.Begin{Term: 2, Node: "n1", At: at}),
		state.Encode(state.SinkAdd{Name: "pages", Destination: "file:/pages", At: at}),
		state.Encode(state.Bases{Bases: []record.Base{{Topic: "clicks", TopicID: id, Partition: 2, Next: 100}}, At: at}),
		seal(&block), seal(&big),
		state.Encode(state.Cut{Term: 2, Seq: 1, At: at + 5000}),
		state.Encode(state.Done{Done: record.Done{Sink: "pages", Seq: 1, Attempts: 1, StartedAt: at + 5001, DoneAt: at + 5010}, Term: 2}),
		state.Encode(state.Advance{Advance: record.Advance{Topic: "clicks", TopicID: id, Partition: 2, Base: 105, Next: 110, Reason: record.AdvanceExpired}, At: at}),
	}
	if k.undelivered {
		entries = entries[:7]
	}
	elect := func(voters ...string) []byte {
		var conf raft.Configuration
		for _, v := range voters {
			conf.Servers = append(conf.Servers, raft.Server{ID: raft.ServerID(v), Address: raft.ServerAddress(v)})
		}
		return raft.EncodeConfiguration(conf)
	}
	logs := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: elect(k.voters...)}}
	for i, data := range entries {
		logs = append(logs, &raft.Log{Index: uint64(i) + 2, Term: 2, Type: raft.LogCommand, Data: data})
	}
	if k.alone {
		logs = append(logs, &raft.Log{Index: uint64(len(logs)) + 1, Term: 2, Type: raft.LogConfiguration, Data: elect("n1")})
	}
	if k.grown {
		logs = append(logs, &raft.Log{Index: uint64(len(logs)) + 1, Term: 2, Type: raft.LogConfiguration, Data: elect("n1", "n2", "n3")})
	}
	for _, l := range logs {
		if err = log.StoreLog(l); err != nil {
			break
		}
	}
	return errors.Join(err, log.Close())
}

// Every command has a short description for its parent's list of commands.
func TestEveryCommandSaysWhatItDoes(t *testing.T) {
	root := (&program{}).root()
	for _, c := range root.Commands() {
		for _, sub := range append(c.Commands(), c) {
			if sub.Short == "" {
				t.Errorf("%s says nothing", sub.CommandPath())
			}
		}
	}
}

// TestTheRunbookCanBeTyped: every command in its code blocks exists, and takes those arguments.
func TestTheRunbookCanBeTyped(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "ops", "RUNBOOK.md"))
	if err != nil {
		t.Fatal(err)
	}
	typed, block := 0, false
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "```") {
			block = !block
			continue
		}
		command, ours := strings.CutPrefix(line, "forebay ")
		if !block || !ours {
			continue
		}
		typed++
		c, rest, err := (&program{}).root().Find(strings.Fields(command))
		if err == nil {
			err = c.ParseFlags(rest)
		}
		if err == nil && c.Args != nil {
			err = c.Args(c, c.Flags().Args())
		}
		if err != nil || !c.Runnable() {
			t.Errorf("%s: %v", line, err)
		}
	}
	if typed < 15 {
		t.Errorf("only %d commands were found", typed)
	}
}
