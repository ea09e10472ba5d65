package membership

import (
	"log/slog"

	"forebay/gateway/internal/config"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// fakeNode is the node n1 with its manager. Methods that no test needs panic.
type fakeNode struct {
	Node
	Storage
	manager *Manager
	hub     *peer.Hub
	lanes   []*fakeLane
}

// newFakeNode makes a node without a hub, whose lanes are closed.
func newFakeNode(lanes int) *fakeNode {
	n := &fakeNode{}
	for range lanes {
		n.lanes = append(n.lanes, &fakeLane{handOvers: make(chan *HandOver)})
	}
	file := &config.Config{Node: config.Node{ID: "n1", Gateway: "g"}}
	n.manager = New(Config{File: file, Node: n, Storage: n, Logger: slog.New(slog.DiscardHandler)})
	return n
}

func (n *fakeNode) Hub() *peer.Hub       { return n.hub }
func (n *fakeNode) Stopping() bool       { return false }
func (n *fakeNode) Disk() replicate.Disk { return replicate.Disk{} }

func (n *fakeNode) Lane(number uint32) (Lane, error) { return n.lanes[number], nil }

func (n *fakeNode) Lanes() (lanes []Lane) {
	for _, l := range n.lanes {
		lanes = append(lanes, l)
	}
	return lanes
}

type fakeLane struct {
	Lane
	open      *replicate.Lane
	handOvers chan *HandOver
}

func (l *fakeLane) View() (*replicate.Lane, *replicate.Term) { return l.open, nil }
func (l *fakeLane) WhyClosed() string                        { return "" }
func (l *fakeLane) HandOvers() chan<- *HandOver              { return l.handOvers }
