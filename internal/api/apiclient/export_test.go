package apiclient

import (
	"context"
	"net"
	"net/http"
)

// NewOver makes a client that connects through the test's dial function.
func NewOver(address string, dial func() (net.Conn, error)) *Client {
	c := New(address, "")
	c.http.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return dial() }}
	return c
}
