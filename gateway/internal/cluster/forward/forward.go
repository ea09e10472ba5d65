// Package forward runs an operation on the leader of a lane, regardless of which node received the
// request.
//
// Requests and responses are sent as JSON in the control call "lane.<name>". A request is forwarded
// at most once: a node that receives a forwarded request and does not lead the lane rejects it. The
// package is stateless and safe for concurrent use.
package forward

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/replicate/peer"
)

const (
	// ElectionWait bounds the wait for a lane without a leader. An election takes less while a
	// majority is up. A longer election timeout adds to it: see [Router].
	ElectionWait = 3 * time.Second
	// electionPoll is the pause between two attempts during an election.
	electionPoll = 100 * time.Millisecond
	// maxAnswer bounds an answer, in bytes. A command reads no more than this either.
	maxAnswer = 256 << 20
)

// Router finds the leader of a lane. L is the caller's own type for a lane of this node.
type Router[L any] interface {
	// Hub connects to the other nodes.
	Hub() *peer.Hub
	// Leader names the node that must run the lane's operations. "" means this node.
	Leader(ctx context.Context, lane uint32) (string, error)
	// Leading returns the lane if this node leads it and is at work in it.
	Leading(lane uint32) (L, error)
	// ElectionWait is the constant of that name, plus what cluster.electionTimeout adds.
	ElectionWait() time.Duration
}

// Op is an operation that only the leader of a lane can run. A is its argument, R its result.
type Op[L, A, R any] struct {
	// Name identifies the operation between nodes. It must never change.
	Name string
	do   func(L, context.Context, A) (R, error)
}

// New declares an operation. The leader runs do.
func New[L, A, R any](name string, do func(L, context.Context, A) (R, error)) Op[L, A, R] {
	return Op[L, A, R]{name, do}
}

// errorKinds are the errors that keep their meaning between nodes, by their name on the wire.
var errorKinds = map[string]error{
	"notFound":  api.ErrNotFound,
	"conflict":  api.ErrConflict,
	"notLeader": api.ErrNotLeader,
	"invalid":   api.ErrInvalid,
	"refused":   record.ErrRefused,
	"leadLost":  record.ErrLeadLost,
	"released":  record.ErrReleased,
}

type request[A any] struct {
	Lane uint32 `json:"lane"`
	Args A      `json:"args"`
	// Marks says that the caller redacts quotes of records. A node of 0.2 does not.
	Marks bool `json:"marks,omitempty"`
}

type response[R any] struct {
	Result R      `json:"result"`
	Kind   string `json:"kind,omitempty"`
	Error  string `json:"error,omitempty"`
	// Marks says that quotes of records are marked. A node of 0.2 marks none.
	Marks bool `json:"marks,omitempty"`
}

// rewriteSinkErrors changes the errors of sinks in a result. Apart from the reasons of parked
// records, no other text of a result can quote a record.
func rewriteSinkErrors(result any, change func(string) string) {
	if lane, ok := result.(api.Lane); ok {
		for i := range lane.Sinks {
			lane.Sinks[i].LastError = change(lane.Sinks[i].LastError)
		}
	}
}

// Serve offers the operation to the other nodes.
func (o Op[L, A, R]) Serve(r Router[L]) {
	r.Hub().Handle("lane."+o.Name, func(ctx context.Context, call peer.Call, out io.Writer) error {
		var q request[A]
		if err := json.Unmarshal(call.Request, &q); err != nil {
			return fmt.Errorf("reading the request: %w", err)
		}
		result, err := o.local(ctx, r, q.Lane, q.Args)
		a := response[R]{Result: result, Marks: true}
		if !q.Marks {
			rewriteSinkErrors(a.Result, record.Redact)
		}
		if err != nil {
			a.Error = err.Error()
			for name, kind := range errorKinds {
				if errors.Is(err, kind) {
					a.Kind = name
				}
			}
		}
		text, err := json.Marshal(a)
		if err == nil {
			_, err = out.Write(text)
		}
		return err
	})
}

