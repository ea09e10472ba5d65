package opstest_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
	"forebay/internal/test/testserver"
)

// machine is a virtual machine with a fresh copy of the disk that .ci/install-vm has built.
type machine struct {
	t     *testing.T
	dir   string
	qemu  *subprocess.Process
	login *ssh.Client
	// clock has the kernel's options for a slow clock. It is empty for real time.
	clock string
}

const realTime = 1

// newMachine boots a machine that has the files in /mnt/files. Its clock is slower than real time by a
// factor, so its programs see a CPU that is faster by that factor.
func newMachine(t *testing.T, slowdown int, files ...string) *machine {
	m := &machine{t: t, dir: t.TempDir()}
	if slowdown != realTime {
		m.clock = slowClock(t, slowdown)
	}
	run(t, append([]string{
		"sh", "-ec", `cd "$1"; qemu-img create -q -f qcow2 -b "$2" -F raw root.qcow2; shift 2
		mkdir files; for file; do cp "$file" files/; done; mke2fs -q -t ext4 -d files files.img 1G`,
		"sh", m.dir, testserver.Installed("vm", "disk.img"),
	}, files...)...)
	t.Cleanup(func() {
		if t.Failed() {
			m.logJournal()
		}
		m.cutPower()
	})
	step(t, "boot", m.boot)
	return m
}

// slowClock overstates the frequency of the TSC, which QEMU passes through, and hides the timers with which
// the kernel would notice that.
func slowClock(t *testing.T, slowdown int) string {
	var megahertz int
	_, err := fmt.Sscanf(run(t, "grep", "-m1", "^cpu MHz", "/proc/cpuinfo"), "cpu MHz : %d", &megahertz)
	must(t, err)
	return fmt.Sprintf("tsc_early_khz=%d pmtmr=0 hpet=disable no_timer_check", megahertz*1000*slowdown)
}

// boot waits for a login. With two cores, QEMU 7.2 sometimes crashes early in a boot, so it has several attempts.
func (m *machine) boot() {
	m.t.Helper()
	const attempts = 3
	crashes := 0
	m.startQEMU()
	eventually(m.t, "a login", func() (err error) {
		if m.qemu.Exited() {
			crashes++
			m.t.Logf("QEMU has exited: %s", m.qemu.State())
			isSegfault := m.qemu.State().Sys().(syscall.WaitStatus).Signal() == syscall.SIGSEGV
			if !isSegfault || crashes == attempts {
				m.t.FailNow()
			}
			m.startQEMU()
		}
		m.login, err = ssh.Dial("tcp", net.JoinHostPort(guestAddress, "22"), &ssh.ClientConfig{
			User: "root", HostKeyCallback: ssh.InsecureIgnoreHostKey(), Timeout: 5 * time.Second,
		})
		return err
	})
}

func (m *machine) startQEMU() {
	// Under emulation, the kernel's mitigations and every clock but the TSC are very slow.
	options := "root=/dev/vda console=ttyS0 quiet net.ifnames=0 ipv6.disable=1 ip=" + guestAddress + ":::255.255.255.0::eth0:off " +
		"mitigations=off tsc=reliable clocksource=tsc nowatchdog preempt=none init_on_alloc=0 audit=0 cryptomgr.notests " + m.clock
	// The machine outlives the test's context, so that a cleanup can read its journal.
	cmd := exec.Command("qemu-system-x86_64", "-accel", "tcg,tb-size=512", "-cpu", "Westmere", "-smp", "2", "-m", "4G",
		"-nodefaults", "-no-reboot", "-display", "none", "-serial", "file:console.log", "-device", "virtio-rng-pci",
		"-kernel", testserver.Installed("vm", "kernel"), "-initrd", testserver.Installed("vm", "initrd"), "-append", options,
		"-drive", "if=virtio,format=qcow2,file=root.qcow2", "-drive", "if=virtio,format=raw,readonly=on,file=files.img",
		"-netdev", "tap,id=net,script=no,downscript=no,ifname="+tapDevice, "-device", "virtio-net-pci,netdev=net,romfile=")
	cmd.Dir, cmd.Stderr = m.dir, m.t.Output()
	var err error
	m.qemu, err = subprocess.Start(cmd)
	must(m.t, err)
}

// cutPower loses whatever the machine's kernel has not written to its disk.
func (m *machine) cutPower() {
	if m.qemu != nil {
		m.qemu.Kill()
	}
	if m.login != nil {
		_ = m.login.Close()
	}
}

// reboot starts QEMU again, which exits instead of resetting the machine.
func (m *machine) reboot() {
	_, _ = m.try("systemctl reboot", "") // the connection may close before the response
	await.Within(m.t, "the shutdown", vmPatience, m.qemu.Exited)
	must(m.t, m.qemu.Wait())
	m.cutPower()
	m.boot()
}

// try runs a script as root, and returns what it has printed.
func (m *machine) try(script, input string) (string, error) {
	login := m.login
	ctx, cancel := context.WithTimeout(context.Background(), vmPatience)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = login.Close() })()
	session, err := login.NewSession()
	if err != nil {
		return "", err
	}
	defer func() { _ = session.Close() }()
	session.Stdin = strings.NewReader(input)
	out, err := session.CombinedOutput("set -eo pipefail\n" + script)
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return string(bytes.TrimSpace(out)), err
}

// root runs a script that must succeed.
func (m *machine) root(script string) string {
	m.t.Helper()
	out, err := m.try(script, "")
	must(m.t, err)
	return out
}

func quoted(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// asAdmin wraps a script so that an ordinary user runs it, in that user's home directory.
func asAdmin(script string) string {
	return "cd /home/admin; setpriv --reuid admin --regid admin --init-groups --reset-env bash -eo pipefail -c " + quoted(script)
}

// typed runs commands of the manual as an ordinary user.
func (m *machine) typed(script string) string {
	m.t.Helper()
	return m.root(asAdmin(script))
}

// write replaces the contents of a file, and keeps its owner and permissions.
func (m *machine) write(path, text string) {
	m.t.Helper()
	_, err := m.try("mkdir -p "+filepath.Dir(path)+"; cat >"+path, text)
	must(m.t, err)
}

// await waits until a script prints a text.
func (m *machine) await(script, want string) {
	m.t.Helper()
	eventually(m.t, script, func() error {
		out, err := m.try(script, "")
		if err == nil && out != want {
			return fmt.Errorf("it prints %q, want %q", out, want)
		}
		return err
	})
}

func (m *machine) logJournal() {
	if m.login == nil {
		m.t.Logf("the machine's console:\n%s", read(m.t, m.dir+"/console.log"))
		return
	}
	journal, _ := m.try("journalctl -n 80 | cut -c 1-400", "")
	m.t.Logf("the machine's journal:\n%s", journal)
}
