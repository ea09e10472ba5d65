package opstest_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"forebay/internal/test/await"
)

// askAs wants a 200 from a server whose certificate has the given name and authority.
func askAs(name, ca string, request *http.Request) error {
	trust := &tls.Config{ServerName: name, RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM([]byte(ca))
	transport := &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}
	answer, err := (&http.Client{Transport: transport, Timeout: patience}).Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", request.URL, answer.Status)
	}
	return nil
}

// post sends a record, as a client of the Service for posts does.
func (p pod) post(t *testing.T, ca string) {
	t.Helper()
	await.Success(t, "a post to "+p.name, func() error {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+p.listen+"/topics/events", strings.NewReader("hello"))
		must(t, err)
		request.Header.Set("Authorization", "Bearer "+postsToken)
		request.Header.Set("Content-Type", "text/plain")
		return askAs(p.posts.at("metadata.name").String(), ca, request)
	})
}

// scrape asks for the metrics, as the pod's job in the example does.
func (p pod) scrape(t *testing.T, ca string) {
	t.Helper()
	if monitor := p.kinds["ServiceMonitor"]; monitor.value != nil {
		p.scrapeAs(t, monitor, ca)
	}
	var example object
	must(t, yaml.Unmarshal([]byte(read(t, "kubernetes/prometheus.yml.example")), &example.value))
	targets := fmt.Sprintf("[%s.%s.default.svc:%s]", p.name, p.kinds["Service"].at("metadata.name"), p.container.at("ports").named("https").at("containerPort"))
	for _, job := range example.at("scrape_configs").items() {
		if job.at("static_configs").items()[0].at("targets").String() == targets {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, job.at("scheme").String()+"://"+p.http+"/metrics", nil)
			must(t, err)
			must(t, askAs(job.at("tls_config.server_name").String(), ca, request))
			return
		}
	}
	t.Errorf("no job scrapes %s", targets)
}

// scrapeAs asks for the metrics, as the only endpoint of a ServiceMonitor that keeps the pod does.
func (p pod) scrapeAs(t *testing.T, monitor object, ca string) {
	t.Helper()
	endpoints := slices.DeleteFunc(monitor.at("spec.endpoints").items(), func(endpoint object) bool {
		return endpoint.at("relabelings").items()[0].at("regex").String() != p.name
	})
	if len(endpoints) != 1 {
		t.Fatalf("%s has the endpoints %v", p.name, endpoints)
	}
	endpoint, service := endpoints[0], p.kinds["Service"]
	same(t, map[string][2]any{
		"the monitored Service": {monitor.at("spec.selector.matchLabels"), service.at("metadata.labels")},
		"the monitored port":    {service.at("spec.ports").named(endpoint.at("port").String()).at("port"), 8420},
		"the monitor's CA":      {endpoint.at("tlsConfig.ca.secret"), "map[key:ca.crt name:forebay-tls]"},
	})
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, endpoint.at("scheme").String()+"://"+p.http+"/metrics", nil)
	must(t, err)
	must(t, askAs(endpoint.at("tlsConfig.serverName").String(), ca, request))
}
