package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"

	"forebay/internal/api"
)

func TestASinkShowsItsHostAndDatabaseWithoutSecrets(t *testing.T) {
	// This server stands in for every destination, and closes each connection immediately.
	server := httptest.NewUnstartedServer(nil)
	server.Config.ConnState = func(c net.Conn, _ http.ConnState) { _ = c.Close() }
	server.Start()
	t.Cleanup(server.Close)
	address := server.Listener.Addr().String()
	_, port, _ := strings.Cut(address, ":")
	p := newPlace(t, newBroker(t, 1, "clicks"), "clicks")
	// The secret is too short for config.Scrubber, so the test does not depend on scrubbing.
	const secret = "s3cret"
	expand := strings.NewReplacer("ADDR", address, "PORT", port, "FILE", p.path("dsn"), "SECRET", secret).Replace
	t.Setenv("WEB_UI_POSTGRES", expand("postgres://ada:SECRET@ADDR/shop"))
	t.Setenv("WEB_UI_URL", expand("http://ADDR/SECRET?token=SECRET"))
	t.Setenv("WEB_UI_SERVER", expand("http://ADDR"))
	if err := os.WriteFile(p.path("dsn"), []byte(expand("ada:SECRET@tcp(ADDR)/shop")), 0o600); err != nil {
		t.Fatal(err)
	}
	cases := []struct{ settings, host, database string }{
		{`postgres = { table = "a", dsn = "postgres://ada:SECRET@ADDR/shop" }`, "ADDR", "shop"},
		{`postgres = { table = "b", dsn = "postgresql://ADDR/shop?user=ada&password=SECRET" }`, "ADDR", "shop"},
		{`postgres = { table = "c", dsn = "host=127.0.0.1 port=PORT password='SECRET x' user=ada dbname=shop" }`, "ADDR", "shop"},
		{`postgres = { table = "d", dsn = "jdbc:postgresql://ADDR/shop?user=ada&password=SECRET" }`, "ADDR", "shop"},
		{`postgres = { table = "e", dsn = "${env:WEB_UI_POSTGRES}" }`, "ADDR", "shop"},
		{`postgres = { table = "f", host = "127.0.0.1", port = PORT, user = "ada", password = "SECRET", database = "shop" }`, "ADDR", "shop"},
		{`postgres = { table = "g", dsn = "host=127.0.0.1 port=PORT user=ada dbname=shop;pwd=SECRET" }`, "", ""},
		{`mysql = { table = "a", dsn = "ada:SECRET@tcp(ADDR)/shop" }`, "ADDR", "shop"},
		{`mysql = { table = "b", dsn = "mysql://ada:SECRET@ADDR/shop" }`, "ADDR", "shop"},
		{`mysql = { table = "c", dsn = "jdbc:mysql://ADDR/shop?user=ada&password=SECRET" }`, "ADDR", "shop"},
		{`mysql = { table = "d", dsn = "${file:FILE}" }`, "ADDR", "shop"},
		{`http = { url = "http://ADDR/hooks/SECRET?key=SECRET", token = "SECRET" }`, "ADDR", ""},
		{`http = { url = "${env:WEB_UI_URL}" }`, "ADDR", ""},
		{`clickhouse = { url = "${env:WEB_UI_SERVER}", table = "shop.a", user = "ada", password = "SECRET" }`, "ADDR", ""},
		{`opensearch = { url = "${env:WEB_UI_SERVER}", index = "a", user = "ada", password = "SECRET" }`, "ADDR", ""},
		{`s3 = { endpoint = "${env:WEB_UI_SERVER}", bucket = "lake", format = "csv", region = "us-east-1", accessKey = "ada", secretKey = "SECRET" }`, "ADDR", ""},
		{fmt.Sprintf(`sqlite = { path = %q, table = "a" }`, p.path("rows.db")), "", ""},
	}
	p.node, p.sinks = "token = \"token-that-may-change\"\nreadToken = \"token-that-may-only-read\"", ""
	for i, c := range cases {
		p.sinks += fmt.Sprintf("[sinks.s%d]\nmapping.columns = [{ name = \"v\", value = \"string(value)\" }]\n%s\n", i, expand(c.settings))
	}
	r := p.start()
	r.awaitLead()
	var all api.SinkSummaries
	body := r.getWithToken("/api/v1/page/sinks", "token-that-may-only-read")
	if err := json.Unmarshal(body, &all); err != nil || len(all.Sinks) != len(cases) || strings.Contains(string(body), secret) {
		t.Fatalf("want %d sinks without a secret, got %s: %v", len(cases), body, err)
	}
	for _, got := range all.Sinks {
		i, _ := strconv.Atoi(got.Name[1:])
		c := cases[i]
		if !strings.HasPrefix(c.settings, got.Kind+" =") || got.Host != expand(c.host) || got.Database != c.database || (got.Within == "a") != (got.Kind == "sqlite") {
			t.Errorf("%s is listed as %+v", c.settings, got)
		}
	}
	for i, c := range cases {
		for _, token := range []string{"token-that-may-change", "token-that-may-only-read"} {
			body := r.getWithToken(fmt.Sprintf("/api/v1/page/sinks/s%d", i), token)
			var setup api.SinkSetup
			err := json.Unmarshal(body, &setup)
			if err != nil || setup.Host != expand(c.host) || setup.Database != c.database || strings.Contains(string(body), secret) {
				t.Errorf("%s with %s: want host %q and database %q without a secret, got %s: %v", c.settings, token, c.host, c.database, body, err)
			}
		}
	}
}

// getWithToken returns the body of a successful response from the node's HTTP API.
func (r *running) getWithToken(path, token string) []byte {
	r.t.Helper()
	request, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, "http://"+r.httpAddress()+path, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		r.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		r.t.Fatalf("GET %s: status %d, %s: %v", path, response.StatusCode, body, err)
	}
	return body
}