func (o Op[L, A, R]) local(ctx context.Context, r Router[L], lane uint32, args A) (R, error) {
	l, err := r.Leading(lane)
	if err != nil {
		var none R
		return none, err
	}
	return o.do(l, ctx, args)
}

// Call runs the operation once, on the lane's leader.
func (o Op[L, A, R]) Call(ctx context.Context, r Router[L], lane uint32, args A) (R, error) {
	leader, err := r.Leader(ctx, lane)
	switch {
	case err != nil:
		var none R
		return none, err
	case leader == "":
		return o.local(ctx, r, lane, args)
	}
	return o.CallNode(ctx, r.Hub(), lane, leader, args)
}

// CallNode asks one node to run the operation. That node refuses unless it leads the lane.
func (o Op[L, A, R]) CallNode(ctx context.Context, hub *peer.Hub, lane uint32, leader string, args A) (R, error) {
	var none R
	text, err := json.Marshal(request[A]{Lane: lane, Args: args, Marks: true})
	if err != nil {
		return none, err
	}
	answer, err := hub.Stream(ctx, leader, "lane."+o.Name, text)
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(answer, maxAnswer))
		_ = answer.Close()
	}
	if errors.Is(err, peer.ErrUnknownKind) {
		return none, Refuse(api.ErrNotLeader, "%s, the leader of lane %d, runs an older version of Forebay or is still starting: %w", leader, lane, err)
	}
	if err != nil {
		return none, Refuse(api.ErrNotLeader, "%s, the leader of lane %d, is not responding: %w", leader, lane, err)
	}
	var a response[R]
	if err := json.Unmarshal(text, &a); err != nil {
		return none, fmt.Errorf("reading the response from %s: %w", leader, err)
	}
	if a.Error != "" {
		if kind := errorKinds[a.Kind]; kind != nil {
			return none, Refuse(kind, "%s", a.Error)
		}
		return none, fmt.Errorf("%s: %s", leader, a.Error)
	}
	if !a.Marks {
		rewriteSinkErrors(a.Result, record.MarkOldError)
	}
	return a.Result, nil
}

// Retry is Call, repeated during an election. The operation must be safe to run twice.
func (o Op[L, A, R]) Retry(ctx context.Context, r Router[L], lane uint32, args A) (R, error) {
	return DuringElection(ctx, r.ElectionWait(), func() (R, error) { return o.Call(ctx, r, lane, args) })
}

// DuringElection repeats do while it fails for lack of a leader, for about wait.
func DuringElection[R any](ctx context.Context, wait time.Duration, do func() (R, error)) (R, error) {
	for began := time.Now(); ; {
		r, err := do()
		leaderless := errors.Is(err, api.ErrNotLeader) || errors.Is(err, record.ErrLeadLost)
		if !leaderless || time.Since(began) > wait || retry.Sleep(ctx, electionPoll) != nil {
			return r, err
		}
	}
}

// AwaitVersion repeats a check of the cluster's version until it passes, for about wait.
// The version is recorded a moment after a cluster has formed, or after its last node's upgrade.
func AwaitVersion(ctx context.Context, wait time.Duration, check func() error) error {
	for began := time.Now(); ; {
		err := check()
		if err == nil || time.Since(began) > wait || retry.Sleep(ctx, electionPoll) != nil {
			return err
		}
	}
}

// Refuse makes an error that matches kind, such as api.ErrConflict. Its text is the formatted
// message alone, for the operator.
func Refuse(kind error, format string, args ...any) error {
	return &refusal{kind, fmt.Errorf(format, args...)}
}

type refusal struct{ kind, message error }

func (r *refusal) Error() string   { return r.message.Error() }
func (r *refusal) Unwrap() []error { return []error{r.kind, r.message} }

// LaneError is a sentence whose subject is a lane.
type LaneError struct {
	Lane uint32
	// What is the rest of the sentence, such as "has no leader".
	What string
}

func (e *LaneError) Error() string { return fmt.Sprintf("lane %d %s", e.Lane, e.What) }
