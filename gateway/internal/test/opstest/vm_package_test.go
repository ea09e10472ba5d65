package opstest_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/base/release"
	"forebay/internal/test/realkafka"
)

const installManual = "../docs/installing.md"

// installed is a machine on which systemd runs the package, with a load from Kafka and over HTTP.
type installed struct {
	*machine
	database         database
	broker           string
	produced, posted *stream
}

func newInstalled(t *testing.T, sasl string, debs ...string) *installed {
	s := &installed{machine: newMachine(t, realTime, debs...), database: startDatabase(t)}
	s.broker, s.produced = startKafka(t, "user-behavior-topic", sasl)
	// This editor replaces forebay.toml and forebay.env with the files edited.toml and edited.env.
	s.write("/usr/local/bin/edit", "#!/bin/sh\nfor file; do :; done\ncat \"/home/admin/edited.${file##*.}\" >\"$file\"\n")
	s.root("chmod +x /usr/local/bin/edit")
	s.typed("cp /mnt/files/*.deb .")
	return s
}

// install types the manual's commands. The sample gains an HTTP receiver and a table, and the edits.
func (s *installed) install(commands string, edits ...string) {
	sample := replaced(s.t, read(s.t, "forebay.toml"), append(edits, "localhost:9092", s.broker)...)
	s.write("/home/admin/edited.toml", sample+s.database.sink()+
		"[receivers.web.http]\nlisten = \""+guestAddress+":8422\"\ntopics = [\"events\"]\nbodies = \"declared\"\n")
	contains(s.t, s.typed("export SUDO_EDITOR=edit\n"+commands), "files", "table")
	s.posted = startPosts(s.t, &http.Transport{}, "http://"+guestAddress+":8422/topics/events", "")
	s.awaitReady()
}

func (s *installed) property(name string) string { return s.root(showProperty(name)) }

func showProperty(name string) string { return "systemctl show forebay --value -p " + name }

func (s *installed) awaitReady() {
	s.t.Helper()
	s.await(showProperty("StatusText"), "ready")
	s.posted.awaitFlow()
}

func (s *installed) edit(pairs ...string) {
	s.write(installedConfig, replaced(s.t, s.root("cat "+installedConfig)+"\n", pairs...))
}

func (s *installed) count() {
	wantEachOnce(s.t, "the table", s.database.names, s.produced, s.posted)
	wantEachOnce(s.t, "the files", s.namesIn(deliveredFiles), s.produced)
	s.typed("sudo -u forebay forebay audit --strict --wait 2m -c " + installedConfig)
}

func thePackageSurvivesFailures(t *testing.T) {
	s := newInstalled(t, "SCRAM-SHA-512", newPackages(t).deb())
	step(t, "install with a password", s.installWithPassword)
	step(t, "reload", s.reload)
	step(t, "kill", func() { s.restartsAfter("KILL") })
	step(t, "watchdog", func() {
		s.restartsAfter("STOP")
		contains(t, s.root("journalctl -u forebay -g Watchdog"), "Watchdog timeout")
	})
	step(t, "reboot", func() {
		s.reboot()
		s.awaitReady()
		same(t, map[string][2]any{"restarts": {s.property("NRestarts"), 0}})
	})
	step(t, "power cut", s.powerCut)
	step(t, "sandbox", s.deliverOutsideTheSandbox)
	step(t, "count", func() {
		s.count()
		wantEachOnce(t, "/srv/events", s.namesIn("/srv/events/files"), s.posted)
	})
	step(t, "remove", func() {
		s.typed("sudo apt remove -y forebay")
		same(t, map[string][2]any{"the service": {s.property("ActiveState"), "inactive"}})
		s.root("ls /var/lib/forebay/lanes " + deliveredFiles + " " + installedConfig)
	})
}

