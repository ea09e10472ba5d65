package e2e_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// monitoring is a Prometheus with the rules of ops/, and an Alertmanager that calls the test.
type monitoring struct {
	t          *testing.T
	prometheus *testserver.Server
	// unproven are the alerts that have not yet fired and resolved.
	unproven []string

	mu     sync.Mutex
	status map[string]string // of the last notification, by alert
}

func opsFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../../ops/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// hurried shortens the waits and windows of rules. It changes nothing else.
func hurried(rules string) string {
	rules = regexp.MustCompile(`for: \d+m`).ReplaceAllString(rules, "for: 1s")
	rules = regexp.MustCompile(`\[\d+[mh]\]`).ReplaceAllString(rules, "[5s]")
	return strings.ReplaceAll(rules, "< 3600", "< 10")
}

func newMonitoring(t *testing.T, nodes []*gateway) *monitoring {
	t.Helper()
	m := &monitoring{t: t, status: map[string]string{}}
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var told struct {
			Status      string
			GroupLabels struct{ Alertname string }
		}
		if json.NewDecoder(r.Body).Decode(&told) == nil {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.status[strings.TrimPrefix(told.GroupLabels.Alertname, "Forebay")] = told.Status
		}
	}))
	t.Cleanup(hook.Close)
	manager := testserver.Alertmanager(t, fmt.Sprintf(`
route: { receiver: test, group_by: [alertname], group_wait: 0s, group_interval: 500ms }
receivers: [{ name: test, webhook_configs: [{ url: %q }] }]`, hook.URL))
	var targets []string
	for _, n := range nodes {
		targets = append(targets, n.http)
	}
	alerts := opsFile(t, "prometheus/alerts.yml")
	m.prometheus = testserver.Prometheus(t, map[string]string{
		"rules.yml": hurried(opsFile(t, "prometheus/rules.yml")), "alerts.yml": hurried(alerts),
		"prometheus.yml": fmt.Sprintf(`
global: { scrape_interval: 1s, evaluation_interval: 500ms }
rule_files: [rules.yml, alerts.yml]
scrape_configs: [{ job_name: forebay, static_configs: [{ targets: %s }] }]
alerting: { alertmanagers: [{ static_configs: [{ targets: [%q] }] }] }`, list(targets), manager.Addr),
	})
	for _, name := range regexp.MustCompile(`alert: Forebay(\w+)`).FindAllStringSubmatch(alerts, -1) {
		m.unproven = append(m.unproven, name[1])
	}
	return m
}

func (m *monitoring) await(status string, alerts []string) {
	m.t.Helper()
	began, said := time.Now(), ""
	await.That(m.t, fmt.Sprint(alerts, " to be ", status), func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		said = fmt.Sprint(m.status)
		return !slices.ContainsFunc(alerts, func(name string) bool { return m.status[name] != status })
	}, func() string { return said })
	m.t.Logf("%s after %s: %v", status, time.Since(began).Round(100*time.Millisecond), alerts)
}

func (m *monitoring) fire(alerts ...string) { m.t.Helper(); m.await("firing", alerts) }

func (m *monitoring) resolve(alerts ...string) {
	m.t.Helper()
	m.await("resolved", alerts)
	m.unproven = slices.DeleteFunc(m.unproven, func(name string) bool { return slices.Contains(alerts, name) })
}

func (m *monitoring) get(address string) io.Reader {
	m.t.Helper()
	request, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, "http://"+address, http.NoBody)
	if err != nil {
		m.t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		m.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		m.t.Fatalf("%s: %s %v: %s", address, response.Status, err, body)
	}
	return strings.NewReader(string(body))
}

// had reports whether a query has had a result during the last ten minutes.
func (m *monitoring) had(query string) bool {
	m.t.Helper()
	now := time.Now().Unix()
	var answer struct{ Data struct{ Result []any } }
	err := json.NewDecoder(m.get(fmt.Sprintf("%s/api/v1/query_range?start=%d&end=%d&step=1&query=%s",
		m.prometheus.Addr, now-600, now, url.QueryEscape(query)))).Decode(&answer)
	if err != nil {
		m.t.Fatal(err)
	}
	return len(answer.Data.Result) > 0
}

// checkDashboard runs every query of the dashboard. Each must have data.
func (m *monitoring) checkDashboard() {
	m.t.Helper()
	var dashboard struct {
		Panels []struct {
			Type, Title string
			Targets     []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(opsFile(m.t, "grafana/forebay.json")), &dashboard); err != nil || len(dashboard.Panels) == 0 {
		m.t.Fatalf("the dashboard has no panels: %v", err)
	}
	asked := regexp.MustCompile(`label_values\((\w+), (\w+)\)`).FindStringSubmatch(opsFile(m.t, "grafana/forebay.json"))
	if asked == nil || !m.had(fmt.Sprintf(`%s{%s="forebay"}`, asked[1], asked[2])) {
		m.t.Errorf("the variable of the dashboard has no value: %q", asked)
	}
	variables := strings.NewReplacer("$job", "forebay", "$__rate_interval", "20s")
	for _, panel := range dashboard.Panels {
		if len(panel.Targets) == 0 && panel.Type != "row" {
			m.t.Errorf("panel %q has no query", panel.Title)
		}
		for _, target := range panel.Targets {
			if !m.had(variables.Replace(target.Expr)) {
				m.t.Errorf("panel %q has no data: %s", panel.Title, target.Expr)
			}
		}
	}
}

// lint gives a node's metrics to promtool.
func (m *monitoring) lint(n *gateway) {
	m.t.Helper()
	cmd := exec.CommandContext(m.t.Context(), testserver.Program(m.t, "promtool"), "check", "metrics")
	cmd.Stdin = m.get(n.http + "/metrics")
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Errorf("promtool check metrics: %v\n%s", err, out)
	}
}
