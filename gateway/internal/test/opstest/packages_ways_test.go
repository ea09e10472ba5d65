package opstest_test

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/internal/base/loopback"
	"forebay/internal/base/release"
	"forebay/internal/base/systemd/systemdtest"
	"forebay/internal/test/await"
)

const (
	installedConfig = "/etc/forebay/forebay.toml"
	deliveredFiles  = "/var/lib/forebay-out/files"
)

// gateway is a topic of the real Kafka, and the address of the node that reads it.
type gateway struct {
	*topic
	broker, http string
}

func (tr *trial) newGateway(t *testing.T) gateway {
	t.Helper()
	tr.topics++
	g := gateway{topic: newTopic(t, tr.kafka.Brokers(), fmt.Sprint("clicks-", tr.topics)), broker: tr.kafka.Brokers()[0]}
	_, err := kadm.NewClient(g.client).CreateTopic(t.Context(), 3, 1, nil, g.name)
	must(t, err)
	g.http, err = loopback.Free()
	must(t, err)
	return g
}

// configured edits a sample of this release or of the last, as a user would.
func (g gateway) configured(t *testing.T, sample string) string {
	t.Helper()
	sample = regexp.MustCompile(`(?m)^(http|group) *=.*\n`).ReplaceAllString(sample, "")
	sample = strings.ReplaceAll(sample, `"base64"`, `"utf8"`) // awaitDelivered reads text
	return replaced(t, sample, "[node]", fmt.Sprintf("[node]\nhttp = %q", g.http), "[receiver.kafka]", fmt.Sprintf("[receiver.kafka]\ngroup = %q", g.name),
		"localhost:9092", g.broker, "user-behavior-topic", g.name, `"5s"`, `"500ms"`)
}

// as wraps a command, so that it runs as the given user and outside the checkout.
func as(user string, words ...string) []string {
	return append([]string{"setpriv", "--reuid", user, "--regid", user, "--init-groups", "--no-new-privs", "env", "-C", "/"}, words...)
}

// service runs one of a unit's command lines with the unit's user and umask.
func service(t *testing.T, unit, key string) *exec.Cmd {
	t.Helper()
	line := setting(t, unit, key)
	if strings.Contains(unit, "\nUMask=") {
		line = "umask " + setting(t, unit, "UMask") + "; exec " + line
	} else {
		line = "exec " + line
	}
	cmd := command(t, as(setting(t, unit, "User"), "sh", "-c", line)...)
	cmd.Env = []string{"PATH=/usr/bin:/bin"}
	return cmd
}

// startUnit returns when systemd would see the unit as started.
func startUnit(t *testing.T, unit string) (stop func()) {
	t.Helper()
	socket, cmd := systemdtest.Listen(t), service(t, unit, "ExecStart")
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+socket.Path, "WATCHDOG_USEC=60000000")
	stopNode := start(t, cmd)
	socket.Await("READY=1", 1)
	run(t, strings.Fields(setting(t, unit, "ExecStart"))[0], "health", "-c", installedConfig)
	socket.Await("STATUS=ready", 1)
	socket.Await("WATCHDOG=1", 1)
	return func() {
		stopNode()
		socket.Await("STOPPING=1", 1)
	}
}

func demo(t *testing.T, program ...string) {
	t.Helper()
	contains(t, run(t, slices.Concat(program, []string{"demo", "--for", "2s", "--rate", "500"})...), "each exactly once, in order")
}

// use runs the demo and a real configuration with what is installed below a prefix.
func (tr *trial) use(t *testing.T, prefix string) {
	t.Helper()
	contains(t, run(t, append([]string{"stat", "-c", "%n %U:%G %a", installedConfig}, traces...)...),
		installedConfig+" root:forebay 640", "/etc/forebay root:forebay 750",
		"/var/lib/forebay forebay:forebay 750", "/var/lib/forebay-out forebay:forebay 750")
	path, unitPath := prefix+"/bin/forebay", prefix+"/lib/systemd/system/forebay.service"
	if out := run(t, "env", "MANPATH="+prefix+"/share/man", "systemd-analyze", "verify", unitPath); strings.Contains(out, "forebay") {
		t.Error(out)
	}
	contains(t, run(t, "man", "-M", prefix+"/share/man", "forebay", "run"), "forebay run")
	contains(t, read(t, prefix+"/share/bash-completion/completions/forebay"), "__start_forebay")
	demo(t, as("forebay", path)...)

	g, unit := tr.newGateway(t), read(t, unitPath)
	write(t, installedConfig, g.configured(t, read(t, installedConfig)))
	run(t, as("forebay", path, "validate", "-c", installedConfig)...)
	stop := startUnit(t, unit)
	g.produce(t, 500)
	g.awaitDelivered(t, deliveredFiles)
	write(t, installedConfig, replaced(t, read(t, installedConfig), "maxRate = 0", "maxRate = 54321"))
	succeed(t, service(t, unit, "ExecReload"))
	contains(t, run(t, path, "config", "show", "--addr", g.http), "54321")
	g.produce(t, 500)
	g.awaitDelivered(t, deliveredFiles)
	stop()
}

// gone checks that no path of a list is left, other than the system's own directories.
func gone(t *testing.T, list string) {
	t.Helper()
	contains(t, list, "/bin/forebay")
	for path := range strings.FieldsSeq(list) {
		if _, err := os.Lstat(path); err == nil && strings.Contains(path, "forebay") {
			t.Errorf("%s is left", path)
		}
	}
}

