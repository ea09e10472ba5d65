package testserver

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

// Prometheus starts Prometheus. files are put into its directory, and include prometheus.yml.
func Prometheus(tb testing.TB, files map[string]string) *Server {
	tb.Helper()
	s := newServer(tb, Options{})
	s.bootMonitor(files, Program(tb, "prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=data",
		"--rules.alert.resend-delay=1s")
	return s
}

// Alertmanager starts an Alertmanager without peers.
func Alertmanager(tb testing.TB, config string) *Server {
	tb.Helper()
	s := newServer(tb, Options{})
	s.bootMonitor(map[string]string{"alertmanager.yml": config}, Program(tb, "prometheus-alertmanager"),
		"--config.file=alertmanager.yml", "--storage.path=data", "--cluster.listen-address=")
	return s
}

func (s *Server) bootMonitor(files map[string]string, command ...string) {
	s.tb.Helper()
	for name, text := range files {
		path := filepath.Join(s.Dir, name)
		check(s.tb, os.WriteFile(path, []byte(text), 0o600))
		check(s.tb, os.Chmod(path, 0o644)) // the server may run as another user
	}
	s.command = command
	s.command = append(s.command, "--web.listen-address="+s.Addr)
	s.ready = func(ctx context.Context) error { return answersOK(ctx, "http://"+s.Addr+"/-/ready") }
	s.Boot()
}
