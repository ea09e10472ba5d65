package whole

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"forebay/internal/test/subprocess"
)

// processes are the processes of one run. They die with the test, however that ends.
type processes []process

type process struct {
	*subprocess.Process
	log string
}

// start starts all commands. Each one's output goes into its own file.
func start(commands []*exec.Cmd, dir string) (processes, error) {
	var all processes
	for i, cmd := range commands {
		p := process{log: fmt.Sprintf("%s/log-%d", dir, i)}
		log, err := os.Create(p.log)
		if err != nil {
			return all, err
		}
		cmd.Stdout, cmd.Stderr = log, log
		p.Process, err = subprocess.Start(cmd)
		log.Close()
		if err != nil {
			return all, err
		}
		all = append(all, p)
	}
	return all, nil
}

// stop sends SIGTERM to all, and SIGKILL after a minute. It may be called again.
func (ps processes) stop() { ps.stopWithin(time.Minute) }

func (ps processes) stopWithin(grace time.Duration) {
	for _, p := range ps {
		_ = p.Signal(syscall.SIGTERM)
	}
	late, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	for _, p := range ps {
		select {
		case <-p.Done():
		case <-late.Done():
			p.Kill()
		}
	}
}

// ended returns an error with the last output if a process has exited.
func (ps processes) ended() error {
	for _, p := range ps {
		if p.Exited() {
			return fmt.Errorf("a process ended early, and said:\n%s", p.said())
		}
	}
	return nil
}

func (p process) said() []byte {
	text, _ := os.ReadFile(p.log)
	return text[max(0, len(text)-4000):]
}

// usage is what processes have used since they were started.
type usage struct {
	cpu     float64 // seconds, of all threads
	peak    int64   // peak resident memory, in bytes
	written int64   // bytes that the kernel writes to disk for them
}

// usage returns the sum over all processes. It fails if one has exited.
func (ps processes) usage() (usage, error) {
	var sum usage
	for _, p := range ps {
		u, err := usageOf(p.PID())
		if err != nil {
			return usage{}, err
		}
		sum.cpu += u.cpu
		sum.peak += u.peak
		sum.written += u.written
	}
	return sum, nil
}

func usageOf(pid int) (usage, error) {
	cpu, err1 := cpuOf(pid)
	peak, err2 := procField(pid, "status", "VmHWM:")
	written, err3 := procField(pid, "io", "write_bytes:")
	if err := cmp.Or(err1, err2, err3); err != nil {
		return usage{}, err
	}
	return usage{cpu: cpu, peak: peak << 10, written: written}, nil
}

// cpuOf returns seconds. It works for another user's process too.
func cpuOf(pid int) (float64, error) { return statSeconds(pid, statOwnTime) }

// endedChildrenCPU returns the CPU seconds of the children that a process has waited for.
func endedChildrenCPU(pid int) (float64, error) { return statSeconds(pid, statChildrenTime) }

// These are indexes into the result of statFields. Each time in user mode is followed by the
// corresponding time in the kernel.
const (
	statParent       = 1
	statOwnTime      = 11
	statChildrenTime = 13
)

// statFields returns the fields of /proc/PID/stat that follow the name, which may contain anything.
func statFields(pid int) ([]string, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return nil, err
	}
	return strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])), nil
}

func statSeconds(pid, index int) (float64, error) {
	const ticks = 100 // per second, as Linux reports them whatever its own clock is
	fields, err := statFields(pid)
	if err != nil {
		return 0, err
	}
	user, err1 := strconv.ParseFloat(fields[index], 64)
	kernel, err2 := strconv.ParseFloat(fields[index+1], 64)
	return (user + kernel) / ticks, cmp.Or(err1, err2)
}

// childrenOf returns the process ids of a process's children.
func childrenOf(parent int) ([]int, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	var children []int
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue // not a process
		}
		if fields, err := statFields(pid); err == nil && fields[statParent] == strconv.Itoa(parent) {
			children = append(children, pid)
		}
	}
	return children, nil
}

// procField reads one number from a file of /proc/PID that has one key per line.
func procField(pid int, file, key string) (int64, error) {
	path := fmt.Sprintf("/proc/%d/%s", pid, file)
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == key {
			return strconv.ParseInt(fields[1], 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no %s", path, key)
}
