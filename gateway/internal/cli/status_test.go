package cli

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/terminal"
)

// awaitProblems waits until status, at 80 columns, begins with problems that contain the words. It
// returns the commands that they name.
func (d *harness) awaitProblems(address string, code int, words ...string) []string {
	d.t.Helper()
	var top, last string
	defer func() {
		if d.t.Failed() {
			d.t.Log(last)
		}
	}()
	d.await(fmt.Sprintf("status to begin with %q", words), func() bool {
		var got int
		if got, last = d.statusHere(address); got != code || !containsAll(last, words) {
			return false
		}
		last, got = shell(d.t, "COLUMNS=80 forebay status --check --addr "+address)
		top, _, _ = strings.Cut(last, "\n\ngateway ")
		top = strings.Join(strings.Fields(top), " ")
		return got == code && containsAll(top, words) && strings.HasPrefix(top, words[0])
	})
	for line := range strings.Lines(last) {
		if terminal.Width(line) > 81 && !strings.HasPrefix(strings.TrimSpace(line), "`") && len(strings.Fields(line)) > 1 {
			d.t.Errorf("wider than the terminal: %s", line)
		}
	}
	commands := commandsIn(top)
	if len(commands) == 0 {
		d.t.Fatal("no command helps")
	}
	return commands
}

// statusHere runs `status --check` in this process. A wait starts the program only once this looks
// right, because each start costs tens of milliseconds.
func (d *harness) statusHere(address string) (code int, text string) {
	code, out, said := forebay(d.t, "", "status", "--check", "--addr", address)
	return code, out + said
}

// containsAll tells whether a text contains each phrase, wherever its lines are broken.
func containsAll(text string, phrases []string) bool {
	text = strings.Join(strings.Fields(text), " ")
	return !slices.ContainsFunc(phrases, func(p string) bool { return !strings.Contains(text, p) })
}

func (d *harness) allIsWell(address string) {
	d.t.Helper()
	d.await("status to find nothing wrong", func() bool {
		if code, _ := d.statusHere(address); code != exitOK {
			return false
		}
		out, code := shell(d.t, "forebay status --check --addr "+address)
		return code == exitOK && strings.HasPrefix(out, "gateway ")
	})
}

func TestStatusBeginsWithABlockedSink(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.run(fmt.Sprintf("[sinks.files.file]\ndir = %q\n[sinks.files.mapping]\nvalue = 'split(value, \"|\")[1]'\n", d.path("files")))
	d.allIsWell(d.address)
	d.produce(0, "no second part")
	help := d.awaitProblems(d.address, exitErrors, "ERROR Sink files is blocked (1 batch and", "record clicks/0@0")
	wants(t, exitOK, help[len(help)-1])
	if _, _, code := d.command("status"); code != exitOK {
		t.Errorf("without --check the exit code is %d", code)
	}
	if reasons, err := d.client.Ready(t.Context()); err != nil || len(reasons) > 0 {
		t.Errorf("the node does its part, and is not ready: %v %v", reasons, err)
	}
}

func TestStatusBeginsWithAFullLog(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.configure(fmt.Sprintf("[sinks.files.file]\ndir = %q\n", d.path("files")))
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return []byte(strings.Replace(string(text), "[wal]", "[wal]\nmaxBytes = \"64MiB\"", 1))
	})
	gateway := d.process(nil, nil)
	d.awaitReady()
	wants(t, exitOK, "forebay sinks pause files --addr "+d.address)
	d.awaitProblems(d.address, exitWarnings, "WARNING Sink files is paused")
	noise := make([]byte, 900_000)
	for range 100 {
		_, _ = rand.Read(noise)
		d.produce(0, string(noise))
	}
	for _, command := range d.awaitProblems(d.address, exitErrors, "ERROR Ingestion is paused: the log is full", "Sink files is preventing the log from releasing old batches") {
		wants(t, exitOK, command)
	}
	d.await("the intake to go on", func() bool { return d.next(0) == 100 })
	d.allIsWell(d.address)
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
}

func TestStatusBeginsWithADeadNode(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	kill := func(i int) { f.running[i].Kill() }
	f.start(0, 1, 2)
	f.allIsWell(f.http[0])
	kill(2)
	help := f.awaitProblems(f.http[0], exitWarnings, "WARNING Node n3 ("+f.peers[2]+")", "unreachable", "Start n3 again")
	kill(1)
	f.awaitProblems(f.http[0], exitErrors, "ERROR Lanes 0, 1, 2 have no leader", "n2 and n3 are unreachable")
	if all := rowOf(t, wants(t, exitOK, "forebay status --addr "+f.http[0]), "all"); all[len(all)-5] != "-" {
		t.Errorf("a lag that nobody knows: %q", all)
	}
	f.start(1, 2)
	wants(t, exitOK, help[0])
	f.allIsWell(f.http[0])
}

func TestStatusBeginsWithAForeignGroup(t *testing.T) {
	t.Parallel()
	first := newHarness(t)
	first.run("[sinks.out.stdout]\n")
	second := *first
	second.dir = t.TempDir()
	second.move()
	second.configure("[sinks.out.stdout]\n")
	gateway := second.process(nil, nil)
	help := second.awaitProblems(second.address, exitErrors, "ERROR Kafka receiver", "is in use by another gateway", "set receiver.kafka.group")
	wants(t, exitOK, help[0])
	first.allIsWell(first.address)
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
}

// `status --watch` shows a node that does not answer as the problem, and goes on.
func TestWatchOutlivesTheNode(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	ctx, interrupt := context.WithTimeout(t.Context(), 2*time.Minute)
	defer interrupt()
	frames, out := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- (&program{out: out, err: out}).run(ctx, []string{"status", "--watch", "--addr", d.address})
		_ = out.Close()
	}()
	lines := bufio.NewScanner(frames)
	shows := func(start string) {
		t.Helper()
		for lines.Scan() {
			if strings.HasPrefix(lines.Text(), start) {
				return
			}
		}
		t.Fatalf("it never showed %q", start)
	}
	shows("ERROR    cannot reach a Forebay node")
	d.run("[sinks.out.stdout]\n")
	shows("ready")
	interrupt()
	_, _ = io.Copy(io.Discard, frames)
	if code := <-ended; code != exitOK {
		t.Errorf("exit code %d", code)
	}
}
