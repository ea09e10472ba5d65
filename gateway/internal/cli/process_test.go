package cli

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"forebay/internal/test/subprocess"
)

// process is the gateway as a process of its own.
type process struct {
	*subprocess.Process
	t *testing.T
}

// process starts the configured gateway. through is a command that wraps it, such as a shell.
func (d *harness) process(stdout, stderr io.Writer, through ...string) *process {
	d.t.Helper()
	args := append(through, "forebay", "run", "-c", d.path("forebay.toml"))
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	return &process{subprocess.ForTest(d.t, cmd), d.t}
}

// stop tells the gateway to end. It returns how long that took, and the process's error.
func (p *process) stop() (time.Duration, error) {
	p.t.Helper()
	began := time.Now()
	if err := p.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
	select {
	case <-p.Done():
		return time.Since(began), p.Wait()
	case <-time.After(patience):
		p.t.Fatal("told to stop, it does not end")
		return 0, nil
	}
}

// A hung reader of the program's log delays no delivery, command or stop. The lines wait for the
// reader.
func TestAReaderOfTheLogThatHangs(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.configure("[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n")
	read, write := narrowPipe(t)
	gateway := d.process(nil, write)
	write.Close()
	d.awaitReady()
	d.chatter("files")
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "files")
	log := make(chan string)
	go func() {
		text, err := io.ReadAll(read)
		log <- string(text)
		_ = err // the pipe is closed when the test ends
	}()
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
	text := <-log
	if paused := strings.Count(text, "sink paused"); paused != 30 || !strings.Contains(text, "forebay is exiting") {
		t.Errorf("%d lines say that the sink was paused:\n%s", paused, text)
	}
}

// TestLinesThatNobodyReadsAreCounted: the log leaves lines out, and the gateway goes on. The
// metric counts them, and the reader gets the same count when it comes back.
func TestLinesThatNobodyReadsAreCounted(t *testing.T) {
	t.Parallel()
	read, write := narrowPipe(t)
	d := newHarness(t)
	d.dir += strings.Repeat("/"+strings.Repeat("x", 200), 15)
	if err := os.MkdirAll(d.dir, 0o750); err != nil {
		t.Fatal(err)
	}
	d.configure(d.textSink())
	gateway := d.process(nil, write)
	write.Close()
	d.awaitReady()
	if n := d.droppedLines(); n != 0 {
		t.Fatalf("%d lines are left out of a log that has room", n)
	}
	// A refused reload logs each unknown key with the long path. Few such lines fill the log.
	var unknown strings.Builder
	for i := range 30 {
		fmt.Fprintf(&unknown, "unknown%d = 1\n", i)
	}
	d.withNode(unknown.String())
	refused := 0
	for ; d.droppedLines() < 3; refused++ {
		if _, _, code := d.command("config reload"); code == exitOK || refused > 100 {
			t.Fatalf("reload %d: exit code %d, and too few lines are left out", refused, code)
		}
	}
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "files")
	if err := read.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	log, kept, missing := bufio.NewReader(read), 0, 0
	for missing == 0 {
		line, err := log.ReadString('\n')
		if err != nil {
			t.Fatalf("no line says that lines are missing: %v", err)
		}
		kept += strings.Count(line, "configuration reload rejected")
		missing = numberIn(t, `dropped process log lines.* lines=(\d+)`, line)
	}
	if counted := d.droppedLines(); missing != counted || kept >= refused || kept+missing < refused {
		t.Errorf("the log has %d of %d refusals, and says that %d lines are missing; the metric says %d", kept, refused, missing, counted)
	}
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
}

// droppedLines is the node's count of the lines that its log has left out.
func (d *harness) droppedLines() int {
	d.t.Helper()
	request, err := http.NewRequestWithContext(d.t.Context(), http.MethodGet, "http://"+d.address+"/metrics", nil)
	if err != nil {
		d.t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		d.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		d.t.Fatal(err)
	}
	return numberIn(d.t, `\nforebay_log_lines_dropped_total (\d+)`, string(text))
}

// numberIn returns the number that the pattern's group matches, or 0 without a match.
func numberIn(t *testing.T, pattern, text string) int {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		return 0
	}
	n, err := strconv.Atoi(found[1])
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// A stop does not wait for the reader of the program's log or of a stdout sink, not even for the
// last line.
func TestTheStopDoesNotWaitForReaders(t *testing.T) {
	d := newHarness(t)
	d.configure("[sinks.out.stdout]\n")
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return bytes.Replace(text, []byte("[node]\n"), []byte("[node]\nstopTimeout = \"2s\"\n"), 1)
	})
	_, out := narrowPipe(t)
	_, log := narrowPipe(t)
	gateway := d.process(out, log)
	out.Close()
	log.Close()
	d.awaitReady()
	d.chatter("out")
	d.produce(0, strings.Repeat("x", 10_000))
	d.awaitSinks("delivering", 1, "out")
	took, err := gateway.stop()
	if took > 10*time.Second || err != nil {
		t.Errorf("it took %s: %v", took, err)
	}
}

// chatter pauses and resumes a sink 30 times. That logs more than a narrow pipe holds.
func (d *harness) chatter(sink string) {
	d.t.Helper()
	for range 30 {
		for _, verb := range []string{"pause", "resume"} {
			if _, errs, code := d.command("sinks " + verb + " " + sink); code != exitOK {
				d.t.Fatalf("%s: exit code %d: %s", verb, code, errs)
			}
		}
	}
}
