package torture

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/internal/test/faultfs"
)

// command is an offline repair: the damage, and the command line that repairs it.
type command struct {
	name string
	hurt func(rng *rand.Rand, lane string) error
	args []string
	// back says that the command restores the lane. Otherwise the result must equal that of an
	// undisturbed run.
	back bool
}

// TestCrashPointsOfTheCommands cuts the power in each operation of the commands that change a
// stopped log. Running the command again must give the same log as an uninterrupted run. Nothing
// that the command removed from the log may be lost.
func TestCrashPointsOfTheCommands(t *testing.T) {
	needsE2E(t)
	program, share := built(t), budget(t, 12)
	deadline := time.Now().Add(share)
	b := newBench(t, 6)
	for b.seed = firstSeed(t); !b.over(deadline); b.seed++ {
		base := filepath.Join(b.root, fmt.Sprint("base-", b.seed))
		last, err := smallLane(base, b.seed)
		if err != nil {
			t.Fatal(err)
		}
		export := filepath.Join(b.root, fmt.Sprint("export-", b.seed))
		if out, err := exec.CommandContext(t.Context(), program, "wal", "export", "--data-dir", base, export).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		all := []command{
			{"repair", tornTail, []string{"repair"}, true},
			{"vote", badVote, []string{"repair"}, true},
			{"import", badSegments, []string{"import", export}, true},
			{"lose", badSegments, []string{"repair", "--lose-acknowledged", "--yes-lose", gateway}, false},
			{"sink has", func(*rand.Rand, string) error { return nil }, []string{"repair", "--yes-lose", gateway, "--sink-has", fmt.Sprintf("%s=0-%d", sink, last)}, false},
		}
		for i := range all { // run every command, even after the deadline
			b.interrupt(program, base, &all[i], share/8)
		}
	}
	b.finish("commands", 8)
	for _, phase := range []string{"repair", "vote", "import", "lose", "sink has"} {
		if b.phases[phase] == 0 {
			t.Errorf("no crash state of %s", phase)
		}
	}
}

// TestAnEndThatCannotBeRead: after a power cut the mark is old, and the bytes after it are
// unreadable. The number of lost batches is unknown, so repair takes the operator's word for what
// the sink has.
func TestAnEndThatCannotBeRead(t *testing.T) {
	needsE2E(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	base := filepath.Join(t.TempDir(), "base")
	last, err := smallLane(base, firstSeed(t))
	must(err)
	mark := filepath.Join(laneDir(base), "mark")
	old, err := os.ReadFile(mark)
	must(err)
	marked, end, err := lastSegment(base)
	must(err)
	l, err := lead(laneDir(base), time.Hour)
	must(err)
	last++
	p, _ := l.Position(topic, 0)
	must(l.take(p.Next, p.Next+30)) // larger than a page
	must(l.term.Cut(l.ctx, last, time.Now().UnixMilli()))
	must(errors.Join(l.end(), os.WriteFile(mark, old, 0o600)))

	disk := faultyDisk(t, base)
	name, size, err := lastSegment(base)
	must(err)
	bad := faultfs.Rule{Path: name, Op: faultfs.OpRead, Len: size}
	if name == marked {
		bad.Off = (end + 4095) / 4096 * 4096
	}
	rule, err := disk.Inject(bad)
	must(err)
	must(said(exec.CommandContext(t.Context(), built(t), "wal", "repair", "--data-dir", disk.Dir(),
		"--lose-acknowledged", "--yes-lose", gateway, "--sink-has", fmt.Sprintf("%s=0-%d", sink, last))))
	rule.Remove()
	l, err = lead(laneDir(disk.Dir()), time.Hour)
	must(err)
	if k, _ := l.Sink(sink); k.Cursor <= last || l.LastSeq() < last {
		t.Errorf("the last batch is %d, the sink has all before %d, and had %d", l.LastSeq(), k.Cursor, last)
	}
	must(l.end())
}

// lastSegment returns the name and the size of the segment that is being written.
func lastSegment(data string) (string, int64, error) {
	segments, err := filepath.Glob(filepath.Join(laneDir(data), "log", "*"))
	if err != nil {
		return "", 0, err
	}
	info, err := os.Stat(segments[len(segments)-1])
	if err != nil {
		return "", 0, err
	}
	return info.Name(), info.Size(), nil
}

// built returns the path of the compiled program.
func built(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "forebay")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, "forebay/cmd/forebay").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

