package clickhouse

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"forebay/sinks/internal/bulk"
)

// server runs the queries and statements for one ClickHouse table.
type server struct {
	client   *bulk.Client
	settings *Settings
}

// quote encloses an identifier in backticks, or a string in single quotes, depending on mark.
func quote(text, mark string) string {
	return mark + strings.NewReplacer(`\`, `\\`, mark, `\`+mark).Replace(text) + mark
}

// tableName names a table or a view. An empty database means the user's default database.
type tableName struct{ database, name string }

// String returns the name in SQL.
func (n tableName) String() string {
	if n.database == "" {
		return quote(n.name, "`")
	}
	return quote(n.database, "`") + "." + quote(n.name, "`")
}

func parseTableName(text string) tableName {
	if database, name, both := strings.Cut(text, "."); both {
		return tableName{database, name}
	}
	return tableName{name: text}
}

func (s server) table() tableName { return parseTableName(s.settings.Table) }

// resultRow is a column's description, or a name with a value.
type resultRow struct {
	Name, Value, Type string
	Comment           string
	Default           string `json:"default_type"`
	Expression        string `json:"default_expression"`
	TTL               string `json:"ttl_expression"`
}

func (c *resultRow) isComputed() bool { return c.Default == "MATERIALIZED" || c.Default == "ALIAS" }
func (c *resultRow) isStored() bool   { return c.Default != "ALIAS" && c.Default != "EPHEMERAL" }
func (c *resultRow) hasDefault() bool { return c.Default != "" && !c.isComputed() }

func (s server) ask(ctx context.Context, query string) ([]resultRow, error) {
	return s.askWith(ctx, query, url.Values{})
}

func (s server) askWith(ctx context.Context, query string, parameters url.Values) (rows []resultRow, err error) {
	parameters.Set("query", query+" FORMAT JSONEachRow")
	response, err := s.client.Do(ctx, bulk.Request{Method: http.MethodGet, Path: "/?" + parameters.Encode()})
	for line := range bytes.Lines(response) {
		var f resultRow
		if json.Unmarshal(line, &f) != nil || f.Name == "" {
			return nil, fmt.Errorf("the response is not from ClickHouse; set url to the address of ClickHouse's HTTP interface, usually on port 8123 or 8443: %s", bulk.Quote(string(line)))
		}
		rows = append(rows, f)
	}
	return rows, err
}

// execute runs a statement that has no result. The statement is either in the parameters or at the
// start of the body.
func (s server) execute(ctx context.Context, parameters url.Values, body []byte) error {
	response, err := s.client.Do(ctx, bulk.Request{Method: http.MethodPost, Path: "/?" + parameters.Encode(), Body: body})
	if len(bytes.TrimSpace(response)) > 0 { // the server has reported an error after the status 200
		return &bulk.StatusError{Server: "the server", Code: http.StatusOK, Body: response}
	}
	return err
}

func (s server) columnsOf(ctx context.Context, table tableName) ([]resultRow, error) {
	return s.ask(ctx, "DESCRIBE TABLE "+table.String())
}

func (s server) describe(ctx context.Context) ([]resultRow, error) {
	columns, err := s.columnsOf(ctx, s.table())
	if code, _ := exceptionOf(err); code == unknownTable || code == unknownDatabase {
		return nil, fmt.Errorf("table %s does not exist; create it, and delivery will resume", s.settings.Table)
	}
	if err == nil && len(columns) == 0 {
		err = errors.New("the server returned no columns for the table; check the url")
	}
	return columns, err
}
