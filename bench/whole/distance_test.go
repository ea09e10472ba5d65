package whole

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// atDistance starts a proxy that adds a delay to each round trip to a server, and returns the
// proxy's address. Like a long cable, the proxy does not limit how much data is in flight.
func atDistance(t *testing.T, server string, delay time.Duration) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var links sync.WaitGroup
	links.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			links.Go(func() { relay(t.Context(), client, server, delay) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		links.Wait()
	})
	return listener.Addr().String()
}

// relay applies the whole delay to the responses, so that the kernel can forward the much larger
// requests without copying them.
func relay(ctx context.Context, client net.Conn, address string, delay time.Duration) {
	defer func() { _ = client.Close() }()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return
	}
	hangUp := func() { _ = server.Close() }
	defer context.AfterFunc(ctx, hangUp)()

	type piece struct {
		data []byte
		due  time.Time
	}
	const maxPieces = 1024
	inFlight := make(chan piece, maxPieces)
	var copiers sync.WaitGroup
	copiers.Go(func() {
		_, _ = io.Copy(server, client) // either side may hang up
		hangUp()
	})
	copiers.Go(func() {
		defer close(inFlight)
		for buffer := make([]byte, 64<<10); ; {
			n, err := server.Read(buffer)
			if err != nil {
				return
			}
			inFlight <- piece{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	})
	for p := range inFlight {
		time.Sleep(time.Until(p.due))
		_, _ = client.Write(p.data) // the other direction notices a closed connection
	}
	_ = client.Close()
	copiers.Wait()
}
