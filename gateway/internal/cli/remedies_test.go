package cli

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Messages name the commands that help, in backquotes. Each test in the remedies files provokes a
// message, takes the commands out of it, and types them as they are printed.

var named = regexp.MustCompile("`(forebay [^`]+)`")

// commandsIn returns the commands that a message names.
func commandsIn(message string) []string {
	var commands []string
	for _, found := range named.FindAllStringSubmatch(message, -1) {
		commands = append(commands, found[1])
	}
	return commands
}

// shell runs a command line in a shell, and returns its output. The shell works in another
// directory than the test, as an operator's would.
func shell(t *testing.T, command string) (out string, code int) {
	t.Helper()
	sh := exec.CommandContext(bounded(t), "sh", "-c", command)
	sh.Dir = t.TempDir()
	sh.WaitDelay = patience // a child of the killed shell may keep the pipe open
	text, err := sh.CombinedOutput()
	if sh.ProcessState == nil {
		t.Fatal(err)
	}
	return string(text), sh.ProcessState.ExitCode()
}

// fails runs the gateway, which must end by itself, and gives the last line of its log.
func (d *harness) fails() string {
	d.t.Helper()
	d.anywhere()
	var log bytes.Buffer
	if code := (&program{out: &log, err: &log}).run(bounded(d.t), []string{"run", "-c", d.path("forebay.toml")}); code != exitFailure {
		d.t.Fatalf("run ended with %d:\n%s", code, log.String())
	}
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	return lines[len(lines)-1]
}

// TestADataDirectoryThatLostItsNodeJSON is repaired by the command that the start names. Waiting
// records are delivered, and none twice.
func TestADataDirectoryThatLostItsNodeJSON(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.dir = filepath.Join(d.dir, "a place") // which a shell would take for two words
	if err := os.Mkdir(d.dir, 0o750); err != nil {
		t.Fatal(err)
	}
	sink := "[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n"
	seq := uint64(1)
	for _, c := range []struct {
		name string
		hurt func(path string) error
		copy bool
	}{
		{"gone", os.Remove, true},
		{"gone with its copy", os.Remove, false},
		{"emptied", func(path string) error { return os.Truncate(path, 0) }, true},
		{"torn, without a copy", func(path string) error { return os.Truncate(path, 40) }, false},
	} {
		d.move()
		stop := d.run(sink)
		if _, errs, code := d.command("sinks pause files"); code != exitOK {
			t.Fatal(errs)
		}
		d.produce(0, c.name)
		d.awaitSinks("paused", seq, "files")
		d.await("the record to be in the log", func() bool { return d.next(0) == int64(seq) })
		stop()
		if err := c.hurt(d.path("data/node.json")); err != nil {
			t.Fatal(err)
		}
		if !c.copy {
			if err := os.Remove(d.path("data/owner")); err != nil {
				t.Fatal(err)
			}
		}
		message := d.fails()
		commands := commandsIn(message)
		if len(commands) != 1 || strings.Contains(message, "start over") || strings.Contains(message, "move") {
			t.Fatalf("%s: %s", c.name, message)
		}
		if out, code := shell(t, commands[0]); code != exitOK || !strings.Contains(out, "recreated node.json") {
			t.Fatalf("%s: exit code %d\n%s", c.name, code, out)
		}
		d.move()
		stop = d.run(sink)
		if _, errs, code := d.command("sinks resume files"); code != exitOK {
			t.Fatal(errs)
		}
		seq++
		d.awaitSinks("idle", seq, "files")
		stop()
	}
}

// next returns the next offset that the log expects for a partition.
func (d *harness) next(partition int32) int64 {
	status, err := d.client.Status(d.t.Context())
	if err != nil || len(status.Lanes) == 0 {
		return -1
	}
	for _, p := range status.Lanes[0].Partitions {
		if p.Partition == partition {
			return p.Next
		}
	}
	return -1
}

// statusNames waits until status names a command with that beginning, and returns it.
func (d *harness) statusNames(begins string) string {
	d.t.Helper()
	var status string
	defer func() {
		if d.t.Failed() {
			d.t.Log(status)
		}
	}()
	d.await("status to name "+begins, func() bool {
		status, _, _ = d.command("status")
		return strings.Contains(status, "`"+begins)
	})
	return only(d.t, status, begins)
}

// types runs a command that must name this node, and must succeed.
func (d *harness) types(command string) string {
	d.t.Helper()
	return wants(d.t, exitOK, d.addressed(command))
}

// addressed returns a command that must name this node. Without the address it would go to
// whatever listens at the default one.
func (d *harness) addressed(command string) string {
	d.t.Helper()
	if !strings.Contains(command, " --addr "+d.address) {
		d.t.Fatalf("the command does not name the node at %s: %s", d.address, command)
	}
	return command
}

// logged starts the configured gateway as a process, whose log goes to a file.
func (d *harness) logged() *process {
	d.t.Helper()
	log, err := os.Create(d.path("forebay.log"))
	if err != nil {
		d.t.Fatal(err)
	}
	defer log.Close()
	return d.process(nil, log)
}

// logLine returns the first whole line with these words in the log of logged, or "".
func (d *harness) logLine(words string) string {
	d.t.Helper()
	text, err := os.ReadFile(d.path("forebay.log"))
	if err != nil {
		d.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, words) && strings.HasSuffix(line, "\n") {
			return line
		}
	}
	return ""
}
