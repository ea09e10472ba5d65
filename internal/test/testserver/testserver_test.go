package testserver

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"testing"
)

func TestServersComeBackAfterAKill(t *testing.T) {
	minio := func(tb testing.TB, o Options) *Server { return MinIO(tb, o) }
	for name, start := range map[string]func(testing.TB, Options) *Server{
		"PostgreSQL": Postgres, "MariaDB": MariaDB, "MySQL": MySQL, "MinIO": minio,
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t, Options{})
			s.Kill9()
			if s.ready(t.Context()) == nil {
				t.Fatal("the server answers after the kill")
			}
			s.Boot()
		})
	}
}

func TestPostgresFreesItsSharedMemory(t *testing.T) {
	var files []string
	t.Run("server", func(t *testing.T) {
		mapped, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", Postgres(t, Options{}).process.PID()))
		if err != nil {
			t.Skipf("skipped: requires Linux: %v", err)
		}
		if files = regexp.MustCompile(`/dev/shm/PostgreSQL\.\d+`).FindAllString(string(mapped), -1); files == nil {
			t.Fatalf("the server has mapped no shared memory:\n%s", mapped)
		}
	})
	for _, file := range files {
		if _, err := os.Stat(file); err == nil {
			t.Errorf("%s remains after the test", file)
		}
	}
}

func TestProxy(t *testing.T) {
	for name, c := range map[string]struct {
		verdict        Verdict
		server, client string
	}{
		"pass":         {Pass, "ping", "pong"},
		"cut":          {Cut, "", ""},
		"lose answers": {LoseAnswers, "ping", ""},
	} {
		t.Run(name, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			check(t, err)
			defer listener.Close()
			p := NewProxy(t, listener.Addr().String())
			p.Judge(func(context.Context, []byte) Verdict { return c.verdict })
			client, err := net.Dial("tcp", p.Addr)
			check(t, err)
			defer func() { _ = client.Close() }()
			server, err := listener.Accept()
			check(t, err)
			_, _ = io.WriteString(client, "ping")
			if got, _ := io.ReadAll(io.LimitReader(server, 4)); string(got) != c.server {
				t.Errorf("the server got %q, want %q", got, c.server)
			}
			_, _ = io.WriteString(server, "pong")
			_ = server.Close()
			if got, _ := io.ReadAll(client); string(got) != c.client {
				t.Errorf("the client got %q, want %q", got, c.client)
			}
		})
	}
}
