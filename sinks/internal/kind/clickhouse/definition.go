package clickhouse

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"forebay/sinks/internal/bulk"
)

// definition is a row of system.tables. An older server leaves some fields empty.
type definition struct {
	Database, Name, UUID, Engine string

	EngineFull   string `json:"engine_full"`
	Create       string `json:"create_table_query"`
	PartitionKey string `json:"partition_key"`
	SortingKey   string `json:"sorting_key"`
	// ViewDatabases and ViewNames list the views that read from the table.
	ViewDatabases []string `json:"dependencies_database"`
	ViewNames     []string `json:"dependencies_table"`
	// Select and Target are set only for a view.
	Select string `json:"as_select"`
	Target string `json:"target_table"`
}

// definitionColumns selects those columns for a definition that the server has. The other columns
// of system.tables are expensive to compute.
const definitionColumns = "COLUMNS('^(database|name|uuid|engine|engine_full|create_table_query|partition_key|sorting_key|" +
	"dependencies_database|dependencies_table|as_select|target_table)$')"

var errHidden = errors.New("not visible to this user in system.tables")

// define reads a table's definition. It fails with errHidden if the table is missing or the user
// lacks the privilege to see it.
func (s server) define(ctx context.Context, table tableName, c *capabilities) (*definition, error) {
	columns, database := "*", "currentDatabase()"
	if c.tokens { // an old server may lack COLUMNS
		columns = definitionColumns
	}
	if table.database != "" {
		database = quote(table.database, "'")
	}
	query := fmt.Sprintf("SELECT %s FROM system.tables WHERE database = %s AND name = %s FORMAT JSONEachRow", columns, database, quote(table.name, "'"))
	response, err := s.client.Do(ctx, bulk.Request{Method: http.MethodGet, Path: "/?query=" + url.QueryEscape(query)})
	switch {
	case isOutage(err):
		return nil, fmt.Errorf("reading system.tables: %w", err)
	case err != nil:
		return nil, fmt.Errorf("%s: %w: %w", table, errHidden, judge(err))
	case len(response) == 0:
		return nil, fmt.Errorf("%s: %w", table, errHidden)
	}
	d := new(definition)
	if err := json.Unmarshal(response, d); err != nil {
		return nil, fmt.Errorf("reading system.tables: unexpected response %s", bulk.Quote(string(response)))
	}
	return d, nil
}

func (d *definition) name() tableName { return tableName{d.Database, d.Name} }

// family returns the engine without the prefix for replication.
func (d *definition) family() string {
	return strings.TrimPrefix(strings.TrimPrefix(d.Engine, "Replicated"), "Shared")
}

func (d *definition) isReplicated() bool { return d.family() != d.Engine }
func (d *definition) isMergeTree() bool  { return strings.HasSuffix(d.Engine, "MergeTree") }

var viewTarget = regexp.MustCompile(`^CREATE MATERIALIZED VIEW ` + namePattern + `\.` + namePattern +
	`(?: UUID '[^']*')?(?: REFRESH [^(]*?)? TO (` + namePattern + `)\.(` + namePattern + `)`)

// target names the table into which a materialized view writes.
func (d *definition) target() tableName {
	switch to := viewTarget.FindStringSubmatch(d.Create); {
	case to != nil:
		return tableName{unquote(to[1]), unquote(to[2])}
	case d.Target != "":
		return tableName{d.Database, d.Target}
	case strings.Trim(d.UUID, "0-") != "":
		return tableName{d.Database, ".inner_id." + d.UUID}
	}
	return tableName{d.Database, ".inner." + d.Name}
}
