package cli

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"forebay/internal/test/subprocess"
)

// fleet is the processes of one cluster. n1 to n3 form it, and n4 may join.
type fleet struct {
	*harness
	http, peers [4]string
	more        [4]string // lines of [cluster]
	node        [4]string // lines of [node]
	wal         [4]string // lines of [wal]
	running     [4]*process
}

func newFleet(t *testing.T) *fleet {
	t.Helper()
	f := &fleet{harness: newHarness(t)}
	for i := range f.http {
		f.http[i], f.peers[i] = freeAddress(t), freeAddress(t)
	}
	f.more[3] = fmt.Sprintf("listen = %q\n", f.peers[3])
	t.Cleanup(func() {
		for i := range f.running {
			if text, err := os.ReadFile(f.log(i)); t.Failed() && err == nil {
				t.Logf("log of n%d:\n%s", i+1, text[max(0, len(text)-6000):])
			}
		}
	})
	return f
}

func (f *fleet) config(i int) string { return f.path(fmt.Sprintf("n%d.toml", i+1)) }
func (f *fleet) data(i int) string   { return f.path(fmt.Sprintf("n%d", i+1)) }

// start starts a node, whose log goes to a file.
func (f *fleet) start(which ...int) {
	f.t.Helper()
	for _, i := range which {
		text := fmt.Sprintf(`[node]
id = "n%d"
dataDir = %q
http = %q
%s[wal]
minFree = "1MiB"
%s
[cluster]
insecure = true
peers = { n1 = %q, n2 = %q, n3 = %q }
%s
[receiver.kafka]
brokers = [%q]
topics = ["clicks"]
[sinks.out.stdout]
`, i+1, f.data(i), f.http[i], f.node[i], f.wal[i], f.peers[0], f.peers[1], f.peers[2], f.more[i], f.kafka.ListenAddrs()[0])
		if err := os.WriteFile(f.config(i), []byte(text), 0o600); err != nil {
			f.t.Fatal(err)
		}
		f.launch(i)
	}
}

