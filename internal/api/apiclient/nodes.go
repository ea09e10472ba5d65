package apiclient

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"forebay/internal/base/certs"
)

// Target says where a client finds the nodes of one gateway.
type Target struct {
	// Addresses lists the nodes, separated by commas. Each is "host:port" or a URL. With "NODE="
	// before it, the certificate must name that node instead of the host.
	Addresses string
	Token     string
	// CA is a PEM file with the authorities to trust, or "" for those of the system. With it, an
	// address without a scheme means HTTPS.
	CA string
}

// ErrTarget says that a Target cannot be used.
var ErrTarget = errors.New("no request was sent")

// headStart is how long a node may take to answer before the next one is tried as well.
const headStart = time.Second

// Connect makes a client. If the target cannot be used, each request fails with ErrTarget.
//
// With several nodes, the client picks the first that is ready and uses it as long as it answers.
// If that node stops answering, a read moves to another node. A change moves only if it has not
// been sent yet.
func Connect(t Target) *Client {
	var roots *x509.CertPool
	if t.CA != "" {
		var err error
		if roots, err = certs.ReadAuthorities(t.CA); err != nil {
			return &Client{unusable: fmt.Errorf("%w: cannot load the CA certificate (--ca, FOREBAY_CA): %w", ErrTarget, err)}
		}
	}
	var (
		nodes []*Client
		bases []string
	)
	for address := range strings.FieldsFuncSeq(t.Addresses, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		node := connectOne(address, t.Token, roots)
		nodes, bases = append(nodes, node), append(bases, node.base)
	}
	switch len(nodes) {
	case 0:
		return &Client{unusable: fmt.Errorf("%w: the address is empty; specify one such as 127.0.0.1:8420 (--addr, FOREBAY_ADDR)", ErrUnavailable)}
	case 1:
		return nodes[0]
	}
	return &Client{base: strings.Join(bases, ","), nodes: nodes}
}

var namedAddress = regexp.MustCompile(`^([\w.-]+)=(.*)$`)

func connectOne(address, token string, roots *x509.CertPool) *Client {
	node := ""
	if named := namedAddress.FindStringSubmatch(address); named != nil {
		node, address = named[1], named[2]
	}
	if roots == nil && node == "" {
		return New(address, token)
	}
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	c := New(address, token)
	if u, err := url.Parse(c.base); err == nil { // a request reports the error
		transport := http.DefaultTransport.(*http.Transport).Clone()
		transport.TLSClientConfig = certs.Trusting(roots, u.Hostname(), node)
		c.http.Transport = transport
	}
	return c
}

// Nodes returns a client for each address.
func (c *Client) Nodes() []*Client {
	if c.nodes == nil {
		return []*Client{c}
	}
	return c.nodes
}

// sentError is the failure of a request that may have reached its node.
type sentError struct{ error }

func (e sentError) Unwrap() error { return e.error }

// sendToAny is send for a client of several nodes.
func (c *Client) sendToAny(ctx context.Context, method, path string, body any, timeout time.Duration) (*http.Response, error) {
	left, failures := slices.Clone(c.nodes), []error(nil)
	for len(left) > 0 && ctx.Err() == nil {
		node := c.chosen.Load()
		if !slices.Contains(left, node) {
			var why []error
			if node, why = choose(ctx, left); node == nil {
				failures = append(failures, why...)
				break
			}
			c.chosen.Store(node)
		}
		answer, err := node.send(ctx, method, path, body, timeout)
		if err == nil {
			return answer, nil
		}
		c.chosen.CompareAndSwap(node, nil)
		if method != http.MethodGet && errors.As(err, new(sentError)) {
			return nil, fmt.Errorf("%w; the request was not sent to any other node, so check whether it took effect before you repeat it", err)
		}
		failures = append(failures, err)
		left = slices.DeleteFunc(left, func(other *Client) bool { return other == node })
	}
	return nil, fmt.Errorf("%w at any of the %d addresses:\n%w", ErrUnavailable, len(c.nodes), errors.Join(append(failures, ctx.Err())...))
}

// choose returns the first node that is ready, or else the first that answers. If none answers, it
// returns nil and the reasons. It only reads, so a hanging node never gets a change. Such a node
// delays the choice by one headStart.
func choose(ctx context.Context, nodes []*Client) (*Client, []error) {
	type result struct {
		at    int
		ready bool
		err   error
	}
	var (
		asking   sync.WaitGroup
		results  = make(chan result, len(nodes))
		failures = make([]error, len(nodes))
		unready  = len(nodes) // the first node that answered without being ready
	)
	ctx, cancel := context.WithCancel(ctx)
	defer asking.Wait()
	defer cancel()
	for started, ended := 0, 0; ended < len(nodes); {
		if at := started; at < len(nodes) {
			started++
			asking.Go(func() {
				ready, err := nodes[at].probe(ctx)
				results <- result{at, ready, err}
			})
		}
		select {
		case r := <-results:
			ended, failures[r.at] = ended+1, r.err
			if r.ready {
				return nodes[r.at], nil
			} else if r.err == nil {
				unready = min(unready, r.at)
			}
		case <-time.After(headStart):
			if started == len(nodes) && unready < len(nodes) {
				return nodes[unready], nil
			}
		}
	}
	if unready < len(nodes) {
		return nodes[unready], nil
	}
	return nil, failures
}

// probe asks whether a node is there, and whether it is ready.
func (c *Client) probe(ctx context.Context) (ready bool, err error) {
	answer, err := c.do(ctx, http.MethodGet, "/-/ready", nil)
	if err != nil {
		return false, err
	}
	defer answer.Body.Close()
	var body struct {
		Ready *bool `json:"ready"`
	}
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxItem))
	if err != nil || json.Unmarshal(text, &body) != nil || body.Ready == nil {
		return false, c.notANode(answer, text)
	}
	return *body.Ready, nil
}

// certificateAdvice says what to do about a failed TLS handshake. It is "" for other errors.
func certificateAdvice(err error) string {
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "; specify the certificate authority that signed the node's certificate (--ca, FOREBAY_CA)"
	case errors.As(err, new(x509.HostnameError)):
		return "; if the node uses a cluster certificate, specify its certificate authority (--ca, FOREBAY_CA), " +
			"and if Forebay did not generate that certificate, also write the address as NODE=HOST:PORT"
	case errors.Is(err, http.ErrSchemeMismatch):
		return "; use http:// in the address, or configure node.tls or node.clusterTLS on the node"
	}
	return ""
}
