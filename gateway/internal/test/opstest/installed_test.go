package opstest_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// setting returns the value of a unit's key.
func setting(t *testing.T, unit, key string) string {
	t.Helper()
	match := regexp.MustCompile(`(?m)^` + key + `=(.*)$`).FindStringSubmatch(unit)
	if match == nil {
		t.Fatalf("the unit has no %s", key)
	}
	return match[1]
}

func filesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			names = append(names, name)
		}
		return err
	}))
	return names
}

func TestTheInstallerMovesTheUnitToItsPrefix(t *testing.T) {
	tree, stage := t.TempDir(), filepath.Join(t.TempDir(), "a stage")
	for name, text := range map[string]string{
		"install.sh": read(t, "scripts/install.sh"), "lib/systemd/system/forebay.service": unit(t),
		"bin/forebay": "", "share/forebay/forebay.toml": "", "share/doc/forebay/README.md": "",
	} {
		write(t, filepath.Join(tree, name), text)
	}
	install := func(prefix string, args ...string) (string, error) {
		cmd := command(t, append([]string{"sh", filepath.Join(tree, "install.sh")}, args...)...)
		cmd.Env = append(os.Environ(), "DESTDIR="+stage, "PREFIX="+prefix)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for _, prefix := range []string{"relative", "/a b", "/a|b"} {
		if out, err := install(prefix); err == nil || !strings.Contains(out, "expected an absolute path") {
			t.Errorf("PREFIX=%s: %v\n%s", prefix, err, out)
		}
	}
	if out, err := install("/opt/f/"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	installed := read(t, stage+"/opt/f/lib/systemd/system/forebay.service")
	for key, want := range map[string]string{
		"ExecStart":     "/opt/f/bin/forebay run --config /etc/forebay/forebay.toml",
		"ExecReload":    "/opt/f/bin/forebay config reload -c /etc/forebay/forebay.toml",
		"Documentation": "man:forebay(1) file:/opt/f/share/doc/forebay/README.md",
	} {
		if got := setting(t, installed, key); got != want {
			t.Errorf("%s=%s, want %s", key, got, want)
		}
	}
	if info, err := os.Stat(stage + "/opt/f/bin/forebay"); err != nil || info.Mode() != 0o755 {
		t.Errorf("the program: %v, %v", info, err)
	}
	if out, err := install("/opt/f", "--uninstall"); err != nil || len(filesIn(t, stage)) > 0 {
		t.Errorf("%v, and these are left: %v\n%s", err, filesIn(t, stage), out)
	}
}

func TestManShowsEveryPageWithoutAWarning(t *testing.T) {
	dir := t.TempDir()
	run(t, program(t), "man", dir+"/man1", "--date", "2026-01-02")
	// One run of the formatter reads all pages.
	if out := run(t, append([]string{"groff", "-man", "-Tutf8", "-ww", "-z"}, filesIn(t, dir)...)...); out != "" {
		t.Error(out)
	}
	contains(t, run(t, "env", "LC_ALL=C.UTF-8", "MANWIDTH=200", "MANOPT=", "man", "-M", dir, "forebay", "demo"),
		"forebay-demo - Run a self-contained demo", "--for duration", "(default 20s)", "page|clicks|minutes|like", "2026-01-02")
	contains(t, run(t, "lexgrog", dir+"/man1/forebay.1"), "forebay - Deliver records from Kafka")
}

func TestShellsComplete(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", filepath.Dir(program(t))+":"+os.Getenv("PATH"))
	t.Setenv("HOME", dir)
	for shell, name := range map[string]string{"bash": "bash", "fish": "fish", "zsh": "_forebay"} {
		write(t, filepath.Join(dir, name), run(t, program(t), "completion", shell))
	}
	contains(t, run(t, "bash", "-c", `. /usr/share/bash-completion/bash_completion; . ~/bash
		COMP_WORDS=(forebay sinks pa) COMP_CWORD=2 COMP_LINE='forebay sinks pa' COMP_POINT=16
		__start_forebay; echo "${COMPREPLY[@]}"`), "pause")
	contains(t, run(t, "fish", "--no-config", "-c", `source ~/fish; complete -C 'forebay sinks pa'`), "pause")
	// zsh completes only at a terminal. It must at least find the function, and parse it.
	contains(t, run(t, "zsh", "-fec", `fpath=(~ $fpath); autoload compinit; compinit -uD
		autoload +X $_comps[forebay]; functions _forebay`), "__complete")
}
