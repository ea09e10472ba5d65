// Package catalog is a client for the Iceberg REST catalog API that operates on a single table. It
// follows Apache Iceberg's specification, open-api/rest-catalog-open-api.yaml.
//
// The client never retries a request that modifies the catalog, because only the caller can
// determine whether the first request took effect. Every error identifies the table and the
// catalog, and contains no secrets. No error is permanent. A Client is safe for concurrent use.
package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/internal/base/auth"
	"forebay/sinks"
)

// These errors come only from the catalog's own word, never from the page of a proxy.
var (
	// ErrNoTable means that the table or its namespace does not exist.
	ErrNoTable = errors.New("the table does not exist")
	// ErrExists means that another has created the table.
	ErrExists = errors.New("the table already exists")
	// ErrConflict means that the commit was not applied, because the table has changed.
	ErrConflict = errors.New("another writer has changed the table")
	// ErrRefused means that the commit is invalid or forbidden, and was not applied.
	ErrRefused = errors.New("the catalog rejected the commit")
)

// Client reads and changes one table.
type Client struct {
	name Name
	rest *rest
	// layout is shared with the clients from [Client.For]. Only the first client closes it and rest.
	layout     *atomic.Pointer[layout]
	isBorrowed bool
	storage    auth.Cache[map[string]string]
}

// New returns a client. It contacts nobody.
func New(a *Access, env sinks.Env, name Name) (*Client, error) {
	r, err := newREST(a, env)
	if err != nil {
		return nil, err
	}
	return &Client{name: name, rest: r, layout: new(atomic.Pointer[layout])}, nil
}

// For returns a client for another table that uses the same connections and login.
func (c *Client) For(name Name) *Client {
	return &Client{name: name, rest: c.rest, layout: c.layout, isBorrowed: true}
}

// Close releases idle connections. The client may be used again.
func (c *Client) Close() {
	if !c.isBorrowed {
		c.layout.Store(nil)
		c.rest.http.Close()
	}
}

// LoadTable returns the table as it is now, or ErrNoTable.
func (c *Client) LoadTable(ctx context.Context) (*Metadata, error) { return c.loadTable(ctx, "") }

// LoadHeads is LoadTable, but the catalog may leave out the snapshots that no branch or tag names.
func (c *Client) LoadHeads(ctx context.Context) (*Metadata, error) {
	return c.loadTable(ctx, "?snapshots=refs")
}

func (c *Client) loadTable(ctx context.Context, query string) (*Metadata, error) {
	answer, to, err := c.load(ctx, query)
	if err != nil {
		return nil, err
	}
	c.storage.Set(answer.storage(to.properties))
	return answer.Metadata, nil
}

// Vended is a storekind.Vended. The caller must not change the map.
func (c *Client) Vended(ctx context.Context) (map[string]string, error) {
	return c.storage.Get(ctx, c.fetchStorage)
}

// fetchStorage loads the table, since the route for credentials alone is optional.
func (c *Client) fetchStorage(ctx context.Context) (map[string]string, time.Time, error) {
	answer, to, err := c.load(ctx, "?snapshots=refs")
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("renewing the storage credentials: %w", err)
	}
	all, expires := answer.storage(to.properties)
	return all, expires, nil
}

func (c *Client) load(ctx context.Context, query string) (*tableAnswer, *routes, error) {
	return c.exchange(ctx, "loading", func(to *routes, answer *tableAnswer) error {
		return mark(c.rest.get(ctx, to.table+query, answer), http.StatusNotFound, ErrNoTable)
	})
}

// Commit applies all updates if all requirements hold, and returns the table. After ErrConflict,
// ErrRefused and ErrNoTable, nothing was applied. After any other error, the commit may have been
// applied, or may still be.
func (c *Client) Commit(ctx context.Context, requirements []Requirement, updates []Update) (*Metadata, error) {
	request := struct {
		Identifier   Name          `json:"identifier"`
		Requirements []Requirement `json:"requirements"`
		Updates      []Update      `json:"updates"`
	}{c.name, append([]Requirement{}, requirements...), append([]Update{}, updates...)}
	answer, _, err := c.exchange(ctx, "committing to", func(to *routes, answer *tableAnswer) error {
		err := c.rest.post(ctx, to.table, request, answer)
		err = mark(mark(err, http.StatusBadRequest, ErrRefused), http.StatusForbidden, ErrRefused)
		return mark(mark(err, http.StatusConflict, ErrConflict), http.StatusNotFound, ErrNoTable)
	})
	if err != nil {
		return nil, err
	}
	return answer.Metadata, nil
}

