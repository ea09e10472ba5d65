package torture

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"forebay/internal/storage/datadir"
	"forebay/wal"
)

// TestCrashPointsOfARecovery cuts the power in each operation of `forebay operator recover`. A
// start finds the lane unchanged, recovered, or marked as recovering. The command can always be
// run again.
func TestCrashPointsOfARecovery(t *testing.T) {
	needsE2E(t)
	b := newBench(t, 6)
	b.seed = firstSeed(t)
	w := &recoveryWitness{program: built(t), config: filepath.Join(t.TempDir(), "forebay.toml"), before: filepath.Join(b.root, "before")}
	_, err := smallLane(w.before, b.seed)
	text := "[node]\nid = \"n1\"\ngateway = \"" + gateway + "\"\ndataDir = \"${env:DATA}\"\n" +
		"[receiver.kafka]\nbrokers = [\"127.0.0.1:1\"]\ntopics = [\"a\"]\n[sinks.files.stdout]\n"
	own := `{"version":1,"node":"n1","gateway":"` + gateway + `","incarnation":"00000000000000000000000000000000","lanes":[0]}`
	err = errors.Join(err, os.WriteFile(w.config, []byte(text), 0o600), os.WriteFile(filepath.Join(w.before, "node.json"), []byte(own), 0o600))
	after, backing := filepath.Join(b.root, "after"), t.TempDir()
	if err = errors.Join(err, os.CopyFS(after, os.DirFS(w.before)), os.CopyFS(backing, os.DirFS(w.before))); err != nil {
		t.Fatal(err)
	}
	if err = said(w.command(after)); err == nil {
		w.last, err = lastEntry(after)
	}
	if err != nil {
		t.Fatal(err)
	}
	trace := recorded(t, backing, "recover", w.command)
	b.replay(trace, time.Now().Add(budget(t, 4)), w)
	b.finish("recovery", 4)
}

// recoveryWitness knows a lane before a recovery, and its last entry after one.
type recoveryWitness struct {
	program, config, before string
	last                    uint64
}

func (w *recoveryWitness) begin()                                    {}
func (w *recoveryWitness) claim(string) error                        { return nil }
func (w *recoveryWitness) now() (string, uint64, func(string) error) { return "recover", 0, w.judge }

func (w *recoveryWitness) command(data string) *exec.Cmd {
	c := exec.Command(w.program, "operator", "recover", "--yes-recover", gateway, "-c", w.config)
	c.Env = append(os.Environ(), "DATA="+data)
	return c
}

func (w *recoveryWitness) judge(data string) error {
	own, err := datadir.OwnerOf(data)
	if err != nil {
		return err
	}
	if changed := said(exec.Command("diff", "-r", laneDir(w.before), laneDir(data))); changed != nil && !own.Recovering {
		if last, err := lastEntry(data); err != nil || last != w.last {
			return errors.Join(fmt.Errorf("a start would go on from a part of the recovery: the log ends with entry %d, not %d", last, w.last), err, changed)
		}
	}
	if err := said(w.command(data)); err != nil {
		return err
	}
	return said(exec.Command(w.program, "wal", "verify", "--data-dir", data))
}

func lastEntry(data string) (uint64, error) {
	r, err := wal.Inspect(laneDir(data))
	if err != nil {
		return 0, err
	}
	report, err := r.Verify(func(wal.Progress) error { return nil })
	if err != nil {
		return 0, err
	}
	return report.Last, nil
}
