package opstest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func unit(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("forebay.service")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// analyze runs systemd-analyze. It only reads files, and needs no running systemd.
func analyze(t *testing.T, args ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		if os.Getenv("FOREBAY_E2E") != "" {
			t.Fatalf("FOREBAY_E2E is set, so this test is required: install systemd: %v", err)
		}
		t.Skip("SKIPPED: forebay.service is not checked without systemd-analyze (package systemd)")
	}
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", args...).CombinedOutput()
	return string(out), err
}

func TestTheUnitKeepsTryingAndKeepsFilesToItsGroup(t *testing.T) {
	head, service, _ := strings.Cut(unit(t), "[Service]")
	if strings.Contains(service, "RestartPreventExitStatus") {
		t.Error("a secret that comes late would keep the service down")
	}
	for section, settings := range map[string][]string{
		head:    {"StartLimitIntervalSec=0", "Wants=network-online.target"},
		service: {"Type=notify", "WatchdogSec=60s", "Restart=always", "UMask=0027", "StateDirectoryMode=0750"},
	} {
		for _, want := range settings {
			if !slices.Contains(strings.Split(section, "\n"), want) {
				t.Errorf("%s is not in its section", want)
			}
		}
	}
}

func TestTheUnitScoresTwoOrBetter(t *testing.T) {
	// The threshold is in tenths.
	if out, err := analyze(t, "security", "--offline=true", "--threshold=20", "./forebay.service"); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestSystemdUnderstandsEveryLine(t *testing.T) {
	self, err := os.Executable() // verify needs a program that exists
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "forebay.service")
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(unit(t), "/usr/bin/forebay", self)), 0o644); err != nil {
		t.Fatal(err)
	}
	// An unknown key is only a warning. Warnings about the machine's own units do not count.
	if out, err := analyze(t, "verify", "--man=no", path); err != nil || strings.Contains(out, "forebay.service") {
		t.Errorf("%v\n%s", err, out)
	}
}
