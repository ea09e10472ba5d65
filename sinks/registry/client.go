// Package registry fetches schemas from a schema registry that implements Confluent's API, and
// decodes Avro, Protobuf and JSON Schema records in Confluent's wire format.
// Only a [Client] accesses the network, and its errors are never attributed to a record. A [Schema]
// decodes without performing I/O. The same bytes always produce the same value or the same error,
// and no input causes a panic. Clients and schemas are safe for concurrent use.
// sinks/mapping/DESIGN.md explains the rules in detail.
package registry

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"forebay/internal/base/retry"
	"forebay/sinks"
)

// Bounds of one client.
const (
	// maxText bounds the source of one schema with all that it refers to.
	maxText = 2 << 20
	// maxReferences bounds the schemas that one schema refers to, directly or not.
	maxReferences = 200
	// failurePause is the least time between a failed lookup and the next lookup.
	failurePause = time.Second
)

// ErrUnknown means that the registry answers, and does not have what was asked for.
var ErrUnknown = errors.New("does not have")

// Client looks up schemas in one context of a registry. It shares its cache and its rate limit with the
// clients that have the same pool and settings. It starts no goroutine.
type Client struct {
	name, context string
	cache         *cache
	// generation is that of the pool when the client was created. The client uses no schema from an
	// earlier one, because a reloaded mapping may hide a field under a name that was registered since.
	generation     uint64
	followsRenames bool
	// assumesContext is true if nothing in the settings names the context.
	assumesContext bool

	// turn lets one lookup run at a time. Its holder owns server and failedAt, which are not shared, so
	// that one sink's unknown schema ID does not delay the other sinks.
	turn     chan struct{}
	server   server
	failedAt time.Time
}

// New makes a client. It touches nothing outside the process.
func New(name string, settings sinks.Registry) *Client {
	cache := cacheOf(settings)
	return &Client{
		name: name, context: "." + strings.TrimPrefix(settings.Context, "."), cache: cache, generation: settings.Pool.Generation(),
		assumesContext: settings.Context == "" && !hasContextInURL(settings.URLs),
		turn:           make(chan struct{}, 1), server: server{settings: settings, pace: cache.pace},
	}
}

// Cached returns the schema of an id, or nil if it must be fetched. It does not block.
func (c *Client) Cached(id int) *Schema { return c.CachedRef(Ref{ID: id}) }

// CachedRef is Cached for an id or a GUID.
func (c *Client) CachedRef(r Ref) *Schema { return c.cache.schema(c.keyOf(r), c.generation) }

func (c *Client) keyOf(r Ref) schemaKey { return schemaKey{r, c.context, c.followsRenames} }

// Fetch puts the schema of an id into the cache.
func (c *Client) Fetch(ctx context.Context, id int) error { return c.FetchRef(ctx, Ref{ID: id}) }

// FetchRef is Fetch for an id or a GUID.
func (c *Client) FetchRef(ctx context.Context, r Ref) error {
	return c.lookUp(ctx, func() error { return c.fetchOnce(ctx, r) })
}

func (c *Client) fetchOnce(ctx context.Context, r Ref) error {
	return c.cache.schemaLookups.Do(ctx, c.keyOf(r), func() error { return c.fetch(ctx, r) })
}

func (c *Client) fetch(ctx context.Context, r Ref) error {
	if c.CachedRef(r) != nil { // another goroutine was first
		return nil
	}
	began := c.cache.now()
	s, named, err := c.load(ctx, r.in(c.context))
	if err != nil {
		return err
	}
	s.ID = r.ID
	if r.ByGUID {
		s.guid = r
	}
	if c.followsRenames && s.Format != JSON {
		if err := c.addHistory(ctx, s, named); err != nil {
			return err
		}
	}
	if !c.cache.keep(c.keyOf(r), s, c.generation, began) {
		return c.fetch(ctx, r)
	}
	return nil
}

// Version returns one version of a subject.
func (c *Client) Version(ctx context.Context, subject string, version int) (s *Schema, err error) {
	err = c.lookUp(ctx, func() error {
		l := reference{Subject: subject, Version: version}.in(c.context)
		l.ofColumns = true
		s, _, err = c.load(ctx, l)
		return err
	})
	return s, err
}

// LatestVersion returns the number of a subject's newest version.
func (c *Client) LatestVersion(ctx context.Context, subject string) (version int, err error) {
	subject = qualify(subject, c.context)
	err = c.lookUp(ctx, func() error {
		s, err := c.server.get(ctx, "/subjects/"+url.PathEscape(subject)+"/versions/latest", fmt.Sprintf("subject %q", subject))
		version = s.Version
		return err
	})
	return version, err
}

// lookUp waits until no other lookup of this client is running, and then runs look.
func (c *Client) lookUp(ctx context.Context, look func() error) (err error) {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
	}
	if ctx.Err() == nil {
		_ = retry.Sleep(ctx, max(0, failurePause-time.Since(c.failedAt)))
	}
	if ctx.Err() != nil {
		return fmt.Errorf("waiting for schema registry %s: %w", c.name, context.Cause(ctx))
	}
	if err = look(); err != nil {
		c.failedAt = time.Now()
		return fmt.Errorf("schema registry %s %w", c.name, err)
	}
	return nil
}

// source is a schema as the registry gives it.
type source struct {
	ID         int         `json:"id"`
	Subject    string      `json:"subject"`
	Version    int         `json:"version"`
	Schema     string      `json:"schema"`
	Type       Format      `json:"schemaType"`
	References []reference `json:"references"`
	Rules      ruleSet     `json:"ruleSet"`
	// name is the name under which another schema refers to this one.
	name string
}

type reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// unusableError means that the registry has a schema which Forebay cannot use.
type unusableError struct{ error }

func (e unusableError) Unwrap() error { return e.error }

// load fetches a schema with all that it refers to, and compiles it. named has the subject and the
// version, if the response has them.
func (c *Client) load(ctx context.Context, main lookup) (_ *Schema, named reference, _ error) {
	what := main.what
	var sources []source // each after those that it refers to
	seen, text := map[string]bool{}, 0
	var visit func(name string, l lookup) error
	visit = func(name string, l lookup) error {
		s, err := c.server.get(ctx, l.path, l.what)
		if err == nil && l.ofColumns {
			err = c.checkContext(l, s.Subject)
		}
		if err != nil {
			return err
		}
		text += len(s.Schema)
		if text > maxText || len(seen) > maxReferences {
			return unusableError{fmt.Errorf("returned %s, which is too large: the limits are %d MiB and %d references", what, maxText>>20, maxReferences)}
		}
		for _, r := range s.References {
			if seen[r.Name] {
				continue
			}
			seen[r.Name] = true
			next := r.in(l.context)
			next.what += ", which " + what + " refers to"
			if err := visit(r.Name, next); err != nil {
				return err
			}
		}
		s.name = name
		sources = append(sources, s)
		return nil
	}
	if err := visit("", main); err != nil {
		return nil, named, err
	}
	s, err := compile(sources, "")
	if err != nil {
		return nil, named, unusableError{fmt.Errorf("returned %s, which Forebay cannot read: %w", what, err)}
	}
	last := sources[len(sources)-1]
	s.text, s.source, s.encrypted = text, last.Schema, last.Rules.encrypts()
	return s, reference{Subject: last.Subject, Version: last.Version}, nil
}
