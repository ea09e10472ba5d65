package cli

import (
	"database/sql"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

func (n *postNode) postCSV(key, body string) (a postAnswer) {
	n.t.Helper()
	n.await("CSV is answered", func() bool {
		a = postTo(n.t.Context(), http.DefaultClient, "http://"+n.listen, strings.NewReader(body),
			"Idempotency-Key", key, "Content-Type", "text/csv; header=present")
		return a.Code != 0 && a.Code != http.StatusServiceUnavailable
	})
	if a.Code != http.StatusOK {
		n.t.Fatalf("%q: %+v", body, a)
	}
	return a
}

// A reload turns objects on. Each post goes to all nodes, so two of them forward it.
func TestPostedCSVFillsColumnsByName(t *testing.T) {
	t.Parallel()
	g := newPostGateway(t, 3, `bodies = "declared"
[sinks.rows]
mapping = { fields = "json", when = 'value startsWith "{"' }
sqlite = { path = "DIR/rows.db", table = "t", shared = true }
`)
	for _, n := range g.nodes {
		n.start()
	}
	first := g.nodes[0]
	first.postCSV("one", "net,tax\n1,2")
	first.postCSV("two", "tax,net\n2,1")
	g.says(first.metrics(), `forebay_post_header_changes_total{receiver="web"} 1`)
	for _, n := range g.nodes {
		n.awaitReady()
		n.edit(`bodies = `, "csv.rows = 'objects'\nbodies = ")
	}
	g.command("config", "reload", "--addr", first.admin)
	for _, n := range g.nodes {
		n.await("the node has the setting", func() bool {
			a := postTo(t.Context(), http.DefaultClient, "http://"+n.listen, strings.NewReader(""), "Content-Type", "text/csv")
			return a.Code == http.StatusUnsupportedMediaType
		})
		if a := n.postCSV("one", "net,tax\n1,2"); !a.Repeated {
			t.Errorf("a repeat across the reload gets %+v", a)
		}
		n.postCSV("three", "zip,net,tax\n01234, 12345678901234567890.10,\n")
		n.postCSV("four", "\ufefftax;net;zip\r\n0,29;1,50;10115\r\n;;\r\n")
	}
	db, err := sql.Open("sqlite", filepath.Join(g.dir, "rows.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	const want = "01234 12345678901234567890.10 NULL|10115 1,50 '0,29'"
	g.await(fmt.Sprint("the table has ", want), func() bool {
		var got string
		err := db.QueryRowContext(t.Context(), `SELECT group_concat(zip || ' ' || net || ' ' || quote(tax), '|' ORDER BY zip) FROM t`).Scan(&got)
		return err == nil && got == want
	})
}
