package adopt_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/recovery/adopt"
	"forebay/internal/base/loopback"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// takePosts gives the node an HTTP receiver. The result posts the next value, and returns the
// status code.
func (s *site) takePosts() (post func() int) {
	listen := must(loopback.Free(s.http))(s.t)
	s.sinks += fmt.Sprintf("[receivers.web.http]\nlisten = %q\ntopics = ['p']\n", listen)
	return func() int {
		body := strings.NewReader(fmt.Sprint(s.produced))
		request := must(http.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://"+listen+"/topics/p", body))(s.t)
		request.Close = true // the node may restart
		answer, err := http.DefaultClient.Do(request)
		check(s.t, err)
		check(s.t, answer.Body.Close())
		return answer.StatusCode
	}
}

// outOfReach returns an adoption on another machine, which knows no address of the gateway.
func (s *site) outOfReach() *adopt.Command {
	c := s.command()
	c.File.Node.DataDir = s.path("new")
	c.File.Node.HTTP = must(loopback.Free(s.http))(s.t)
	c.File.Cluster = nil
	return c
}

func TestAGatewayWithoutKafkaIsRefusedAndThenFenced(t *testing.T) {
	s := newSite(t, 1)
	s.brokers = nil
	nodes := append(s.others(), s)
	posts := map[*site]func() int{}
	for _, n := range nodes {
		posts[n] = n.takePosts()
		n.start()
	}
	for _, n := range nodes {
		n.awaitReadiness("200 OK")
	}
	s.loseDisk()
	_, err := s.command().Run(t.Context())
	fails(t, err, "the gateway is still running (n2 at ")

	left := nodes[:2]
	await.That(t, "a post after the change of the leader", func() bool { return posts[left[0]]() == http.StatusOK })
	must(s.outOfReach().Run(t.Context()))(t)
	posts[left[0]]() // its delivery meets the fence
	for _, n := range left {
		n.awaitReadiness("a newer log has taken over")
		if code := posts[n](); code != http.StatusServiceUnavailable {
			t.Errorf("%s answers a post with %d", n.id, code)
		}
	}
}

func TestAFencedNodeTakesPostsAgainWithItsOwnDestination(t *testing.T) {
	s := newSite(t, 0)
	s.brokers, s.sinks = nil, filesSink
	post := s.takePosts()
	s.start()
	s.awaitReadiness("200 OK")
	beside := s.command()
	beside.File.Node.DataDir = s.path("new")
	_, err := beside.Run(t.Context())
	fails(t, err, "a node is still responding at "+s.http)
	s.stop()
	restore := s.backUp("files")
	must(beside.Run(t.Context()))(t)

	s.start()
	s.awaitReadiness("a newer log has taken over")
	if code := post(); code != http.StatusServiceUnavailable {
		t.Errorf("the first post is answered with %d", code)
	}
	s.stop()
	restore()
	s.start()
	s.awaitReadiness("200 OK")
	if code := post(); code != http.StatusOK {
		t.Errorf("a post is answered with %d", code)
	}
}

func TestAnIdleSinkNoticesTheAdoption(t *testing.T) {
	s := newSite(t, 0)
	c := s.command()
	idle := map[string]*sinkbuild.Sink{}
	for name := range c.File.Sinks {
		idle[name] = must(sinkbuild.Quiet(c.File, name))(t)
		check(t, idle[name].Open(t.Context(), sinks.Identity{
			Gateway: c.File.Node.Gateway, LogID: strings.Repeat("01", 16), Sink: name, Node: s.id, Term: 1, Next: record.BatchID{Seq: 1},
		}))
	}
	c.From, c.AcceptMissing, c.AcceptRepeats = adopt.Oldest(), true, true
	must(c.Run(t.Context()))(t)
	for name, sink := range idle {
		if err := sink.Delivery.Watch(t.Context()); !errors.Is(err, sinks.ErrFenced) {
			t.Errorf("%s: got %v", name, err)
		}
		check(t, sink.Close())
	}
}
