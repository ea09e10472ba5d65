package testserver

import (
	"context"
	"path/filepath"
	"testing"
)

// RegistryPath is where Apicurio has Confluent's API.
const RegistryPath = "/apis/ccompat/v7"

// Registry starts the schema registry Apicurio. It keeps its schemas in memory, so it is empty
// after each start.
func Registry(tb testing.TB) *Server {
	tb.Helper()
	java := Program(tb, "java", "/usr/bin")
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
