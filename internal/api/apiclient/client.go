// Package apiclient is the client for a node's HTTP API. It connects either to one node or to
// whichever node of a cluster responds.
//
// A read request may fail over to another node. A request that changes something is never sent a
// second time if it may already have reached a node.
package apiclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// maxAnswer bounds the bytes that a client reads of one answer.
const maxAnswer = 256 << 20

// Client calls a node's API. It is safe for concurrent use.
type Client struct {
	base  string
	token string
	http  *http.Client

	// nodes has a client for each of several addresses, and chosen is the one in use. See Connect.
	nodes  []*Client
	chosen atomic.Pointer[Client]
	// unusable, if not nil, is the error of every request.
	unusable error
}

const (
	// readTimeout bounds a read, including its answer. It is short: a node answers from memory.
	readTimeout = 10 * time.Second
	// changeTimeout bounds a change, which waits for the log's disk. It covers a reload that meets
	// an election, with the longest cluster.electionTimeout.
	changeTimeout = 110 * time.Second
)

// ErrUnavailable says that no node answered at the address.
var ErrUnavailable = errors.New("cannot reach a Forebay node")

// New makes a client for a node at "host:port" or a URL.
func New(address, token string) *Client {
	base := strings.TrimSuffix(address, "/")
	if !strings.Contains(base, "://") {
		base = "http://" + base
	}
	return &Client{base: base, token: token, http: &http.Client{}}
}

// Status asks for /api/v1/status.
func (c *Client) Status(ctx context.Context) (api.Status, error) {
	status, err := call[api.Status](ctx, c, http.MethodGet, "/api/v1/status", nil)
	if err == nil && status.Lanes == nil { // the answer is JSON, but not from a node
		err = fmt.Errorf("%w at %s: a different service responded; check that the address (--addr, FOREBAY_ADDR) matches node.http", ErrUnavailable, c.base)
	}
	return status, err
}

// Cluster asks for /api/v1/cluster.
func (c *Client) Cluster(ctx context.Context) (api.Cluster, error) {
	return call[api.Cluster](ctx, c, http.MethodGet, "/api/v1/cluster", nil)
}

// AddMember takes a node into the cluster.
func (c *Client) AddMember(ctx context.Context, node, address string) (api.Change, error) {
	return c.change(ctx, "add", api.MemberAddition{Node: node, Address: address})
}

// RemoveMember takes a node out of the cluster.
func (c *Client) RemoveMember(ctx context.Context, node string) (api.Change, error) {
	return c.change(ctx, "remove", api.MemberName{Node: node})
}

// ReplaceMember gives a node's place to another, or to itself with an empty disk.
func (c *Client) ReplaceMember(ctx context.Context, old, node, address string) (api.Change, error) {
	return c.change(ctx, "replace", api.MemberReplacement{Old: old, Node: node, Address: address})
}

// ReplaceInPlace replaces a member with a node of the same name and address.
func (c *Client) ReplaceInPlace(ctx context.Context, node string) (api.Change, error) {
	cluster, err := c.Cluster(ctx)
	if err != nil {
		return api.Change{}, err
	}
	old, err := cluster.Member(node)
	if err != nil {
		return api.Change{}, err
	}
	return c.ReplaceMember(ctx, old.Node, old.Node, old.Address)
}

// TransferLead moves a lane's lead. If to is "", the cluster chooses the node.
func (c *Client) TransferLead(ctx context.Context, lane uint32, to string) (api.Change, error) {
	return c.change(ctx, "transfer", api.LeadTransfer{Lane: &lane, To: to})
}

// StepDown makes a node give up all its leads.
func (c *Client) StepDown(ctx context.Context, node string) (api.Change, error) {
	return c.change(ctx, "step-down", api.MemberName{Node: node})
}

func (c *Client) change(ctx context.Context, verb string, body any) (api.Change, error) {
	return call[api.Change](ctx, c, http.MethodPost, "/api/v1/cluster/"+verb, body)
}

// Ready asks /-/ready why the node is not ready. The list is empty when it is.
func (c *Client) Ready(ctx context.Context) ([]string, error) {
	answer, err := c.do(ctx, http.MethodGet, "/-/ready", nil)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	var body struct {
		Reasons []string `json:"reasons"`
	}
	err = json.NewDecoder(io.LimitReader(answer.Body, maxAnswer)).Decode(&body)
	return body.Reasons, err
}

// Batches asks for one page of batches, newest first. Their numbers are less than the argument
// before. If that is 0, the page starts with the newest batch.
func (c *Client) Batches(ctx context.Context, lane uint32, before uint64, limit int) (api.BatchPage, error) {
	query := url.Values{"lane": {strconv.FormatUint(uint64(lane), 10)}, "limit": {strconv.Itoa(limit)}}
	if before > 0 {
		query.Set("before", strconv.FormatUint(before, 10))
	}
	return call[api.BatchPage](ctx, c, http.MethodGet, "/api/v1/batches?"+query.Encode(), nil)
}

// PauseSink pauses a sink or resumes it.
func (c *Client) PauseSink(ctx context.Context, name string, paused bool) error {
	verb := "resume"
	if paused {
		verb = "pause"
	}
	_, err := call[struct{}](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/"+verb, struct{}{})
	return err
}

// RemoveSink makes the node forget a sink.
func (c *Client) RemoveSink(ctx context.Context, name string, givesUpFrom record.BatchID, acceptRepeats bool) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/remove", api.SinkRemoval{GivesUpFrom: givesUpFrom.String(), AcceptRepeats: acceptRepeats})
	return err
}

