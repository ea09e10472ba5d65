package cli

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/replicate/state"
)

// awaitVoter waits until a node sees another as a voter of every lane, at its present address.
func (f *fleet) awaitVoter(asked, i int) {
	f.t.Helper()
	var last api.Cluster
	defer func() {
		if f.t.Failed() {
			f.t.Logf("n%d said last: %+v", asked+1, last)
		}
	}()
	client, node := apiclient.New(f.http[asked], ""), fmt.Sprintf("n%d", i+1)
	f.await(fmt.Sprintf("%s to vote at %s", node, f.peers[i]), func() bool {
		var err error
		last, err = client.Cluster(f.t.Context())
		return err == nil && slices.ContainsFunc(last.Members, func(m api.Member) bool {
			return m.Node == node && m.Address == f.peers[i] && m.Reachable && m.Votes() == int(last.Lanes)
		})
	})
}

// led repeats a command while it fails because of an election. It then expects this exit code.
func (d *harness) led(want int, command string) (said string) {
	d.t.Helper()
	var code int
	d.await("a leader for "+command, func() bool {
		said, code = shell(d.t, command)
		return code != exitTryAgain
	})
	if code != want {
		d.t.Fatalf("$ %s\nexit code %d, want %d\n%s", command, code, want, said)
	}
	return said
}

// ask types a command of `forebay operator` for a node, and wants this exit code.
func (f *fleet) ask(i, want int, words ...string) string {
	f.t.Helper()
	return f.led(want, "forebay operator "+strings.Join(words, " ")+" --addr "+f.http[i])
}

// formedFleet returns three running nodes that have formed a cluster.
func formedFleet(t *testing.T) *fleet {
	t.Helper()
	f := newFleet(t)
	f.start(0, 1, 2)
	f.awaitVoter(0, 2)
	f.on(0, "forebay operator peers --wait")
	f.await("the roster, which is recorded before the version", func() bool {
		c, err := apiclient.New(f.http[0], "").Cluster(t.Context())
		return err == nil && c.Version == state.Newest.String()
	})
	return f
}

// addFourth starts n4, which no file names, and adds it.
func (f *fleet) addFourth() {
	f.t.Helper()
	f.start(3)
	f.ask(0, exitOK, "add n4", f.peers[3])
	f.awaitVoter(3, 3)
	f.on(0, "forebay operator peers --wait")
}

// correctFiles gives n3 the address that a message names, and restarts the nodes one by one.
func (f *fleet) correctFiles(said string, nodes ...int) {
	f.t.Helper()
	found := regexp.MustCompile(`set n3 to "(.+)" in cluster.peers in every node's configuration file, and restart`).FindStringSubmatch(said)
	if found == nil {
		f.t.Fatalf("it does not say what to correct: %s", said)
	}
	f.peers[2] = found[1]
	for _, i := range nodes {
		f.stop(i)
		f.start(i)
		f.await(fmt.Sprintf("leaders after the restart of n%d", i+1), func() bool {
			c, err := apiclient.New(f.http[i], "").Cluster(f.t.Context())
			return err == nil && c.Leader(0) != "" && c.Leader(1) != "" && c.Leader(2) != ""
		})
	}
}

// has checks that a message contains these words.
func (f *fleet) has(said, words string) {
	f.t.Helper()
	if !strings.Contains(said, words) {
		f.t.Errorf("%q is not in: %s", words, said)
	}
}

