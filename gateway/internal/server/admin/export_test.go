package admin

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
)

// NewServer serves a node with one fixed token, and with open reading.
func NewServer(node Node, token string, metrics prometheus.Gatherer) *http.Server {
	return New(Options{Node: node, Tokens: func() Tokens { return Tokens{Change: token} }, Metrics: metrics})
}