// ParkedRecord reads one parked record.
func (c *Client) ParkedRecord(ctx context.Context, lane uint32, id uint64) (api.Record, error) {
	return call[api.Record](ctx, c, http.MethodGet, fmt.Sprintf("/api/v1/parked/%d/%d", lane, id), nil)
}

// DiscardParked forgets parked records for good.
func (c *Client) DiscardParked(ctx context.Context, lane uint32, ids []uint64) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/api/v1/parked/discard", api.Discard{Lane: lane, IDs: ids})
	return err
}

// SkipGap lets a waiting partition go on. With preview, it only returns the gap.
func (c *Client) SkipGap(ctx context.Context, topic string, partition int32, preview bool) (api.Gap, error) {
	return call[api.Gap](ctx, c, http.MethodPost, "/api/v1/gaps/skip", api.Skip{Topic: topic, Partition: &partition, DryRun: preview})
}

// AcceptCluster makes the gateway go on with another Kafka cluster.
func (c *Client) AcceptCluster(ctx context.Context, id string) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/api/v1/receiver/accept-cluster", api.AcceptCluster{Cluster: id})
	return err
}

// Config asks for the configuration in force.
func (c *Client) Config(ctx context.Context) (string, error) {
	answer, err := c.do(ctx, http.MethodGet, "/api/v1/config", nil)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return "", c.refusal(answer)
	}
	if !strings.HasPrefix(answer.Header.Get("Content-Type"), "application/toml") {
		return "", c.notANode(answer, nil)
	}
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	return string(text), err
}

func call[T any](ctx context.Context, c *Client, method, path string, body any) (T, error) {
	var result T
	answer, err := c.do(ctx, method, path, body)
	if err != nil {
		return result, err
	}
	defer answer.Body.Close()
	return decode[T](c, answer)
}

// decode reads a JSON answer.
func decode[T any](c *Client, answer *http.Response) (result T, _ error) {
	if answer.StatusCode != http.StatusOK {
		return result, c.refusal(answer)
	}
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return result, fmt.Errorf("reading the response from %s: %w", c.base, err)
	}
	if err := json.Unmarshal(text, &result); err != nil {
		return result, c.notANode(answer, text)
	}
	return result, nil
}

// refusal reads an answer that is not a success.
func (c *Client) refusal(answer *http.Response) error {
	var problem api.Problem
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil || json.Unmarshal(text, &problem) != nil || problem.Error == "" {
		return c.notANode(answer, text)
	}
	return &AnswerError{Status: answer.StatusCode, Message: problem.Error, NothingToDo: problem.NothingToDo}
}

// notANode is the error for an answer that is not a node's, or for a node that wants TLS.
func (c *Client) notANode(answer *http.Response, text []byte) error {
	if bytes.Contains(text, []byte("HTTP request to an HTTPS server")) {
		return fmt.Errorf("%w at %s: the server requires TLS; use https://%s as the address (--addr, FOREBAY_ADDR)", ErrUnavailable, c.base, strings.TrimPrefix(c.base, "http://"))
	}
	what := answer.Status
	if kind := answer.Header.Get("Content-Type"); kind != "" {
		what += ", " + kind
	}
	return fmt.Errorf("%w at %s: a different service responded (%s); check that the address (--addr, FOREBAY_ADDR) matches node.http", ErrUnavailable, c.base, what)
}

// AnswerError is a node's answer that was not a success.
type AnswerError struct {
	Status  int
	Message string
	// NothingToDo is that of [api.Problem].
	NothingToDo bool
}

func (e *AnswerError) Error() string { return e.Message }

func (c *Client) do(ctx context.Context, method, path string, body any) (*http.Response, error) {
	if method == http.MethodGet {
		return c.send(ctx, method, path, body, readTimeout)
	}
	return c.send(ctx, method, path, body, changeTimeout)
}

// send makes a request. The timeout includes reading the body later. Zero means no timeout.
func (c *Client) send(ctx context.Context, method, path string, body any, timeout time.Duration) (*http.Response, error) {
	switch {
	case c.unusable != nil:
		return nil, c.unusable
	case c.nodes != nil:
		return c.sendToAny(ctx, method, path, body, timeout)
	}
	var reader io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		reader = bytes.NewReader(text)
	}
	// No byte of a request leaves before it has a connection.
	var connected atomic.Bool
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	request, err := http.NewRequestWithContext(traced, method, c.base+path, reader)
	if err != nil {
		return nil, err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	asking := *c.http
	asking.Timeout = timeout
	answer, err := asking.Do(request)
	if err == nil {
		return answer, nil
	}
	sent, warning := connected.Load(), ""
	if sent && method != http.MethodGet {
		warning = " (the change may have been applied anyway)"
	}
	var late interface{ Timeout() bool }
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		err = fmt.Errorf("%w at %s: connection refused; check that `forebay run` is running and that the address (--addr, FOREBAY_ADDR) matches its node.http", ErrUnavailable, c.base)
	case errors.As(err, &late) && late.Timeout() && timeout > 0 && ctx.Err() == nil:
		err = c.timeoutError(timeout, warning)
	default:
		err = fmt.Errorf("%w%s: %w%s", ErrUnavailable, warning, err, certificateAdvice(err))
	}
	if sent {
		err = sentError{err}
	}
	return nil, err
}

// timeoutError says that the node did not answer in time.
func (c *Client) timeoutError(timeout time.Duration, more string) error {
	return fmt.Errorf("%w at %s: timed out after %s%s; check that `forebay run` is running there, and look at its log output", ErrUnavailable, c.base, timeout, more)
}
