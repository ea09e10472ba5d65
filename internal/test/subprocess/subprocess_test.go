package subprocess

import (
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"forebay/internal/base/system"
)

func TestMain(m *testing.M) {
	Init()
	goleak.VerifyTestMain(m, goleak.IgnoreCurrent())
}

func TestOutputOutlastsTheExit(t *testing.T) {
	cmd := exec.Command("sh", "-c", "echo last; exit 3")
	p, out := ForTestPiped(t, cmd, &cmd.Stdout)
	if code := p.State().ExitCode(); code != 3 {
		t.Errorf("exit code %d, want 3", code)
	}
	if text, err := io.ReadAll(out); err != nil || string(text) != "last\n" {
		t.Errorf("read %q, %v", text, err)
	}
}

func TestTheEndOfATestKillsItsProcess(t *testing.T) {
	var p *Process
	t.Run("owner", func(t *testing.T) { p = ForTest(t, exec.Command("tail", "-f", "/dev/null")) })
	if !p.Exited() {
		t.Error("the process still runs")
	}
}

func TestKillEndsTheProcessGroup(t *testing.T) {
	cmd := exec.Command("sh", "-c", "tail -f /dev/null & echo; wait")
	cmd.SysProcAttr = system.Child(true)
	p, out := ForTestPiped(t, cmd, &cmd.Stdout)
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	p.Kill()
	// The pipe ends only when tail has ended too.
	if _, err := io.ReadAll(out); err != nil {
		t.Error(err)
	}
}

func TestStartInNamespace(t *testing.T) {
	refused := errors.New("refused")
	cmd := exec.Command("true")
	if _, err := StartInNamespace(cmd, func() error { return refused }); !errors.Is(err, refused) {
		t.Fatalf("error %v, want that of enter", err)
	}
	p, err := StartInNamespace(cmd, func() error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Wait(); err != nil {
		t.Error(err)
	}
}

func TestAFailedRunShowsItsOutput(t *testing.T) {
	err := Run(exec.Command("sh", "-c", "echo reason >&2; exit 1"))
	if err == nil || !strings.Contains(err.Error(), "reason") {
		t.Errorf("error %v", err)
	}
}
