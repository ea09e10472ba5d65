package opstest_test

import (
	"debug/buildinfo"
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"forebay/internal/base/release"
	"forebay/internal/test/realkafka"
)

// trial is one run of `make try-packages`. It changes this machine, and undoes that.
type trial struct {
	arches []string
	dir    string // every user may read it
	clone  string // in which the packages were built
	kafka  *realkafka.Cluster
	topics int
}

// traces are the places that an installation makes outside its prefix.
var traces = []string{"/etc/forebay", "/var/lib/forebay", "/var/lib/forebay-out"}

// TestPackages builds the packages from clones of the checkout, and uses each as a user would.
func TestPackages(t *testing.T) {
	tr := &trial{arches: strings.Fields(os.Getenv("FOREBAY_TRY_PACKAGES"))}
	if len(tr.arches) == 0 {
		t.Skip("SKIPPED: `make try-packages` runs this, because it installs packages on the machine")
	}
	if os.Geteuid() != 0 {
		t.Fatal("installing packages needs root")
	}
	if found := installation(t); found != "" {
		t.Fatalf("refusing to run: this machine has %s, which the trial would replace and delete", found)
	}
	var err error
	//nolint:usetesting // Other users cannot enter t.TempDir().
	tr.dir, err = os.MkdirTemp("", "forebay-packages-")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(tr.dir) })
	must(t, os.Chmod(tr.dir, 0o755))
	run(t, "sh", "-ec", `mkdir "$1"; cd ..; git ls-files -z --cached --others --exclude-standard |
		tar --null --ignore-failed-read -cT - | tar -xC "$1"; cd "$1"; git init -q; git add -A
		git -c user.name=trial -c user.email=trial@example.invalid -c commit.gpgsign=false commit -qm trial`, "sh", tr.dir+"/origin")
	tr.clone = tr.build(t, "first", "umask 022")
	t.Run("SameBytes", func(t *testing.T) {
		settings := "umask 077; export TZ=Asia/Tokyo LC_ALL=C FOREBAY_ADDR=127.0.0.1:1"
		if os.Getenv("FOREBAY_SOAK") != "" {
			settings += " GOCACHE=" + t.TempDir() // so that the libraries are compiled again, too
		}
		first, second := read(t, tr.clone+"/dist/SHA256SUMS"), read(t, tr.build(t, "the-second", settings)+"/dist/SHA256SUMS")
		if first != second || strings.Count(first, "\n") != 4*len(tr.arches) {
			t.Errorf("the first build:\n%sthe second:\n%s", first, second)
		}
		run(t, "env", "-C", tr.clone+"/dist", "sha256sum", "--strict", "--check", "SHA256SUMS")
	})
	tr.kafka = realkafka.Start(t, realkafka.Options{})
	for _, arch := range tr.arches {
		t.Run("Contents-"+arch, func(t *testing.T) { tr.contents(t, arch) })
		if arch != runtime.GOARCH {
			t.Run("Emulated-"+arch, func(t *testing.T) { tr.emulated(t, arch) })
		}
	}
	for _, way := range []struct {
		name string
		try  func(*testing.T)
	}{{"Deb", tr.deb}, {"Upgrade", tr.upgrade}, {"Rpm", tr.rpm}, {"Tar", tr.tar}, {"MakeInstall", tr.makeInstall}, {"Image", tr.image}} {
		t.Run(way.name, func(t *testing.T) {
			t.Cleanup(func() { cleanUp(t) })
			way.try(t)
		})
	}
}

// installation names the first sign of Forebay on this machine, or returns "".
func installation(t *testing.T) string {
	if out, _ := exec.Command("dpkg-query", "-W", "-f", "${db:Status-Status}", "forebay").Output(); len(out) > 0 && string(out) != "not-installed" {
		return "the deb package forebay"
	}
	for _, path := range append([]string{
		"/usr/bin/forebay", "/usr/local/bin/forebay", "/usr/share/forebay", "/usr/share/doc/forebay",
		"/usr/lib/systemd/system/forebay.service", "/etc/systemd/system/forebay.service",
	}, traces...) {
		if _, err := os.Lstat(path); err == nil {
			return path
		}
	}
	if _, err := user.Lookup("forebay"); err == nil {
		return "the user forebay"
	}
	if _, err := user.LookupGroup("forebay"); err == nil {
		return "the group forebay"
	}
	return ""
}

// cleanUp removes what a part of the trial has left, whether it has passed or not.
func cleanUp(t *testing.T) {
	for _, words := range [][]string{{"dpkg", "--purge", "forebay"}, {"userdel", "forebay"}, {"groupdel", "forebay"}} {
		_ = exec.Command(words[0], words[1:]...).Run() // it may have nothing to do
	}
	for _, dir := range traces {
		os.RemoveAll(dir)
	}
	if found := installation(t); found != "" {
		t.Errorf("the trial has left %s behind", found)
	}
}

