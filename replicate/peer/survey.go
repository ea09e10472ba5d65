package peer

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"sync"
)

// helloKind is the call that watchers and surveys make.
const helloKind = "hello"

// Description is a node's state and configuration, as others need them for Decide.
type Description struct {
	// Listed are the nodes of cluster.peers, including this one.
	Listed []string `json:"listed"`
	// Lanes is cluster.lanes or the recorded number. 0 follows the others.
	Lanes uint32 `json:"lanes"`
	// Empty says for each lane that this node has never had a log or snapshot of it. Unknown lanes
	// at the end may be left out.
	Empty []bool `json:"empty"`
	// Plan is the plan that this node forms its lanes by, or nil. Publish it after it is on disk
	// and before the first lane is created. Others treat a node without plan and lanes as empty.
	Plan *Plan `json:"plan,omitempty"`
	// Members are the nodes and data directories in the cluster's state, or nil if unknown.
	Members []Member `json:"members,omitempty"`
	// Cluster is the log id of lane 0, or "" if unknown.
	Cluster string `json:"cluster,omitempty"`
}

// Formed reports whether the node holds part of a cluster, or is about to.
func (d *Description) Formed() bool {
	if d.Plan != nil || d.Cluster != "" || len(d.Members) > 0 {
		return true
	}
	for _, empty := range d.Empty {
		if !empty {
			return true
		}
	}
	return false
}

// Member is a node of a cluster.
type Member struct {
	Node        string `json:"node"`
	Incarnation Hex16  `json:"incarnation"`
}

// Identity converts the member to an Identity.
func (m Member) Identity() Identity { return Identity{m.Node, m.Incarnation} }

// Hex16 is 16 bytes, written as 32 hex digits in JSON.
type Hex16 [16]byte

// MarshalText implements encoding.TextMarshaler.
func (x Hex16) MarshalText() ([]byte, error) { return []byte(hex.EncodeToString(x[:])), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (x *Hex16) UnmarshalText(text []byte) error {
	raw, err := hex.DecodeString(string(text))
	if err != nil || len(raw) != len(x) {
		return fmt.Errorf("%q is not 32 hex digits", text)
	}
	copy(x[:], raw)
	return nil
}

// Answer is a node's answer to the hello call.
type Answer struct {
	Member
	Release string `json:"release"`
	// Clock is the node's wall clock in Unix milliseconds.
	Clock int64 `json:"clock"`
	Description
	// Err says why there is no answer. Only Node is set beside it.
	Err error `json:"-"`
}

func (h *Hub) answerHello(_ context.Context, _ Call, out io.Writer) error {
	answer := Answer{
		Member:  Member{h.cfg.ID.Node, h.cfg.ID.Incarnation},
		Release: h.cfg.Release, Clock: h.cfg.Clock().UnixMilli(), Description: h.cfg.Describe(),
	}
	text, err := json.Marshal(answer)
	if err != nil {
		return fmt.Errorf("encoding the hello response: %w", err)
	}
	_, err = out.Write(text)
	return err
}

// ask makes the hello call to one node. It checks that the answer names that node.
func (h *Hub) ask(ctx context.Context, node string) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, h.cfg.DialTimeout+h.cfg.HandshakeTimeout)
	defer cancel()
	text, err := h.Call(ctx, node, helloKind, nil)
	if err != nil {
		return Answer{Member: Member{Node: node}, Err: err}, err
	}
	var a Answer
	if err := json.Unmarshal(text, &a); err != nil || a.Node != node {
		err = &Error{Node: node, Doing: "reading its hello response", Err: fmt.Errorf("%w: %w", errMalformed, err)}
		return Answer{Member: Member{Node: node}, Err: err}, err
	}
	return a, nil
}

// Survey asks the nodes for their descriptions, concurrently. It skips this node. Nothing is
// cached. Each node has DialTimeout plus HandshakeTimeout to answer.
func (h *Hub) Survey(ctx context.Context, nodes []string) map[string]Answer {
	var mu sync.Mutex
	var asking sync.WaitGroup
	answers := map[string]Answer{}
	for _, node := range nodes {
		if node == h.cfg.ID.Node {
			continue
		}
		asking.Go(func() {
			a, _ := h.ask(ctx, node) // the error is also in a.Err
			mu.Lock()
			defer mu.Unlock()
			answers[node] = a
		})
	}
	asking.Wait()
	return answers
}
