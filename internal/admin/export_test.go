package admin

import (
	"context"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
)

// Diagnose lists the problems of a status.
var Diagnose = diagnose

// NewServer serves a node with one fixed token, and with open reading.
func NewServer(node Node, token string, metrics prometheus.Gatherer) *http.Server {
	return New(Options{Node: node, Tokens: func() Tokens { return Tokens{Change: token} }, Metrics: metrics})
}

// NewClientOver makes a client that connects through the test's dial function.
func NewClientOver(address string, dial func() (net.Conn, error)) *Client {
	c := NewClient(address, "")
	c.http.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return dial() }}
	return c
}
