package catalog_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/google/go-cmp/cmp"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/httplogin"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/catalog/catalogtest"
)

// table is the least that an answer needs, without its braces.
const table = `"metadata":{"format-version":2,"table-uuid":"u","location":"s3://b/t",
"schemas":[{"type":"struct","fields":[]}],"partition-specs":[{"fields":[]}]}`

func is(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

func client(t *testing.T, a catalog.Access, env sinks.Env) *catalog.Client {
	t.Helper()
	a.ValidateAccess(func(key, format string, args ...any) { t.Errorf(key+": "+format, args...) })
	name, err := catalog.ParseName("sales.eu.orders")
	is(t, err, nil)
	c, err := catalog.New(&a, env, name)
	is(t, err, nil)
	t.Cleanup(c.Close)
	return c
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// serveTable is a catalog with an empty configuration.
func serveTable(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/config" {
			fmt.Fprint(w, `{"defaults":{}}`)
			return
		}
		handler(w, r)
	})
}

func orders() catalog.NewTable {
	return catalog.NewTable{
		Schema: iceberg.NewSchema(0, iceberg.NestedField{ID: 7, Name: "at", Type: iceberg.TimestampTzType{}}),
		Spec: iceberg.NewPartitionSpec(iceberg.PartitionField{
			SourceIDs: []int{7}, FieldID: 1000, Name: "at_day", Transform: iceberg.DayTransform{},
		}),
	}
}

func appendTo(m *catalog.Metadata, id int64) ([]catalog.Requirement, []catalog.Update) {
	s := catalog.Snapshot{
		ID: id, SequenceNumber: m.LastSequenceNumber + 1, TimestampMS: time.Now().UnixMilli(),
		ManifestList: m.Location + "/list.avro", Summary: map[string]string{"operation": "append"},
	}
	if parent := m.Main(); parent != nil {
		s.ParentID = &parent.ID
	}
	return []catalog.Requirement{m.SameTable(), m.SameMain(), m.SameSchema(), m.SameSpec()},
		[]catalog.Update{catalog.AddSnapshot(s), m.MoveMain(id), catalog.SetProperties(map[string]string{"last": fmt.Sprint(id)})}
}

func TestTheLifeOfATable(t *testing.T) {
	t.Run("in process", func(t *testing.T) { lifeOfATable(t, catalogtest.New(t).URL, func() {}) })
	t.Run("real", func(t *testing.T) {
		server := testserver.Iceberg(t, testserver.Options{})
		lifeOfATable(t, "http://"+server.Addr, server.Restart)
	})
}

func lifeOfATable(t *testing.T, address string, restart func()) {
	t.Helper()
	ctx, c := t.Context(), client(t, catalog.Access{Catalog: address}, sinks.Env{})
	_, err := c.LoadTable(ctx)
	is(t, err, catalog.ErrNoTable)
	empty, err := c.CreateTable(ctx, orders())
	is(t, err, nil)
	if empty.FormatVersion != 2 || empty.Main() != nil || empty.Spec().Field(0).SourceID() != 1 {
		t.Errorf("the new table is %+v", empty)
	}
	_, err = c.CreateTable(ctx, orders())
	is(t, err, catalog.ErrExists)

	const first, second = 1<<62 + 1, 1<<62 + 2 // the same as floats
	requirements, updates := appendTo(empty, first)
	updates[1].MinSnapshotsToKeep = 5
	m, err := c.Commit(ctx, requirements, updates)
	is(t, err, nil)
	requirements, updates = appendTo(m, second)
	wider := iceberg.NewSchema(1, m.Schema().Field(0), iceberg.NestedField{ID: 2, Name: "n", Type: iceberg.Int64Type{}})
	_, err = c.Commit(ctx, append(requirements, m.SameLastColumn()), append(catalog.SetSchema(wider, 2), updates...))
	is(t, err, nil)
	other := catalog.Metadata{UUID: "other", DefaultSpecID: 1}
	for _, stale := range []catalog.Requirement{
		empty.SameMain(), m.SameMain(), m.SameSchema(), m.SameLastColumn(), other.SameTable(), other.SameSpec(),
	} {
		_, err = c.Commit(ctx, []catalog.Requirement{stale}, []catalog.Update{catalog.RemoveProperties("last")})
		is(t, err, catalog.ErrConflict)
	}

	restart()
	m, err = c.LoadTable(ctx)
	is(t, err, nil)
	if m.Main().ID != second || m.Parent(m.Main()).ID != first || m.Properties["last"] != fmt.Sprint(second) ||
		!m.Schema().Equals(wider) || m.Refs[catalog.MainBranch].MinSnapshotsToKeep != 5 {
		t.Errorf("the table is %+v", m)
	}
	m, err = c.Commit(ctx, nil, []catalog.Update{catalog.RemoveSnapshots(first), catalog.RemoveProperties("last")})
	is(t, err, nil)
	if m.Parent(m.Main()) != nil || m.Properties["last"] != "" {
		t.Errorf("after the expiry, the table is %+v", m)
	}
}