// interrupt damages a copy of a lane, records the command that repairs it, and checks the crash
// states of that recording.
func (b *bench) interrupt(program, base string, c *command, share time.Duration) {
	b.t.Helper()
	must := func(err error) {
		b.t.Helper()
		if err != nil {
			b.t.Fatalf("seed %d, %s: %v", b.seed, c.name, err)
		}
	}
	w := &commandWitness{c: c, program: program, want: base}
	for try := uint64(0); ; try++ {
		w.hurt = filepath.Join(b.root, fmt.Sprintf("hurt-%d-%s-%d", b.seed, c.name, try))
		must(os.CopyFS(w.hurt, os.DirFS(base)))
		must(c.hurt(rand.New(rand.NewPCG(b.seed, 21+try)), laneDir(w.hurt)))
		if c.back {
			break
		}
		w.want = w.hurt + "-mended"
		must(os.CopyFS(w.want, os.DirFS(w.hurt)))
		err := w.run(w.want)
		if err == nil {
			break
		}
		if try == 9 || !strings.Contains(err.Error(), "the damage cannot be repaired in place") {
			must(err)
		}
	}
	var err error
	w.sight, err = seeLane(w.want)
	must(err)
	backing := b.t.TempDir()
	must(os.CopyFS(backing, os.DirFS(w.hurt)))
	trace := recorded(b.t, backing, fmt.Sprintf("%s-%d", c.name, b.seed), func(dir string) *exec.Cmd { return w.command(dir) })
	b.replay(trace, time.Now().Add(share), w)
	b.wait()
}

// commandWitness knows the expected result of a command.
type commandWitness struct {
	c          *command
	program    string
	hurt, want string
	sight      string
}

func (w *commandWitness) begin()             {}
func (w *commandWitness) claim(string) error { return nil }

func (w *commandWitness) now() (string, uint64, func(string) error) {
	var claim uint64 // differs by command, so equal states of two commands are both tried
	for _, c := range w.hurt {
		claim = claim*31 + uint64(c)
	}
	return w.c.name, claim, w.judge
}

func (w *commandWitness) command(data string) *exec.Cmd {
	return exec.Command(w.program, append(append([]string{"wal"}, w.c.args...), "--data-dir", data)...)
}

func (w *commandWitness) run(data string) error { return said(w.command(data)) }

// said runs a command; the error has what it printed.
func said(c *exec.Cmd) error {
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w: %s", c.Args[1:], err, out)
	}
	return nil
}

// judge runs the command again, and checks the result.
func (w *commandWitness) judge(data string) error {
	if err := w.run(data); err != nil {
		return err
	}
	if err := said(exec.Command(w.program, "wal", "verify", "--data-dir", data)); err != nil {
		return err
	}
	if err := nothingLost(w.hurt, data); err != nil {
		return err
	}
	sight, err := seeLane(data)
	if err == nil && sight != w.sight {
		err = fmt.Errorf("the lane is\n%s\nand was to be\n%s", sight, w.sight)
	}
	return err
}

// nothingLost checks that each original segment still exists byte for byte, in its place or in
// quarantine. The last segment is exempt, because it may have grown or lost a torn tail.
func nothingLost(hurt, data string) error {
	var kept [][]byte
	err := filepath.WalkDir(laneDir(data), func(p string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(p)
		kept = append(kept, b)
		return err
	})
	if err != nil {
		return err
	}
	segments, err := filepath.Glob(filepath.Join(laneDir(hurt), "log", "*"))
	if err != nil {
		return err
	}
	for i, name := range segments {
		b, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		found := i == len(segments)-1
		for _, k := range kept {
			found = found || bytes.Equal(k, b)
		}
		if !found {
			return fmt.Errorf("%s is neither in its place nor in quarantine", filepath.Base(name))
		}
	}
	return nil
}

