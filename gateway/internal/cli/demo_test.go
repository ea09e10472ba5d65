package cli

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestDemoCrash plays a short demo with kills in mid-stream. The demo must prove that every record
// arrived once and that the totals are right.
func TestDemoCrash(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: the demo with its crashes takes about 15 s")
	}
	t.Parallel()
	program, err := exec.LookPath("forebay") // TestMain has put it on the PATH
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		args   []string
		said   map[string]int
		config string
		lanes  int
	}{
		"a node by itself": {
			[]string{"--crashes", "3", "--for", "6s"},
			map[string]int{
				`(?m)^ *\d+\.\ds  kill -9: killed the gateway`:                          3,
				`(?m)restarted the gateway: ready after .*, and resuming from its log$`: 3,
			},
			"forebay.toml", 1,
		},
		"a cluster": {
			[]string{"--crashes", "2", "--for", "6s", "--nodes", "3"},
			map[string]int{
				`(?m)^ *\d+\.\ds  kill -9: killed n[12], which led `:                      2,
				`(?m)restarted n[12]: voting in every lane again .* after it was killed$`: 2,
			},
			"n2/forebay.toml", 3,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "demo")
			text := playDemo(t, program, append(c.args, "--crash", "--rate", "2000", "--dir", dir, "--listen", freeAddresses(t, 1)[0])...)
			c.said[`(?m)verified: \d+ records in \d+ files, each exactly once, in order and unchanged$`] = 1
			c.said[`(?m)verified: the popularity totals of \d+ pages match the producer's own totals$`] = 1
			for pattern, times := range c.said {
				if got := len(regexp.MustCompile(pattern).FindAllString(text, -1)); got != times {
					t.Errorf("%q is there %d times, want %d", pattern, got, times)
				}
			}
			for lane := range c.lanes {
				batch := fmt.Sprintf(`batch %d-\d{20}: \d+ records, delivered to both sinks .* after it was cut`, lane)
				if !regexp.MustCompile(batch).MatchString(text) {
					t.Errorf("no batch of lane %d is shown", lane)
				}
			}
			// Other commands must understand the directory that the demo leaves.
			verify := exec.CommandContext(t.Context(), program, "wal", "verify", "-c", filepath.Join(dir, c.config))
			if text, err := verify.CombinedOutput(); err != nil || !strings.Contains(string(text), "intact") {
				t.Errorf("wal verify: %v\n%s", err, text)
			}
			if t.Failed() {
				t.Logf("the demo said:\n%s", text)
			}
		})
	}
}

// The demo itself demands that the first audit fails and the second passes.
func TestDemoReplay(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: the story takes about 10 s")
	}
	t.Parallel()
	text := playDemo(t, "forebay", "--replay", "--rate", "300", "--listen", freeAddresses(t, 1)[0])
	story := `(?s)config reload.*differs.*sinks rewind visits --to 0-.* --apply.*deleting [1-9].*equal.*verified: the visits table`
	if !regexp.MustCompile(story).MatchString(text) {
		t.Errorf("the demo said:\n%s", text)
	}
}

// playDemo runs the demo to its end, and gives what it said.
func playDemo(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, append([]string{"demo"}, args...)...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.WaitDelay = time.Second
	if err := cmd.Run(); err != nil || errs.Len() > 0 {
		t.Fatalf("%v\n%s%s", err, out.String(), errs.String())
	}
	return out.String()
}

// The demo refuses a directory that is not empty, because the files are somebody else's.
func TestDemoInADirectoryThatIsNotEmpty(t *testing.T) {
	d := t.TempDir()
	if err := exec.Command("touch", filepath.Join(d, "mine")).Run(); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	code := (&program{out: &out, err: &errs}).run(t.Context(), []string{"demo", "--dir", d})
	if code != exitFailure || errs.String() != "forebay: "+d+" is not empty: the demo requires an empty directory\n" {
		t.Errorf("exit code %d: %s", code, errs.String())
	}
}
