// Package subprocess starts, monitors and kills the child processes of tests and benchmarks. On
// Linux, a child is killed when the test process exits, for whatever reason.
//
// A command that needs its own process group or user must obtain its SysProcAttr from
// [system.Child].
package subprocess

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"forebay/internal/base/system"
)

// Process is a child that has started. It is safe for concurrent use.
type Process struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error // set before done is closed
}

func newProcess(cmd *exec.Cmd) *Process {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = system.Child(false)
	}
	return &Process{cmd: cmd, done: make(chan struct{})}
}

func (p *Process) reap() {
	p.err = p.cmd.Wait()
	close(p.done)
}

// Start starts a command, which the caller must end. The exit closes the pipes of cmd.StdoutPipe
// and cmd.StderrPipe even if they are unread, so use [ForTestPiped] in their place.
func Start(cmd *exec.Cmd) (*Process, error) {
	p := newProcess(cmd)
	if err := system.Start(cmd); err != nil {
		return nil, err
	}
	go p.reap()
	return p, nil
}

// StartInNamespace is [Start] from a thread of its own, which enter moves into a namespace.
func StartInNamespace(cmd *exec.Cmd, enter func() error) (*Process, error) {
	p := newProcess(cmd)
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends after the child
		err := enter()
		if err == nil {
			err = cmd.Start()
		}
		started <- err
		if err == nil {
			p.reap()
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// Run runs a command to its end. An error includes what the program has printed.
func Run(cmd *exec.Cmd) error {
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	p, err := Start(cmd)
	if err != nil {
		return err
	}
	if err := p.Wait(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd.Args[0], err, &out)
	}
	return nil
}

// PID returns the process id. Another process may have it after the exit.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done is closed when the process has exited and its output is copied.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exited reports whether [Process.Done] is closed.
func (p *Process) Exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Wait waits for the exit, and returns the error of [exec.Cmd.Wait]. It may be called again.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// State waits for the exit, and describes it.
func (p *Process) State() *os.ProcessState {
	<-p.done
	return p.cmd.ProcessState
}

// Signal sends a signal to the process alone. After the exit it returns [os.ErrProcessDone].
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Kill sends SIGKILL to a running process, and to its process group if it has its own. It waits
// for the exit.
func (p *Process) Kill() {
	if p.cmd.SysProcAttr.Setpgid && !p.Exited() {
		_ = syscall.Kill(-p.PID(), syscall.SIGKILL)
	}
	_ = p.Signal(syscall.SIGKILL)
	<-p.done
}
