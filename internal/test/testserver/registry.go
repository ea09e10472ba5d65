package testserver

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"path/filepath"
	"testing"

	"forebay/sinks/registry/registrytest"
)

// RegistryPath is where Apicurio has Confluent's API.
const RegistryPath = "/apis/ccompat/v7"

// Registry starts the schema registry Apicurio. It keeps its schemas in memory, so it is empty
// after each start.
func Registry(tb testing.TB) *Server {
	tb.Helper()
	java := defaultProgram(tb, "java")
	jars, _ := filepath.Glob(Installed("apicurio", "*-runner.jar"))
	if len(jars) == 0 {
		tb.Fatalf("%s is set, but there is no Apicurio: run .ci/install-registry", Require)
	}
	s := newServer(tb, Options{})
	s.env = []string{"QUARKUS_HTTP_HOST=127.0.0.1", "QUARKUS_HTTP_PORT=" + s.port()}
	s.command = []string{java, "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-jar", jars[0]}
	s.ready = func(ctx context.Context) error { return answersOK(ctx, "http://"+s.Addr+RegistryPath+"/subjects") }
	s.Boot()
	return s
}

// Register adds a schema to a subject, and returns the schema's ID. url ends with [RegistryPath].
func Register(tb testing.TB, url, subject string, schema registrytest.Schema) int {
	tb.Helper()
	body, err := json.Marshal(schema)
	if err != nil {
		tb.Fatal(err)
	}
	request, err := http.NewRequestWithContext(tb.Context(), http.MethodPost, url+"/subjects/"+subject+"/versions", bytes.NewReader(body))
	if err != nil {
		tb.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		tb.Fatal(err)
	}
	defer response.Body.Close()
	var registered struct {
		ID      int
		Message string
	}
	if err := json.NewDecoder(response.Body).Decode(&registered); err != nil || response.StatusCode != http.StatusOK {
		tb.Fatalf("registering %s: %s: %s (%v)", subject, response.Status, registered.Message, err)
	}
	return registered.ID
}
