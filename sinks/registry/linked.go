package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
)

// maxConfirmed bounds the topics that one schema remembers.
const maxConfirmed = 10_000

// use is a topic's use of a schema for its keys or its values.
type use struct {
	ref   Ref
	topic string
	isKey bool
}

// subject is the one that Confluent's serializers use by default.
func (u use) subject() string {
	if u.isKey {
		return u.topic + "-key"
	}
	return u.topic + "-value"
}

// confirmedUses has the uses of a schema for which no other context has a different schema of that ID.
type confirmedUses struct {
	mu   sync.RWMutex
	uses map[use]bool
}

func (c *confirmedUses) has(u use) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.uses[u]
}

func (c *confirmedUses) add(u use) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.uses == nil || len(c.uses) == maxConfirmed {
		c.uses = map[use]bool{}
	}
	u.topic = strings.Clone(u.topic)
	c.uses[u] = true
}

// For returns the cached schema for the records of a topic, or else a function that fetches it. If the settings
// name no context, that function fails if Confluent's deserializer would find a different schema for the topic in
// another context.
func (c *Client) For(r Ref, topic string, isKey bool) (_ *Schema, fetch func(context.Context) error) {
	u := use{r, topic, isKey}
	if s := c.CachedRef(u.ref); s != nil && (!c.mayBeLinked(u) || s.confirmed.has(u)) {
		return s, nil
	}
	return nil, func(ctx context.Context) error { return c.fetchFor(ctx, u) }
}

func (c *Client) fetchFor(ctx context.Context, u use) error {
	return c.lookUp(ctx, func() error {
		err := c.fetchOnce(ctx, u.ref)
		switch s := c.CachedRef(u.ref); {
		case !c.mayBeLinked(u):
			return err
		case errors.Is(err, ErrUnknown):
			return cmp.Or(c.checkOtherContexts(ctx, u, ""), err)
		case err != nil || s == nil: // the caller asks again for an evicted schema
			return err
		default:
			return c.cache.confirmations.Do(ctx, u, func() error { return c.confirm(ctx, s, u) })
		}
	})
}

func (c *Client) confirm(ctx context.Context, s *Schema, u use) error {
	if _, isRegistered := s.newest[u.subject()]; !isRegistered && !s.confirmed.has(u) {
		if err := c.checkOtherContexts(ctx, u, s.source); err != nil {
			return err
		}
	}
	s.confirmed.add(u)
	return nil
}

func (c *Client) mayBeLinked(u use) bool { return c.assumesContext && !u.ref.ByGUID && u.topic != "" }

// checkOtherContexts asks for an ID together with a subject, for which the registry searches all contexts.
// own is the text of that ID in the default context, or "".
func (c *Client) checkOtherContexts(ctx context.Context, u use, own string) error {
	what := fmt.Sprintf("schema ID %v for subject %q", u.ref, u.subject())
	found, err := getOptional[source](ctx, &c.server, u.ref.in(defaultContext).path+"?subject="+url.QueryEscape(u.subject()), what)
	switch {
	case errors.Is(err, errNotListed), err == nil && (found.Schema == own || found.Schema == ""):
		return nil
	case err != nil:
		return err
	}
	other := ContextOf(found.Subject)
	if other == "" && own == "" { // the default context lacks only a reference of the schema
		return nil
	}
	return fmt.Errorf(`has %s in another context, and the default context does not have the same schema under that ID: `+
		`set context = %q in [registries.%s], or context = "." if the producers use the default context`, what, cmp.Or(other, ".NAME"), c.name)
}