func TestACommitInDoubtIsNotRepeated(t *testing.T) {
	for _, verdict := range []int{catalogtest.HangUp, 307, 401, 429, 500, 503} {
		server := catalogtest.New(t)
		c := client(t, catalog.Access{Catalog: server.URL}, sinks.Env{})
		m, err := c.CreateTable(t.Context(), orders())
		is(t, err, nil)
		var sent atomic.Int32
		server.SetHook(func(_ *http.Request, apply func()) int {
			sent.Add(1)
			apply()
			return verdict
		})
		requirements, updates := appendTo(m, 1)
		if _, err = c.Commit(t.Context(), requirements, updates); err == nil || errors.Is(err, catalog.ErrConflict) || sent.Load() != 1 {
			t.Errorf("%d: sent %d times, with the error %v", verdict, sent.Load(), err)
		}
	}
}

func TestTheConfigurationGivesTheRoutes(t *testing.T) {
	for config, want := range map[string]string{
		`"defaults":{"prefix":"a"},"overrides":{"prefix":"catalogs/1"}`:        "/api/x/v1/catalogs/1/namespaces/sales%1Feu",
		`"defaults":{"prefix":"arn%3Abucket%2Fb","clients":4}`:                 "/api/x/v1/arn%3Abucket%2Fb/namespaces/sales%1Feu",
		`"overrides":{"namespace-separator":"%2E","uri":"http://127.0.0.1:0"}`: "/api/x/v1/namespaces/sales%2Eeu",
		`"overrides":{"prefix":"x|w","uri":"http://HOST/api/"}`:                "/api/v1/x%7Cw/namespaces/sales%1Feu",
	} {
		address := serve(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.RequestURI {
			case "/api/x/v1/config?warehouse=a%20b%2Fc":
				fmt.Fprint(w, "{"+strings.ReplaceAll(config, "HOST", r.Host)+"}")
			case want + "/tables/orders":
				fmt.Fprint(w, "{"+table+"}")
			default:
				t.Errorf("%s: asked for %s", config, r.RequestURI)
			}
		})
		_, err := client(t, catalog.Access{Catalog: address + "/api/x/", Warehouse: "a b/c"}, sinks.Env{}).LoadTable(t.Context())
		is(t, err, nil)
	}
}

func TestACatalogThatChoosesNoLocationGetsTheNamespaces(t *testing.T) {
	address := serveTable(t, func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); {
		case r.Method == http.MethodGet:
			fmt.Fprint(w, `{"properties":{"location":"s3://b/eu/"}}`)
		case strings.Contains(string(body), `"location":"s3://b/eu/orders"`):
			fmt.Fprint(w, "{"+table+"}")
		default:
			catalogtest.Refuse(w, http.StatusBadRequest, "no location")
		}
	})
	_, err := client(t, catalog.Access{Catalog: address}, sinks.Env{}).CreateTable(t.Context(), orders())
	is(t, err, nil)
}

func TestABadAnswerIsNamedAndIsNoMissingTable(t *testing.T) {
	for _, c := range []struct {
		serve      func(*testing.T, http.HandlerFunc) string
		code       int
		body, want string
	}{
		{serve, 200, "<html>", "not JSON. Check the catalog setting"},
		{serve, 200, `{"ok":true}`, "not from an Iceberg REST catalog"},
		{serve, 302, "", "302 Found. Check the catalog setting"},
		{serve, 404, `{"error":{"message":"no such warehouse"}}`, "(no such warehouse). Check the warehouse and catalog settings"},
		{serve, 401, `{"error":{"message":"bad token s3cret"}}`, "(bad token [redacted]). Check the credentials in token"},
		{serveTable, 403, `{"message":"denied\nthe request was s3cret"}`, "(denied). Check the credentials in token and their permissions"},
		{serveTable, 404, "no backend", "404 Not Found. Check the catalog setting"},
		{serveTable, 200, "{}", "does not contain table metadata"},
		{serveTable, 200, "{" + strings.Replace(table, "{", `{"current-snapshot-id":5,`, 1) + "}", "is missing the current snapshot 5"},
	} {
		address := c.serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/login")
			w.WriteHeader(c.code)
			fmt.Fprint(w, c.body)
		})
		_, err := client(t, catalog.Access{Catalog: address, Keys: httplogin.Keys{Token: "s3cret"}}, sinks.Env{}).LoadTable(t.Context())
		if text := fmt.Sprint(err); errors.Is(err, catalog.ErrNoTable) || strings.Contains(text, "s3cret") ||
			!strings.Contains(text, c.want) || !strings.Contains(text, "sales.eu.orders at "+address) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestTheClosestCredentialsAreVended(t *testing.T) {
	address := serveTable(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{%s,"config":{"key":"of config","asked":%q},"storage-credentials":[
{"prefix":"s3://b/t/","config":{"key":"of table"}},{"prefix":"s3","config":{"key":"of all"}},
{"prefix":"s3://b/other","config":{"key":"of other"}}]}`, table, r.Header.Get("X-Iceberg-Access-Delegation"))
	})
	for delegation, asked := range map[string]string{"": "vended-credentials", "none": ""} {
		got, err := client(t, catalog.Access{Catalog: address, AccessDelegation: delegation}, sinks.Env{}).Vended(t.Context())
		is(t, err, nil)
		if diff := cmp.Diff(map[string]string{"key": "of table", "asked": asked}, got); diff != "" {
			t.Error(diff)
		}
	}
}
