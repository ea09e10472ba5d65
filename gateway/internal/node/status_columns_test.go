package node

import (
	"database/sql"
	"errors"
	"fmt"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/await"
)

// awaitColumns waits for a sink's unused fields, nil columns and doubtful units.
func (r *running) awaitColumns(sink, want string) {
	r.t.Helper()
	got := func() string {
		c := r.sink(sink).Columns
		if c == nil {
			return "nothing"
		}
		return record.Reveal(fmt.Sprint(c.UnusedFields, c.AlwaysNil, c.Units))
	}
	await.That(r.t, sink+" to show "+want, func() bool { return got() == want }, got)
}

func TestStatusNamesFieldsAndColumnsUntilTheyAreMended(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "orders")
	p := reloadablePlace(t, b, "orders")
	p.sinks = fmt.Sprintf(`[sinks.db]
mapping = { fields = "json", columns = [{ name = "city", value = 'upper(json(value).address?.city)' }] }
sqlite = { path = %q, table = "orders" }
[sinks.csv]
mapping = { fields = "json", columns = [{ name = "never" }, { name = "paid", value = 'json(value).at' }] }
file = { dir = %q, format = "csv" }
[sinks.lake]
mapping.columns = [{ name = "at", type = "timestamp", value = 'json(value).at' }]
file = { dir = %q, format = "parquet" }
`, p.path("orders.db"), p.path("csv"), p.path("lake"))
	exec := func(statement string) {
		t.Helper()
		db, err := sql.Open("sqlite", "file:"+p.path("orders.db")+"?_pragma=busy_timeout(60000)")
		if err != nil {
			t.Fatal(err)
		}
		_, err = db.ExecContext(t.Context(), statement)
		if err := errors.Join(err, db.Close()); err != nil {
			t.Fatal(err)
		}
	}
	exec("CREATE TABLE orders (city text, recipient text)")
	r := p.up()
	const order = `{"at":1772359200,"shipTo":"Ada","address":{"city":"Ulm"}}`
	b.produce("orders", 0, order)
	r.awaitColumns("db", "[at shipTo] [recipient] map[]")
	r.awaitColumns("csv", "[address shipTo] [never] map[]")
	r.awaitProblem("sinkUnit", "lake", "seconds")

	exec("ALTER TABLE orders RENAME COLUMN recipient TO ship_to")
	p.save(`type = "timestamp"`, `type = "timestamp", unit = "s"`)
	r.reload()
	b.produce("orders", 0, order)
	r.awaitColumns("db", "[at] [] map[]")
	r.awaitColumns("lake", "[] [] map[]")
}

func TestStatusWarnsOfDocumentsThatAreStoredAsStrings(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "orders")
	p := reloadablePlace(t, b, "orders")
	const mapping = `mapping = { fields = "json", columns = [{ name = "id", type = "int" }, { name = "details", type = "json" }] }`
	p.sinks = fmt.Sprintf("[sinks.db]\n%s\nsqlite = { path = %q, table = \"orders\" }\n[sinks.lake]\n%[1]s\nfile = { dir = %[3]q, format = \"parquet\" }\n",
		mapping, p.path("orders.db"), p.path("lake"))
	r := p.up()
	b.produce("orders", 0, `{"id":1,"details":"{\"size\":\"L\"}"}`)
	r.awaitProblem("sinkQuotedJSON", "db", "details")
	r.awaitProblem("sinkQuotedJSON", "lake", "details")

	p.save(`fields = "json"`, `fields = "json", jsonText = "document"`)
	r.reload()
	b.produce("orders", 0, `{"id":2,"details":"{\"size\":\"L\"}"}`)
	db, err := sql.Open("sqlite", "file:"+p.path("orders.db")+"?_pragma=busy_timeout(60000)")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var types string
	await.That(t, "a string and a document", func() bool {
		err := db.QueryRowContext(t.Context(), "SELECT group_concat(json_type(details) ORDER BY id) FROM orders").Scan(&types)
		return err == nil && types == "text,object"
	}, func() string { return types })
	if quoted := r.sink("db").Columns; quoted != nil && len(quoted.QuotedDocuments) > 0 {
		t.Errorf("the warning outlasts the reload: %v", quoted.QuotedDocuments)
	}
}
