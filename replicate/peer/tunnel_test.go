package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
)

func TestTunnel(t *testing.T) {
	n1, n2 := pairOf(t, nil)
	ctx := awaitCtx(t)
	if _, err := n1.Tunnel(ctx, "n2", "echo"); !errors.Is(err, ErrUnknownKind) {
		t.Errorf("a node without the handler: %v", err)
	}
	n2.HandleTunnel("echo", func(_ context.Context, conn net.Conn) { _, _ = io.Copy(conn, conn) })
	opening, cancel := context.WithCancel(ctx)
	conn, err := n1.Tunnel(opening, "n2", "echo")
	cancel() // the tunnel outlives this context
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	sent := bytes.Repeat([]byte("more than a call"), MaxRequest/8)
	go func() { _, _ = conn.Write(sent) }()
	got := make([]byte, len(sent))
	if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, sent) {
		t.Fatalf("the bytes came back otherwise: %v", err)
	}
	_ = n2.Close()
	if _, err := conn.Read(got); err == nil {
		t.Error("the tunnel outlives the other hub")
	}
}
