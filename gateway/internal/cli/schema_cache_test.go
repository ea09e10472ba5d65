package cli

import (
	"database/sql"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/internal/test/await"
	rt "forebay/sinks/registry/registrytest"
)

func TestSinksShareTheSchemasOfTheirNode(t *testing.T) {
	t.Parallel()
	const versions = 20
	newRegistry := func() (*rt.Registry, string) {
		registry := new(rt.Registry)
		for range versions {
			registry.Add("User", rt.Schema{Text: userSchema})
		}
		server := httptest.NewServer(registry)
		t.Cleanup(server.Close)
		return registry, fmt.Sprintf("[registries.main]\nurls = [%q]\n", server.URL)
	}
	d := usersHarness{auditHarness: auditHarness{newHarness(t)}, schemaID: versions}
	sinks := func(names ...string) (text string) {
		for _, name := range names {
			text += d.inDir(strings.NewReplacer("[sinks.users]", "[sinks."+name+"]", "out.db", name+".db").Replace(usersSink))
		}
		return text
	}
	wantRequests := func(when string, registry *rt.Registry, want int64) {
		t.Helper()
		if got := registry.Requests.Swap(0); got != want {
			t.Errorf("%s: %d requests, want %d", when, got, want)
		}
	}
	// A schema needs its own text, its subjects, their versions, and the text of each other version.
	// Its subject is not that of the topic, so one more request looks for its ID in other contexts.
	const own, withHistory = 4, 4 + versions - 1

	deliver := func(offset int, names ...string) {
		t.Helper()
		d.produceUser(offset)
		for _, name := range names {
			db, err := sql.Open("sqlite", d.path(name+".db")+"?_pragma=busy_timeout(30000)")
			d.must(err)
			await.Success(t, "the row in sink "+name, func() error {
				return db.QueryRowContext(t.Context(), "SELECT id FROM users WHERE id = ?", offset).Scan(new(int))
			})
			d.must(db.Close())
		}
	}

	first, firstTable := newRegistry()
	d.run(firstTable + sinks("a", "b", "c"))
	deliver(0, "a", "b", "c")
	wantRequests("three sinks", first, withHistory)
	d.proves("", "a: equal, 1 ", "b: equal, 1 ", "c: equal, 1 ")
	wantRequests("the audit command, which is another process", first, withHistory)

	d.configure(firstTable + sinks("a", "b", "c", "d"))
	d.order("config reload")
	deliver(1, "a", "b", "c", "d")
	wantRequests("a sink that a reload has added", first, own)

	second, secondTable := newRegistry()
	d.configure(secondTable + sinks("a", "b", "c", "d"))
	d.order("config reload")
	deliver(2, "a", "b", "c", "d")
	wantRequests("the former registry", first, 0)
	wantRequests("the new registry", second, withHistory)
}