// launch starts a node with its file as it is.
func (f *fleet) launch(i int) {
	f.t.Helper()
	log, err := os.OpenFile(f.log(i), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		f.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command("forebay", "run", "-c", f.config(i))
	cmd.Stderr = log
	f.running[i] = &process{subprocess.ForTest(f.t, cmd), f.t}
}

func (f *fleet) log(i int) string { return f.data(i) + ".log" }

// stop ends a node.
func (f *fleet) stop(i int) {
	f.t.Helper()
	if _, err := f.running[i].stop(); err != nil {
		f.t.Errorf("n%d ended with %v", i+1, err)
	}
}

// says waits until the log of a node has a whole line with these words, and gives it.
func (f *fleet) says(i int, words string) (line string) {
	f.t.Helper()
	f.await(fmt.Sprintf("n%d to say %q", i+1, words), func() bool {
		text, err := os.ReadFile(f.log(i))
		if err != nil {
			f.t.Fatal(err)
		}
		for said := range strings.Lines(string(text)) {
			if strings.Contains(said, words) && strings.HasSuffix(said, "\n") {
				line = said
			}
		}
		return line != ""
	})
	return line
}

// on types a command on the machine of a node, and wants it to succeed.
func (f *fleet) on(i int, command string) string {
	f.t.Helper()
	return wants(f.t, exitOK, "export FOREBAY_ADDR="+f.http[i]+"; "+command)
}

// ends waits until a node has ended by itself, and gives its last line.
func (f *fleet) ends(i int) string {
	f.t.Helper()
	line := f.says(i, "forebay is exiting")
	<-f.running[i].Done()
	return line
}

// TestRemediesInACluster: a node is not let in, is a member already, or has lost something.
func TestRemediesInACluster(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	f.start(0, 1, 2)
	f.await("the first node to listen", func() bool {
		conn, err := net.Dial("tcp", f.http[0])
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	})
	f.on(0, "forebay operator peers --wait")
	t.Run("a node that is no member", f.takenIn)
	t.Run("no node.json, and no copy of it", f.identityLost)
	t.Run("other lanes", f.otherLanes)
	t.Run("damage", f.damaged)
	t.Run("the others are lost", f.othersLost)
	f.stop(2)
}

// takenIn starts a fourth node, which waits and names the command that adds it. Each refusal after
// that names another command, with the address of the node that was asked.
func (f *fleet) takenIn(t *testing.T) {
	f.start(3)
	add := only(t, f.says(3, "forebay operator add"), "forebay operator add")
	if shown := f.awaitProblems(f.http[3], exitErrors, "ERROR Not ready:", "operator add"); !slices.Contains(shown, add) {
		t.Errorf("status names %q, the log %q", shown, add)
	}
	if said := f.on(0, add); !strings.Contains(said, "`forebay operator peers`") {
		t.Errorf("%s: %s", add, said)
	}
	f.on(0, "forebay operator peers --wait")
	said := wants(t, exitFailure, fmt.Sprintf("forebay operator add n4 127.0.0.1:1 --addr %s", f.http[1]))
	if same := only(t, said, "forebay operator replace"); same != "forebay operator replace n4 n4 127.0.0.1:1 --addr "+f.http[1] {
		t.Error(said)
	}
	said = wants(t, exitFailure, fmt.Sprintf("forebay operator replace n4 n1 %s --addr %s", f.peers[0], f.http[1]))
	wants(t, exitOK, only(t, said, "forebay operator remove")+" --wait")
	f.stop(3)
}

// identityLost deletes the identity files of n3. The others see a new data directory, and add n3
// again.
func (f *fleet) identityLost(t *testing.T) {
	f.stop(2)
	for _, name := range []string{"node.json", "owner"} {
		if err := os.Remove(filepath.Join(f.data(2), name)); err != nil {
			t.Fatal(err)
		}
	}
	f.start(2)
	next := wants(t, exitOK, only(t, f.ends(2), "forebay wal repair"))
	f.start(2)
	f.on(2, only(t, next, "forebay operator peers"))
}

// otherLanes starts n3 with a wrong cluster.lanes, and then sets the value that the error names.
func (f *fleet) otherLanes(t *testing.T) {
	f.stop(2)
	f.more[2] = "lanes = 5\n"
	f.start(2)
	_, right, found := strings.Cut(f.ends(2), "Remove that key, or set it to ")
	if !found {
		t.Fatal("it does not say what to set")
	}
	f.more[2] = "lanes = " + right[:1] + "\n"
	f.start(2)
	f.on(2, "forebay operator peers --wait")
}

// damaged checks that a node that stops at damage names the key for automatic repair, and the
// commands for a repair by hand.
func (f *fleet) damaged(t *testing.T) {
	f.stop(2)
	f.wal[2] = `onCorruption = "stop"`
	if err := os.Truncate(filepath.Join(f.data(2), "lanes/1/stable.db"), 0); err != nil {
		t.Fatal(err)
	}
	f.start(2)
	told := wants(t, exitFailure, only(t, f.ends(2), "forebay wal repair"))
	if !strings.Contains(told, `wal.onCorruption = "repair"`) {
		t.Error(told)
	}
	f.wal[2] = `onCorruption = "repair"`
	f.start(2)
	f.on(2, only(t, told, "forebay operator peers"))

	f.stop(2)
	f.wal[2] = `onCorruption = "stop"`
	segments, err := filepath.Glob(filepath.Join(f.data(2), "lanes/1/log/*"))
	if err != nil || flipped(segments[0]) != nil {
		t.Fatal(segments, err)
	}
	f.start(2)
	listed := wants(t, exitFailure, only(t, f.ends(2), "forebay wal verify"))
	told = wants(t, exitFailure, lineWith(t, listed, "forebay wal repair")+" --lose-acknowledged")
	export := strings.Replace(only(t, told, "forebay wal export"), "FILE", f.config(0), 1)
	said := wants(t, exitOK, export+" && "+only(t, told, "forebay wal import"))
	wants(t, exitOK, only(t, said, "forebay wal verify"))
	f.start(2)
	f.on(2, "forebay operator peers --wait")
}

// othersLost covers the case that n3 is the last node, and is damaged as well.
func (f *fleet) othersLost(t *testing.T) {
	for i := range 3 {
		f.stop(i)
	}
	segments, err := filepath.Glob(filepath.Join(f.data(2), "lanes/0/log/*"))
	if err != nil || flipped(segments[0]) != nil {
		t.Fatal(segments, err)
	}
	told := wants(t, exitFailure, "forebay wal repair -c "+f.config(2)+" --lose-acknowledged")
	next := wants(t, exitOK, "echo forebay | "+only(t, told, "forebay wal repair"))
	if only(t, next, "forebay operator recover") != only(t, told, "forebay operator recover") {
		t.Errorf("%s\n%s", told, next)
	}
	said := wants(t, exitOK, "echo forebay | "+only(t, next, "forebay operator recover"))
	if only(t, said, "forebay run") != "forebay run -c "+f.config(2) {
		t.Error(said)
	}
	f.start(2)
	f.says(2, "leading lane=0")
}