// incarnation returns the id of a member's data directory, as n1 knows it.
func (f *fleet) incarnation(node string) string {
	f.t.Helper()
	c, err := apiclient.New(f.http[0], "").Cluster(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	m, err := c.Member(node)
	if err != nil {
		f.t.Fatal(err)
	}
	return m.Incarnation
}

// A member moves to another address by the steps that `operator add` describes.
func TestAMemberGetsAnotherAddress(t *testing.T) {
	t.Parallel()
	t.Run("named in the files", func(t *testing.T) {
		t.Parallel()
		f := formedFleet(t)
		old, address, disk := f.peers[2], freeAddress(t), f.incarnation("n3")
		said := f.ask(0, exitFailure, "add n3", address)
		if len(commandsIn(said)) > 0 {
			t.Errorf("no command moves n3: %s", said)
		}
		f.correctFiles(said, 0, 2, 1)
		f.awaitVoter(0, 2)
		f.awaitVoter(1, 2)
		f.on(0, "forebay operator peers --wait")
		if now := f.incarnation("n3"); now != disk {
			t.Errorf("n3 votes with the data directory %s, and had %s", now, disk)
		}
		f.has(f.ask(0, exitOK, "add n3", address), "n3 at "+address+" is already a member")
		f.has(f.ask(0, exitOK, "add n3", old), "the other nodes connect to n3 at "+address)
		f.has(f.ask(0, exitOK, "replace n3 n3", old), "the other nodes connect to n3 at "+address)
		f.has(f.ask(0, exitFailure, "add n2", address), "is already used by n3")
		f.ask(0, exitOK, "add n4", old) // nobody is there any more
	})
	t.Run("added later", func(t *testing.T) {
		t.Parallel()
		f := formedFleet(t)
		f.addFourth()
		for address, words := range map[string]string{"here": "expected a host and port", f.peers[0]: "is already used by n1"} {
			said, code := shell(t, "forebay operator add n4 "+address+" --addr "+f.http[0])
			if code == exitOK || !strings.Contains(said, words) || len(commandsIn(said)) > 0 {
				t.Errorf("%s: exit code %d: %s", address, code, said)
			}
		}
		f.peers[3] = freeAddress(t)
		f.more[3] = fmt.Sprintf("listen = %q\n", f.peers[3])
		said := f.ask(0, exitFailure, "add n4", f.peers[3])
		f.led(exitOK, only(t, said, "forebay operator replace"))
		f.stop(3)
		f.start(3)
		f.awaitVoter(0, 3)
		f.awaitVoter(1, 3)
	})
	t.Run("added later, and the only one", func(t *testing.T) {
		t.Parallel()
		f := formedFleet(t)
		f.addFourth()
		for i := range 3 {
			f.ask(3, exitOK, fmt.Sprintf("remove n%d --wait", i+1))
			f.stop(i)
		}
		old := f.peers[3]
		f.peers[3] = freeAddress(t)
		said := f.ask(3, exitFailure, "add n4", f.peers[3])
		peers := regexp.MustCompile(`peers = {.*}`)
		if !peers.MatchString(said) || len(commandsIn(said)) > 0 {
			t.Fatal(said)
		}
		f.stop(3)
		change(t, f.config(3), func(text []byte) []byte {
			corrected := peers.ReplaceAllString(string(text), peers.FindString(said))
			return []byte(strings.ReplaceAll(corrected, old, f.peers[3]))
		})
		f.launch(3)
		f.awaitVoter(3, 3)
		f.has(f.ask(3, exitOK, "add n4", f.peers[3]), "is already a member")
	})
}

// A node replaces itself at its recorded address, which need not be its cluster.listen.
func TestANodeReplacesItself(t *testing.T) {
	t.Parallel()
	f := formedFleet(t)
	f.peers[3] = strings.Replace(f.peers[3], "127.0.0.1", "localhost", 1)
	f.addFourth()
	f.has(f.ask(3, exitOK, "replace n4"), "n4 at "+f.peers[3]+" is replacing n4")
}

// TestAReplacedNodeHasLostItsAddress: n4 is at the address that the files give n3. n3 comes back
// at another one, as the messages say.
func TestAReplacedNodeHasLostItsAddress(t *testing.T) {
	t.Parallel()
	f := formedFleet(t)
	f.stop(2)
	address := f.peers[3]
	f.peers[3] = f.peers[2]
	f.more[2], f.more[3] = f.more[3], fmt.Sprintf("listen = %q\n", f.peers[3])
	f.start(3)
	f.ask(0, exitOK, "replace n3 n4", f.peers[3], "--wait")
	f.start(2)
	add := only(t, f.says(2, "is already used by n4"), "forebay operator add")
	if add != "forebay operator add n3 ADDRESS" {
		t.Fatal(add)
	}
	f.stop(2)
	if err := os.RemoveAll(f.data(2)); err != nil {
		t.Fatal(err)
	}
	f.start(2)
	said := f.led(exitOK, strings.Replace(add, "ADDRESS", address, 1)+" --addr "+f.http[0])
	f.has(said, "warning: the other nodes connect to n3 at "+f.peers[3])
	f.correctFiles(said, 0, 1, 3, 2)
	f.awaitVoter(0, 2)
}
