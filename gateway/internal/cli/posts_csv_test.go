package cli

import (
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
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

// awaitWarnings waits until the node's status has all of these texts, or none of them.
func (n *postNode) awaitWarnings(shown bool, texts ...string) {
	n.t.Helper()
	n.await(fmt.Sprintf("%s shows %q: %t", n.name, texts, shown), func() bool {
		var status strings.Builder
		code := (&program{out: &status, err: io.Discard}).run(n.t.Context(), []string{"status", "--addr", n.admin, "-o", "json"})
		isWrong := func(text string) bool { return strings.Contains(status.String(), text) != shown }
		return code == 0 && !slices.ContainsFunc(texts, isWrong)
	})
}

// No node sees both headers, and all nodes restart before a reload ends the warnings.
func TestStatusWarnsOfPostedCSVFromAnyNode(t *testing.T) {
	t.Parallel()
	g := newPostGateway(t, 3, "csv.rows = 'objects'\n"+postFiles)
	for _, n := range g.nodes {
		n.start()
	}
	warnings := []string{`"receiverHeader"`, `"receiverNumbers"`, "net;vat"}
	g.nodes[0].postCSV("one", "net;tax\n1;2")
	g.nodes[1].postCSV("two", "net;vat\n1.500;2.000")
	for _, n := range g.nodes {
		n.awaitWarnings(true, warnings...)
	}
	for _, n := range g.nodes {
		n.kill()
	}
	for _, n := range g.nodes {
		n.start()
	}
	for _, n := range g.nodes {
		n.awaitReady()
		n.awaitWarnings(true, warnings...)
		n.edit("csv.rows", "csv.decimalSeparator = ','\ncsv.thousandsSeparator = '.'\ncsv.acceptHeaderChanges = true\ncsv.rows")
	}
	g.command("config", "reload", "--addr", g.nodes[0].admin)
	g.nodes[2].awaitWarnings(false, warnings...)
	g.nodes[2].postCSV("three", "net;vat\n1.500;2.000,5")
	if delivered := fmt.Sprint(g.delivered(3)); !strings.Contains(delivered, `{"net":"1500","vat":"2000.5"}`) {
		t.Errorf("the sink has %s", delivered)
	}
}
