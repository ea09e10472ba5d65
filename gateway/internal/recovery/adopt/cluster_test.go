package adopt_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"forebay/gateway"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/loopback"
	"forebay/internal/test/await"
)

// others makes the site one of three nodes that share its files, and returns the other two.
func (s *site) others() (nodes []*site) {
	taken := []string{s.http}
	free := func() string {
		taken = append(taken, must(loopback.Free(taken...))(s.t))
		return taken[len(taken)-1]
	}
	s.peers = fmt.Sprintf("{ n1 = %q, n2 = %q, n3 = %q }", free(), free(), free())
	s.sinks = strings.ReplaceAll(filesSink, "DIR", s.dir) + "shared = true\n"
	for _, id := range []string{"n2", "n3"} {
		n := *s
		n.id, n.dir, n.http = id, s.t.TempDir(), free()
		n.client = apiclient.New(n.http, "")
		nodes = append(nodes, &n)
	}
	return nodes
}

func (s *site) readiness() string {
	answer, err := http.DefaultClient.Do(must(http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+s.http+"/-/ready", nil))(s.t))
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	return answer.Status + ": " + string(must(io.ReadAll(answer.Body))(s.t))
}

func (s *site) awaitReadiness(words string) {
	s.t.Helper()
	await.That(s.t, s.id+" to say "+words, func() bool { return s.t.Failed() || strings.Contains(s.readiness(), words) }, s.readiness)
}

func TestNodesThatKeepTheOldLogStayOutside(t *testing.T) {
	s := newSite(t, 1)
	others := s.others()
	each := func(do func(*site)) {
		for _, n := range others {
			do(n)
		}
	}
	each((*site).start)
	s.start()
	s.produce("files")
	each(func(n *site) { n.stop() })
	s.stop()
	s.adopt()

	ended := make(chan error, len(others))
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	each(func(n *site) {
		options := gateway.Options{ConfigFile: n.configure(), Log: io.Discard}
		go func() { ended <- gateway.Run(ctx, options) }()
	})
	s.start()
	each(func(*site) { fails(t, <-ended, "from before the adoption") })
	each((*site).loseDisk)
	each((*site).start)
	each(func(n *site) { n.awaitReadiness("200 OK") })
	s.produce("files")
}
