package scaffold

import (
	"context"
	"errors"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

var errMongoDB = errors.New("the records are Debezium's change events from MongoDB, which Forebay cannot apply, because they contain each document as text. " +
	"Flatten them with the connector's ExtractNewDocumentState transformation and pass --records debezium-flat, or pass --records raw to store them unchanged")

// sourceTable is the origin of a change event, according to its source block.
type sourceTable struct{ topic, connector, database, schema, table string }

// connectorOf names Debezium's connector for the engine of a kind of sink.
var connectorOf = map[string][]string{"postgres": {"postgresql"}, "mysql": {"mysql", "mariadb"}}

// findSourceTables lists the distinct origins of the sampled change events.
func (p *plan) findSourceTables(ctx context.Context) error {
	if !p.upsertsIntoSQL() || p.content.form != Debezium {
		return nil
	}
	settings := sinks.Mapping{Unwrap: string(Debezium), Registries: p.source.Registries}
	for _, field := range []string{"connector", "db", "schema", "table"} {
		settings.Columns = append(settings.Columns, sinks.Column{Name: field, Value: "source." + field})
	}
	program, err := mapping.Compile(settings)
	if err != nil {
		return err
	}
	rows := sinks.Rows{ColumnsOnly: true}
	for i := range p.records {
		if _, err := sinks.ApplyAll(ctx, program, &p.records[i], &rows); err != nil { // the step try reports refused records
			return err
		}
		for _, row := range rows.List {
			cell := func(i int) string { return string(row.Cells[i].Bytes) }
			found := sourceTable{topic: p.records[i].Topic, connector: cell(0), database: cell(1), schema: cell(2), table: cell(3)}
			if !slices.Contains(p.sourceTables, found) {
				p.sourceTables = append(p.sourceTables, found)
			}
		}
	}
	if p.keepsSourceNames() && databaseOf(p.To) == p.sourceTables[0].database {
		p.warn("the destination has the same name as the source database, %q. Make sure that it is on another server, "+
			"because the sink writes to tables with the same names as the source's", p.sourceTables[0].database)
	}
	return nil
}

func (p *plan) upsertsIntoSQL() bool { return p.upserts() && p.to.kind != kindIceberg }

// hasSourceEngine reports whether all sampled events come from one database of the destination's engine.
func (p *plan) hasSourceEngine() bool {
	isForeign := func(t sourceTable) bool {
		return !slices.Contains(connectorOf[p.to.kind], t.connector) || t.database != p.sourceTables[0].database
	}
	return len(p.sourceTables) > 0 && !slices.ContainsFunc(p.sourceTables, isForeign)
}

// keepsSourceNames reports whether the copies are named after their source tables, so that the sink
// finds the tables of a restored schema. That requires a topic for each table and a table for each
// topic. Otherwise the names would merge different servers' tables, or split a topic that the
// connector has merged on purpose.
func (p *plan) keepsSourceNames() bool {
	if p.TopicPattern == "" || p.Table != "" || !p.hasSourceEngine() {
		return false
	}
	topics, tables := map[string]bool{}, map[[2]string]bool{}
	for _, t := range p.sourceTables {
		topics[t.topic] = true
		tables[[2]string{t.schema, t.table}] = true
	}
	return len(topics) == len(p.sourceTables) && len(tables) == len(p.sourceTables)
}

// tablePattern names the table of each topic that a topic pattern selects.
func (p *plan) tablePattern() string {
	switch {
	case !p.keepsSourceNames():
		return "{topic}" // the whole name, because two schemas may have tables of the same name
	case p.to.kind == "postgres":
		return "{source.schema}.{source.table}"
	default:
		return "{source.table}"
	}
}

// replicaKeys returns the keys that make an SQL table depend only on its source.
func (p *plan) replicaKeys() []tomldoc.Entry {
	keys := []tomldoc.Entry{tomldoc.Bool("replica", true).Because("the source has already applied its foreign keys and triggers")}
	if p.content.form == Debezium {
		keys = append(keys, tomldoc.Text("truncates", "apply").Because("empty a table when the source does, if its topic has one partition"))
	}
	return keys
}

// databaseOf returns the path of a database's URL, without the slash.
func databaseOf(dsn string) string {
	address, _, _ := strings.Cut(dsn, "?")
	return address[strings.LastIndex(address, "/")+1:]
}