// build clones the sources and runs `make packages` there.
func (tr *trial) build(t *testing.T, name, settings string) (clone string) {
	t.Helper()
	clone = filepath.Join(tr.dir, name)
	t.Log(run(t, "sh", "-ec", settings+`; git clone -q "file://$1" "$2"; make -s -C "$2" packages ARCHES="$3" NFPM="$FOREBAY_NFPM"`,
		"sh", tr.dir+"/origin", clone, strings.Join(tr.arches, " ")))
	return clone
}

// result is the path of a package. kind is "deb", "rpm", "tar.gz" or "image.tar".
func (tr *trial) result(kind, arch string) string {
	name := fmt.Sprintf("forebay_%s_linux_%s.%s", release.Version, arch, kind)
	switch kind {
	case "deb":
		name = fmt.Sprintf("forebay_%s_%s.deb", release.Version, arch)
	case "rpm":
		name = fmt.Sprintf("forebay-%s-1.%s.rpm", release.Version, machineName[arch])
	}
	return filepath.Join(tr.clone, "dist", name)
}

var machineName = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

// place makes a directory that every user may read.
func (tr *trial) place(t *testing.T) string {
	t.Helper()
	//nolint:usetesting // Other users cannot enter t.TempDir().
	dir, err := os.MkdirTemp(tr.dir, "")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o755))
	return dir
}

func (tr *trial) unpack(t *testing.T, arch string) (dir string) {
	t.Helper()
	dir = tr.place(t)
	run(t, "tar", "-xzf", tr.result("tar.gz", arch), "--strip-components=1", "-C", dir)
	return dir
}

// contents checks the program of an architecture, and that each package has that program.
func (tr *trial) contents(t *testing.T, arch string) {
	dir := tr.unpack(t, arch)
	path := dir + "/bin/forebay"
	program, err := elf.Open(path)
	must(t, err)
	defer func() { _ = program.Close() }()
	if want := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch]; program.Machine != want {
		t.Errorf("the program is for %s", program.Machine)
	}
	for _, section := range []string{".interp", ".dynamic", ".symtab", ".debug_info"} {
		if program.Section(section) != nil {
			t.Errorf("the program has %s, so it is not static and stripped", section)
		}
	}
	t.Logf("the program has %.1f MB", float64(len(read(t, path)))/1e6)
	info, err := buildinfo.ReadFile(path)
	must(t, err)
	notices := read(t, dir+"/share/doc/forebay/NOTICES")
	for _, module := range info.Deps {
		if !strings.Contains(notices, "\n"+module.Path+"@"+module.Version+"\n") {
			t.Errorf("NOTICES lacks %s", module.Path)
		}
	}
	contains(t, read(t, dir+"/share/doc/forebay/LICENSE"), "Apache License", "Version 2.0")
	sum := strings.Fields(run(t, "sha256sum", path))[0]
	contains(t, run(t, "dpkg-deb", "--field", tr.result("deb", arch)), "Architecture: "+arch)
	contains(t, run(t, "sh", "-c", `dpkg-deb --fsys-tarfile "$1" | tar -xO ./usr/bin/forebay | sha256sum`, "sh", tr.result("deb", arch)), sum)
	contains(t, run(t, "rpm", "--dbpath", t.TempDir(), "-qp", "--qf", "%{ARCH} %{LICENSE} [%{FILEDIGESTS} ]", tr.result("rpm", arch)),
		machineName[arch]+" Apache-2.0", sum)
	contains(t, run(t, "sha256sum", tr.unpackImage(t, arch)+"/usr/bin/forebay"), sum)
}

// emulated runs the program of another architecture under QEMU.
func (tr *trial) emulated(t *testing.T, arch string) {
	dir, qemu := tr.unpack(t, arch), "qemu-"+machineName[arch]+"-static"
	path := dir + "/bin/forebay"
	contains(t, run(t, qemu, path, "version"), release.Version, "linux/"+arch)
	g := tr.newGateway(t)
	write(t, dir+"/forebay.toml", replaced(t, g.configured(t, read(t, dir+"/share/forebay/forebay.toml")), "/var/lib/", dir+"/"))
	stop := start(t, command(t, qemu, path, "run", "-c", dir+"/forebay.toml"))
	g.produce(t, 500)
	g.awaitDelivered(t, dir+"/forebay-out/files")
	stop()
	// The demo starts the program again, so the kernel must know the emulator. From Linux 6.7 on,
	// a user namespace can have a list of emulators of its own.
	private := []string{"unshare", "--map-root-user", "--mount", "sh", "-ec", `mount -t binfmt_misc none "$1"
		cat "$2" >"$1/register"; shift 2; exec "$@"`, "sh", t.TempDir(), "/usr/lib/binfmt.d/qemu-" + machineName[arch] + ".conf"}
	if out, err := command(t, append(private, path, "version")...).CombinedOutput(); err != nil {
		t.Skipf("SKIPPED only the demo: this kernel runs no %s program in a namespace: %v\n%s", arch, err, out)
	}
	demo(t, append(private, path)...)
}
