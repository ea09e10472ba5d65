package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// guarded serves a handler through a gate, and gives its address.
func guarded(t *testing.T, most int, handler http.HandlerFunc) (*Gate, *http.Server, string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gate := NewGate(l, most, func() {})
	server := &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute, WriteTimeout: time.Minute}
	gate.Guard(server)
	served := make(chan error, 1)
	go func() { served <- server.Serve(gate) }()
	t.Cleanup(func() {
		_ = server.Close()
		if err := <-served; !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
	})
	return gate, server, l.Addr().String()
}

func dial(t *testing.T, address string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(30 * time.Second))
	return c
}

const plainRequest = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"

// ask sends a request, and gives what comes back.
func ask(t *testing.T, c net.Conn) string {
	t.Helper()
	if _, err := io.WriteString(c, plainRequest); err != nil {
		return err.Error()
	}
	return answerOn(c)
}

// answerOn reads one answer, and gives its body and the error.
func answerOn(c net.Conn) string {
	answer, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return fmt.Sprint(string(text), err)
}

// Silent connections are evicted in favour of those with a request. A connection that is being
// answered is never evicted.
func TestSilentConnectionsGiveWay(t *testing.T) {
	const most = 8
	begun, release := make(chan struct{}), make(chan struct{})
	var asked atomic.Int32
	gate, _, address := guarded(t, most, func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) == 1 {
			close(begun)
			<-release
		}
		_, _ = io.WriteString(w, "here")
	})
	long, answer := dial(t, address), make(chan string, 1)
	go func() { answer <- ask(t, long) }()
	select {
	case <-begun: // until then, the gate may close that connection too
	case got := <-answer:
		t.Fatalf("the first request got %q", got)
	}
	for range 10 * most {
		dial(t, address)
	}
	for range 3 {
		if got := ask(t, dial(t, address)); got != "here<nil>" {
			t.Errorf("one that asked got %q", got)
		}
	}
	if open := gate.Open(); open > most {
		t.Errorf("%d connections are open", open)
	}
	if gate.TurnedOut() < 9*most {
		t.Errorf("%d were closed to make room", gate.TurnedOut())
	}
	close(release)
	if got := <-answer; got != "here<nil>" {
		t.Errorf("the one that was being answered got %q", got)
	}
}

// TestManyWhoAskAtOnceAreAllAnswered: a client that finds no free slot waits.
func TestManyWhoAskAtOnceAreAllAnswered(t *testing.T) {
	gate, _, address := guarded(t, 4, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "here")
	})
	var clients sync.WaitGroup
	for range 200 {
		c := dial(t, address)
		// The request goes out before the next client comes, so no connection counts as silent.
		if _, err := io.WriteString(c, plainRequest); err != nil {
			t.Error(err)
			break
		}
		clients.Go(func() {
			defer func() { _ = c.Close() }()
			if got := answerOn(c); got != "here<nil>" {
				t.Errorf("got %q", got)
			}
		})
	}
	clients.Wait()
	if gate.TurnedOut() > 0 {
		t.Errorf("%d were closed to make room", gate.TurnedOut())
	}
}

// pipes is a listener without a network, for virtual time.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error { close(p); return nil }

func (p pipes) Addr() net.Addr { return &net.UnixAddr{} }

// A long answer continues as long as the client reads it. It times out if the client does not
// read.
func TestALongAnswerGoesOnWhileItIsRead(t *testing.T) {
	const size, patience = 4 << 20, time.Minute
	for reads, took := range map[bool]time.Duration{true: size / writeChunk * patience / 2, false: patience} {
		t.Run(fmt.Sprint("read: ", reads), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				listener, outcome := make(pipes, 1), make(chan error, 1)
				gate := NewGate(listener, 4, func() {})
				server := &http.Server{WriteTimeout: patience, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					_, err := w.Write(make([]byte, size))
					outcome <- err
				})}
				gate.Guard(server)
				go func() { _ = server.Serve(gate) }()
				defer func() { _ = server.Close() }()
				client, end := net.Pipe()
				defer func() { _ = client.Close() }()
				listener <- end
				began := time.Now()
				if _, err := io.WriteString(client, "GET / HTTP/1.0\r\n\r\n"); err != nil {
					t.Fatal(err)
				}
				go func() {
					for reads {
						if _, err := io.CopyN(io.Discard, client, writeChunk); err != nil {
							return
						}
						time.Sleep(patience / 2)
					}
				}()
				if err := <-outcome; (err == nil) != reads || time.Since(began).Round(patience) != took.Round(patience) {
					t.Errorf("the answer ended with %v after %s, want %s", err, time.Since(began), took)
				}
			})
		})
	}
}

// A connection that waits for a free slot does not block the server's shutdown.
func TestAClosedGateLetsNobodyWait(t *testing.T) {
	begun, release := make(chan struct{}), make(chan struct{})
	_, server, address := guarded(t, 1, func(http.ResponseWriter, *http.Request) { close(begun); <-release })
	c := dial(t, address)
	go ask(t, c)
	<-begun
	dial(t, address) // finds no free slot
	ended := make(chan error, 1)
	go func() { ended <- server.Shutdown(context.Background()) }()
	close(release)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