func laneDir(data string) string { return filepath.Join(data, "lanes", "0") }

// smallLane makes a lane with some segments and snapshots, and returns its last batch. The sink
// has only some of the batches.
func smallLane(data string, seed uint64) (last uint64, err error) {
	if err := os.MkdirAll(laneDir(data), 0o750); err != nil {
		return 0, err
	}
	if err := os.WriteFile(filepath.Join(data, "node.json"), []byte(`{"version":1,"node":"n1","gateway":"`+gateway+`"}`), 0o600); err != nil {
		return 0, err
	}
	l, err := lead(laneDir(data), time.Hour)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, l.end()) }()
	if err := l.term.AddSink(l.ctx, sink, "d", false); err != nil {
		return 0, err
	}
	if err := l.term.SetBases(l.ctx, []record.Base{{Topic: topic, TopicID: topicID}}); err != nil {
		return 0, err
	}
	rng := rand.New(rand.NewPCG(seed, 20))
	next := int64(0)
	for range 10 + rng.IntN(8) {
		for range 1 + rng.IntN(4) {
			to := next + 1 + rng.Int64N(12)
			if err := l.take(next, to); err != nil {
				return 0, err
			}
			next = to
		}
		last++
		if err := l.term.Cut(l.ctx, last, time.Now().UnixMilli()); err != nil {
			return 0, err
		}
		if last > 4 {
			if err := l.term.Done(l.ctx, record.Done{Sink: sink, Seq: last - 4, Attempts: 1}); err != nil {
				return 0, err
			}
		}
	}
	return last, nil
}

// take appends the records with the offsets [next, to).
func (l *leading) take(next, to int64) error {
	b, err := block(next, to)
	if err != nil {
		return err
	}
	appended := make(chan error, 1)
	if err := l.term.Append(l.ctx, b, func(err error) { appended <- err }); err != nil {
		return err
	}
	return <-appended
}

// seeLane opens a copy of a lane, and tells what a sink and a receiver see of it.
func seeLane(data string) (string, error) {
	copied := data + "-seen"
	defer os.RemoveAll(copied)
	if err := os.CopyFS(copied, os.DirFS(data)); err != nil {
		return "", err
	}
	l, err := lead(laneDir(copied), time.Hour)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	p, _ := l.Position(topic, 0)
	k, _ := l.Sink(sink)
	fmt.Fprintf(&text, "next %d, cursor %d, batches %d to %d, %d records not cut\n", p.Next, k.Cursor, l.FirstSeq(), l.LastSeq(), l.Open().Records)
	for _, b := range l.Batches(0, 1000) {
		sum, err := sumOf(l, b.ID.Seq, func(*record.Record) error { return nil })
		fmt.Fprintf(&text, "batch %d: %s %v\n", b.ID.Seq, sum, err)
	}
	return text.String(), l.end()
}

func tornTail(rng *rand.Rand, lane string) error {
	names, err := filepath.Glob(filepath.Join(lane, "log", "*"))
	if err != nil {
		return err
	}
	f, err := os.OpenFile(names[len(names)-1], os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(noise(rng, 1+rng.IntN(2000)))
	return errors.Join(err, f.Close())
}

// badVote overwrites the file of Raft's term and vote with noise, or removes it, and tears the
// log's tail.
func badVote(rng *rand.Rand, lane string) error {
	path := filepath.Join(lane, "stable.db")
	err := os.Remove(path)
	if rng.IntN(3) > 0 {
		err = os.WriteFile(path, noise(rng, 1+rng.IntN(40_000)), 0o600)
	}
	return errors.Join(err, tornTail(rng, lane))
}

// badSegments flips a byte in one or two segments, or removes one.
func badSegments(rng *rand.Rand, lane string) error {
	names, err := filepath.Glob(filepath.Join(lane, "log", "*"))
	if err != nil {
		return err
	}
	for range 1 + rng.IntN(2) {
		name := names[rng.IntN(len(names))]
		b, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if len(b) == 0 {
			continue
		}
		b[rng.IntN(len(b))] ^= 16
		if err := os.WriteFile(name, b, 0o640); err != nil {
			return err
		}
	}
	return nil
}