// dataStays checks that the log and the delivered files survive the package's removal.
func dataStays(t *testing.T) {
	t.Helper()
	if len(filesIn(t, "/var/lib/forebay/lanes")) == 0 || len(filesIn(t, deliveredFiles)) == 0 {
		t.Error("the removal has deleted data")
	}
}

func (tr *trial) deb(t *testing.T) {
	deb := tr.result("deb", runtime.GOARCH)
	run(t, "dpkg", "--install", deb)
	files := run(t, "dpkg", "--listfiles", "forebay")
	run(t, "dpkg", "--remove", "forebay")
	gone(t, files+strings.Join(traces, "\n")) // it was never used, so nothing stays

	// Images of Debian tell dpkg to leave out documents.
	run(t, "dpkg", "--path-include=*", "--install", deb)
	if out := run(t, "dpkg", "--verify", "forebay"); out != "" {
		t.Error(out)
	}
	tr.use(t, "/usr")
	run(t, "dpkg", "--remove", "forebay")
	contains(t, read(t, installedConfig), "54321")
	contains(t, run(t, "dpkg", "--purge", "forebay"), "keeping /var/lib/forebay, because it is not empty")
	gone(t, files+"/etc/forebay")
	dataStays(t)
}

// upgrade installs the package over a running node of the last release. Some records are then in
// that node's log and nowhere else.
func (tr *trial) upgrade(t *testing.T) {
	const unitPath = "/usr/lib/systemd/system/forebay.service"
	run(t, "dpkg", "--install", lastPackages(t).deb())
	if version := run(t, "/usr/bin/forebay", "version"); strings.Contains(version, release.Version) {
		t.Fatalf("the last release is %s", version)
	}
	g := tr.newGateway(t)
	edited := g.configured(t, read(t, installedConfig))
	write(t, installedConfig, edited)
	stop := start(t, service(t, read(t, unitPath), "ExecStart"))
	g.produce(t, 500)
	g.awaitDelivered(t, deliveredFiles)
	run(t, "/usr/bin/forebay", "sinks", "pause", "files", "--addr", g.http)
	g.produce(t, 500)
	admin := kadm.NewClient(g.client)
	await.Success(t, "the old node to acknowledge all records", func() error {
		committed, err := admin.FetchOffsets(t.Context(), g.name)
		var sum int64
		committed.Each(func(o kadm.OffsetResponse) { sum += o.At })
		if err == nil && sum != int64(g.produced) {
			err = fmt.Errorf("%d of %d", sum, g.produced)
		}
		return err
	})
	ends, err := admin.ListEndOffsets(t.Context(), g.name)
	must(t, err)
	deleted, err := admin.DeleteRecords(t.Context(), ends.Offsets())
	must(t, err)
	must(t, deleted.Error())

	run(t, "dpkg", "--install", tr.result("deb", runtime.GOARCH))
	if read(t, installedConfig) != edited {
		t.Error("the upgrade has changed the configuration")
	}
	run(t, "/usr/bin/forebay", "health", "-c", installedConfig) // the old node still runs
	stop()
	g.produce(t, 500)
	stop = startUnit(t, read(t, unitPath))
	contains(t, run(t, "/usr/bin/forebay", "status", "-o", "json", "--addr", g.http), release.Version)
	run(t, "/usr/bin/forebay", "sinks", "resume", "files", "--addr", g.http)
	g.awaitDelivered(t, deliveredFiles)
	stop()
	files := run(t, "dpkg", "--listfiles", "forebay")
	run(t, "dpkg", "--purge", "forebay")
	gone(t, files+"/etc/forebay")
	dataStays(t)
}

func (tr *trial) rpm(t *testing.T) {
	// On Debian, rpm's database knows no other package. So it cannot check dependencies.
	db := t.TempDir()
	rpm := func(args ...string) []string { return append([]string{"rpm", "--dbpath", db}, args...) }
	t.Cleanup(func() { _ = exec.Command("rpm", "--dbpath", db, "--erase", "forebay").Run() })
	run(t, rpm("--install", "--nodeps", tr.result("rpm", runtime.GOARCH))...)
	run(t, rpm("--verify", "--nodeps", "forebay")...)
	run(t, rpm("--reinstall", "--nodeps", tr.result("rpm", runtime.GOARCH))...) // like an upgrade
	tr.use(t, "/usr")
	files := run(t, rpm("--query", "--list", "forebay")...)
	run(t, rpm("--erase", "forebay")...)
	gone(t, files)
	dataStays(t)
}

func (tr *trial) tar(t *testing.T) {
	dir, prefix := tr.unpack(t, runtime.GOARCH), tr.place(t)
	run(t, "env", "PREFIX="+prefix, dir+"/install.sh")
	tr.use(t, prefix)
	run(t, "env", "PREFIX="+prefix, dir+"/install.sh", "--uninstall")
	if left := filesIn(t, prefix); len(left) > 0 {
		t.Errorf("these are left: %v", left)
	}
	dataStays(t)
}

func (tr *trial) makeInstall(t *testing.T) {
	clone, prefix := tr.place(t), tr.place(t)
	run(t, "git", "clone", "-q", "file://"+tr.dir+"/origin", clone)
	run(t, "make", "-C", clone, "install", "PREFIX="+prefix)
	must(t, os.RemoveAll(clone))
	tr.use(t, prefix)
	run(t, "make", "-C", tr.clone, "uninstall", "PREFIX="+prefix)
	if left := filesIn(t, prefix); len(left) > 0 {
		t.Errorf("these are left: %v", left)
	}
}
