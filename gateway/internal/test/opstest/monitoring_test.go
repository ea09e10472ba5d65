package opstest_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"forebay/internal/test/testserver"
)

func textOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEachAlertHasACaseAndARunbookEntry(t *testing.T) {
	cases, manual := textOf(t, "prometheus/alerts_test.yml"), textOf(t, "../docs/reference/alerts.md")
	headings := strings.ReplaceAll(strings.ToLower(textOf(t, "RUNBOOK.md")), " ", "-")
	alerts := strings.Split(textOf(t, "prometheus/alerts.yml"), "- alert: ")[1:]
	if len(alerts) == 0 {
		t.Fatal("no alerts were found")
	}
	for _, alert := range alerts {
		name, _, _ := strings.Cut(alert, "\n")
		entry := regexp.MustCompile(`runbook: ops/RUNBOOK.md#(.+)`).FindStringSubmatch(alert)
		if entry == nil || !strings.Contains(headings, "#-"+entry[1]+"\n") {
			t.Errorf("%s names no entry of the runbook", name)
		}
		if !strings.Contains(cases, "- alertname: "+name+"\n") || !strings.Contains(manual, "| `"+name+"` |") {
			t.Errorf("%s lacks a case in alerts_test.yml, or a row in docs/reference/alerts.md", name)
		}
	}
}

func TestPromtoolAcceptsTheRules(t *testing.T) {
	testserver.Needed(t, "promtool")
	for _, args := range []string{"check config prometheus.yml", "test rules alerts_test.yml"} {
		cmd := exec.CommandContext(t.Context(), testserver.Program(t, "promtool"), strings.Fields(args)...)
		cmd.Dir = "prometheus"
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args, err, out)
		}
	}
}