func (s *installed) installWithPassword() {
	const validate = "sudo -u forebay forebay validate"
	s.write("/home/admin/edited.env", "KAFKA_PASSWORD='"+realkafka.Password+"'\n")
	commands := replaced(s.t, fromPage(s.t, installManual, "sh", "apt install"),
		validate, fromPage(s.t, installManual, "sh", "forebay.env")+validate)
	s.install(commands, "# sasl = ", "sasl = ")
	if out, err := s.try(asAdmin("cat /etc/forebay/forebay.env"), ""); err == nil {
		s.t.Errorf("an ordinary user can read %q", out)
	}
	if strings.Contains(s.root("systemctl show forebay; journalctl -u forebay"), realkafka.Password) {
		s.t.Error("systemd shows the password")
	}
}

func (s *installed) reload() {
	process := s.property("MainPID")
	s.edit("maxRate = 0 ", "maxRate = 9000 ")
	s.typed("sudo systemctl reload forebay")
	contains(s.t, s.typed("forebay config history"), "9000")

	s.edit("maxRate = 9000 ", "maxRat = 9000 ")
	if _, err := s.try(asAdmin("sudo systemctl reload forebay"), ""); err == nil {
		s.t.Error("a reload with a misspelled key has succeeded")
	}
	s.await("journalctl -u forebay | grep -ow maxRat | sort -u", "maxRat")
	s.edit("maxRat = 9000 ", "maxRate = 9000 ")
	same(s.t, map[string][2]any{"the process": {s.property("MainPID"), process}})
	s.awaitReady()
}

func (s *installed) restartsAfter(signal string) {
	restarts := s.root("echo $(($(" + showProperty("NRestarts") + ") + 1))")
	s.root("systemctl kill --kill-whom=main -s " + signal + " forebay")
	s.await(showProperty("NRestarts"), restarts)
	s.awaitReady()
}

// powerCut pauses the table first, so that the log has the only copy of the latest HTTP requests.
func (s *installed) powerCut() {
	s.typed("forebay sinks pause table")
	s.posted.awaitFlow()
	s.cutPower()
	s.boot()
	s.awaitReady()
	s.typed("forebay sinks resume table")
}

func (s *installed) deliverOutsideTheSandbox() {
	const override = "/etc/systemd/system/forebay.service.d/override.conf"
	s.edit("[sinks.table]", `[sinks.outside]
topics = ["web:events"]
file   = { dir = "/srv/events/files", encoding = "utf8", hideState = true }
[sinks.table]`)
	create, rest, _ := strings.Cut(fromPage(s.t, installManual, "sh", "/srv/events"), "\n")
	s.typed(create + "\nsudo systemctl reload forebay")
	s.await("journalctl -u forebay | grep -o ReadWritePaths=/srv/events | sort -u", "ReadWritePaths=/srv/events")
	// `systemctl edit` requires a terminal.
	s.write(override, "[Service]\nReadWritePaths=/srv/events\n")
	s.typed(replaced(s.t, rest, "systemctl edit forebay", "systemctl daemon-reload"))
	s.awaitReady()
}

func thePackageIsUpgraded(t *testing.T) {
	last, next := lastPackages(t), newPackages(t)
	s := newInstalled(t, "", last.deb(), next.deb())
	step(t, "install "+last.version, func() {
		s.install(replaced(t, fromPage(t, installManual, "sh", "apt install"), next.version, last.version))
		s.wantVersion(last.version)
	})
	step(t, "upgrade", func() {
		config, process := s.root("cat "+installedConfig), s.property("MainPID")
		s.typed("forebay sinks pause table") // the new version must deliver what the old one has stored
		contains(t, s.typed("sudo apt install ./"+filepath.Base(next.deb())), "systemctl restart forebay")
		same(t, map[string][2]any{
			"the configuration": {s.root("cat " + installedConfig), config},
			"the process":       {s.property("MainPID"), process},
		})
		s.typed("sudo systemctl restart forebay")
		s.awaitReady()
		s.wantVersion(release.Version)
		s.typed("forebay sinks resume table")
	})
	step(t, "count", s.count)
}

func (s *installed) wantVersion(version string) {
	s.t.Helper()
	contains(s.t, s.root(fmt.Sprintf("/proc/%s/exe version", s.property("MainPID"))), version)
}
