package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

// stoppedFleet returns three nodes that have formed a cluster and are stopped. Each log of n1
// goes beyond the entry that forms its lane.
func stoppedFleet(t *testing.T) *fleet {
	t.Helper()
	f := formedFleet(t)
	client := apiclient.New(f.http[0], "")
	f.await("each lane to know the sink", func() bool {
		s, err := client.Status(t.Context())
		return err == nil && !slices.ContainsFunc(s.Lanes, func(l api.Lane) bool { return len(l.Sinks) == 0 })
	})
	f.await("n1 to have all entries", func() bool {
		c, err := client.Cluster(t.Context())
		n1, missing := c.Member("n1")
		return err == nil && missing == nil && !slices.ContainsFunc(n1.Lanes, func(l api.MemberLane) bool {
			return l.Behind > 0 || c.Leader(l.Lane) == ""
		})
	})
	for i := range 3 {
		f.stop(i)
	}
	return f
}

// TestARecoveryOfADamagedDiskNamesVerify: the command lists the damage, and leads to a repair.
// The damage is in lane 1, because a command without --lane may find lane 0 by default.
func TestARecoveryOfADamagedDiskNamesVerify(t *testing.T) {
	t.Parallel()
	f := stoppedFleet(t)
	segments, err := filepath.Glob(filepath.Join(f.data(0), "lanes/1/log/*"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	change(t, segments[0], func(text []byte) []byte {
		text[len(text)-1] ^= 4 // in the last entry, so that the log keeps its identity
		return text
	})
	recovery := "echo forebay | forebay operator recover -c " + f.config(0)
	refused := wants(t, exitFailure, recovery)
	for _, command := range commandsIn(refused) {
		if out, code := shell(t, command); code != exitFailure || !strings.Contains(out, "forebay wal repair") {
			t.Errorf("%s\n$ %s\nexit code %d, and no repair is named:\n%s", refused, command, code, out)
		}
	}
	listed := wants(t, exitFailure, only(t, refused, "forebay wal verify --lane 1"))
	told := wants(t, exitFailure, lineWith(t, listed, "forebay wal repair")+" --lose-acknowledged")
	next := wants(t, exitOK, "echo forebay | "+only(t, told, "forebay wal repair"))
	wants(t, exitOK, "echo forebay | "+only(t, next, "forebay operator recover"))
	f.start(0)
	f.says(0, "leading lane=1")
	f.stop(0)
}

// TestALostNodeJSONNamesTheDamagedLane: the repair reads all lanes, whichever one was typed.
func TestALostNodeJSONNamesTheDamagedLane(t *testing.T) {
	t.Parallel()
	f := stoppedFleet(t)
	segments, err := filepath.Glob(filepath.Join(f.data(0), "lanes/1/log/*"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	err = errors.Join(flipped(segments[0]),
		os.Remove(filepath.Join(f.data(0), "node.json")), os.Remove(filepath.Join(f.data(0), "owner")))
	if err != nil {
		t.Fatal(err)
	}
	for _, lane := range []string{"", " --lane 2"} {
		said := wants(t, exitFailure, "forebay wal repair -c "+f.config(0)+lane)
		f.has(wants(t, exitFailure, only(t, said, "forebay wal verify")), "damaged: "+segments[0])
	}
}

// TestStatusWithoutAMajorityNamesRecover: two disks of three are lost.
func TestStatusWithoutAMajorityNamesRecover(t *testing.T) {
	t.Parallel()
	f := formedFleet(t)
	for _, i := range []int{1, 2} {
		f.stop(i)
		if err := os.RemoveAll(f.data(i)); err != nil {
			t.Fatal(err)
		}
	}
	f.awaitProblems(f.http[0], exitErrors, "ERROR Lanes 0, 1, 2 have no leader", "Start n2 again with its existing data directory")
	said := wants(t, exitOK, "forebay status --addr "+f.http[0])
	if strings.Contains(said, "--wait") {
		t.Errorf("nothing returns without a leader: %s", said)
	}
	f.stop(0)
	recovery := strings.Replace(only(t, said, "forebay operator recover"), "FILE", f.config(0), 1)
	wants(t, exitOK, "echo forebay | "+recovery)
	f.start(0, 1, 2)
	f.awaitVoter(0, 1)
	f.awaitVoter(0, 2)
}

// TestAMemberWithoutItsClusterIsRecovered: node.json says that the node is alone, and the log has
// three members. After the command that the start names, the node delivers without [cluster].
func TestAMemberWithoutItsClusterIsRecovered(t *testing.T) {
	t.Parallel()
	f := stoppedFleet(t)
	change(t, filepath.Join(f.data(0), "node.json"), func(text []byte) []byte {
		return []byte(strings.Replace(string(text), "{", `{"alone": true,`, 1))
	})
	if err := os.Rename(f.data(0), f.path("data")); err != nil {
		t.Fatal(err)
	}
	sinks := "[sinks.out.stdout]\n[sinks.files.file]\ndir = \"" + f.path("files") + "\"\n"
	f.configure(sinks)
	wants(t, exitOK, "echo forebay | "+only(t, f.fails(), "forebay operator recover"))
	f.move()
	stop := f.run(sinks)
	f.produce(1, "one")
	f.await("the record in the files", func() bool {
		names, _ := filepath.Glob(f.path("files/batch*"))
		return slices.ContainsFunc(names, func(name string) bool {
			text, err := os.ReadFile(name)
			return err == nil && strings.Contains(string(text), `"partition":1`)
		})
	})
	stop()
}