// NewTable describes a table to create.
type NewTable struct {
	Schema *iceberg.Schema       `json:"schema"`
	Spec   iceberg.PartitionSpec `json:"partition-spec"`
	// Location is the table's folder. With "" the catalog chooses it.
	Location   string            `json:"location,omitempty"`
	Properties map[string]string `json:"properties"`
}

// CreateTable creates the table in format 2, and its namespace if need be. It gives ErrExists if
// another was first. The catalog numbers the columns anew, so only the returned schema counts.
func (c *Client) CreateTable(ctx context.Context, table NewTable) (*Metadata, error) {
	request := struct {
		NewTable
		Name   string `json:"name"`
		Staged bool   `json:"stage-create"`
	}{NewTable: table, Name: c.name.Table}
	request.Properties = map[string]string{"format-version": "2"}
	maps.Copy(request.Properties, table.Properties)
	answer, _, err := c.exchange(ctx, "creating", func(to *routes, answer *tableAnswer) error {
		create := func() error { return c.rest.post(ctx, to.namespace+"/tables", request, answer) }
		err := create()
		if answered(err, http.StatusNotFound) {
			if err := c.createNamespace(ctx, to); err != nil {
				return fmt.Errorf("creating the namespace: %w", err)
			}
			err = create()
		}
		if answered(err, http.StatusBadRequest) && table.Location == "" { // Glue chooses none
			if request.Location = c.usualLocation(ctx, to); request.Location != "" {
				err = create()
			}
		}
		return mark(err, http.StatusConflict, ErrExists)
	})
	if err != nil {
		return nil, err
	}
	c.storage.Forget()
	return answer.Metadata, nil
}

// createNamespace creates each level. Only the last one counts: a login may lack the permission
// for an outer level that exists.
func (c *Client) createNamespace(ctx context.Context, to *routes) (err error) {
	for i := range c.name.Namespace {
		err = c.rest.post(ctx, to.namespaces, struct {
			Namespace  []string `json:"namespace"`
			Properties struct{} `json:"properties"`
		}{Namespace: c.name.Namespace[:i+1]}, nil)
	}
	if err != nil && (answered(err, http.StatusConflict) || c.rest.get(ctx, to.namespace, nil) == nil) {
		return nil // another lane was first
	}
	return err
}

// usualLocation returns a folder in the namespace's location, or "" if that is unknown.
func (c *Client) usualLocation(ctx context.Context, to *routes) string {
	var namespace struct{ Properties properties }
	if c.rest.get(ctx, to.namespace, &namespace) != nil || namespace.Properties["location"] == "" {
		return ""
	}
	return strings.TrimRight(namespace.Properties["location"], "/") + "/" + c.name.Table
}

// Neighbours lists the tables of the table's namespace. It returns those that it has found so far if a
// request fails. LoadTable must have been called.
func (c *Client) Neighbours(ctx context.Context) (names []string) {
	layout := c.layout.Load()
	for query := ""; layout != nil; {
		var page struct {
			Identifiers []Name
			Next        string `json:"next-page-token"`
		}
		if c.rest.get(ctx, layout.routesOf(c.name).namespace+"/tables"+query, &page) != nil {
			break
		}
		for _, name := range page.Identifiers {
			names = append(names, name.String())
		}
		if page.Next == "" {
			break
		}
		query = "?pageToken=" + escape(page.Next)
	}
	return names
}

// exchange runs requests whose answer is a table.
func (c *Client) exchange(ctx context.Context, doing string, ask func(*routes, *tableAnswer) error) (*tableAnswer, *routes, error) {
	var answer tableAnswer
	var err error
	var to *routes
	layout := c.layout.Load()
	if layout == nil {
		layout, err = fetchLayout(ctx, c.rest)
		c.layout.Store(layout)
	}
	if err == nil {
		to = layout.routesOf(c.name)
		err = ask(to, &answer)
	}
	if err == nil {
		err = answer.Metadata.check()
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s table %s at %s: %w", doing, c.name, c.rest.access.URL(), err)
	}
	return &answer, to, nil
}

// IsInvalid reports whether the catalog has rejected a request for its content, such as a name or a schema.
func IsInvalid(err error) bool { return answered(err, http.StatusBadRequest) }

// mark gives a status its meaning.
func mark(err error, code int, meaning error) error {
	if answered(err, code) {
		return fmt.Errorf("%w: %w", meaning, err)
	}
	return err
}
