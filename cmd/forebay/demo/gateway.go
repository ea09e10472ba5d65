package demo

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"forebay/internal/api/apiclient"
	"forebay/internal/base/retry"
	"forebay/internal/base/system"
)

// pollInterval is how often the demo checks a condition that it waits for.
const pollInterval = 50 * time.Millisecond

// gateway is a `forebay run` in its own process, so that it can be killed.
type gateway struct {
	name, program, dir, address string
	client                      *apiclient.Client
	// listen is the address of the HTTP receiver.
	listen string

	process *exec.Cmd
	ended   chan error // gets the outcome when the process is gone
}

func (g *gateway) config() string { return filepath.Join(g.dir, "forebay.toml") }
func (g *gateway) log() string    { return filepath.Join(g.dir, "gateway.log") }

// start starts the process, in its own process group so that only the demo gets Ctrl-C.
//
// Linux ends the process when the thread that started it ends. So start keeps that thread, and the
// gateway never outlives the demo. On macOS it outlives a demo that gets SIGKILL.
func (g *gateway) start() error {
	log, err := os.OpenFile(g.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	process := exec.Command(g.program, "run", "--config", g.config())
	process.Stdout, process.Stderr = log, log
	process.SysProcAttr = system.Child(true)
	started, ended := make(chan error), make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer log.Close()
		err := process.Start()
		started <- err
		if err == nil {
			ended <- process.Wait()
		}
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("starting the gateway: %w", err)
	}
	g.process, g.ended = process, ended
	return nil
}

// kill ends the process like a power cut, except that the page cache survives.
func (g *gateway) kill() {
	_ = g.process.Process.Kill()
	_ = <-g.ended
}

// terminate asks the process to end gracefully.
func (g *gateway) terminate() { _ = g.process.Process.Signal(syscall.SIGTERM) }

// stop waits for the process to end. Call terminate first.
func (g *gateway) stop() error {
	if err := <-g.ended; err != nil {
		return fmt.Errorf("the gateway exited with an error (%w); see its log output in %s", err, g.log())
	}
	return nil
}

// died returns an error if the process has ended by itself.
func (g *gateway) died() error {
	select {
	case err := <-g.ended:
		g.ended <- err
		if err == nil {
			return fmt.Errorf("the gateway exited unexpectedly with status 0; see its log output in %s", g.log())
		}
		return fmt.Errorf("the gateway exited unexpectedly (%w); see its log output in %s", err, g.log())
	default:
		return nil
	}
}

// ready waits until the gateway is ready.
func (g *gateway) ready(ctx context.Context) error {
	for {
		if reasons, err := g.client.Ready(ctx); err == nil && len(reasons) == 0 {
			return nil
		}
		if err := g.died(); err != nil {
			return err
		}
		if retry.Sleep(ctx, pollInterval) != nil {
			return context.Cause(ctx)
		}
	}
}
