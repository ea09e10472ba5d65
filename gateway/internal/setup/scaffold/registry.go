package scaffold

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/dryrun"
	"forebay/gateway/internal/setup/tomldoc"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/registry"
)

const registryName = "main"

// registryAccess is what --registry says. It is empty without that flag.
type registryAccess struct {
	keys    []tomldoc.Entry
	secrets []file
}

func parseRegistry(address string) (r registryAccess, _ error) {
	if address == "" {
		return r, nil
	}
	settings, err := dryrun.ParseRegistry(address)
	if err != nil {
		return r, usageError{err}
	}
	r.keys = []tomldoc.Entry{tomldoc.List("urls", settings.URLs...)}
	if settings.User != "" || settings.Password != "" {
		r.secrets = []file{secret("schema-registry.password", string(settings.Password))}
		r.keys = append(r.keys, tomldoc.Text("user", settings.User), r.secrets[0].reference("password"))
	}
	return r, nil
}

func (r registryAccess) table() tomldoc.Table {
	return tomldoc.Table{Name: "registries." + registryName, Entries: r.keys}
}

// askRegistry finds out whether the records are change events, and otherwise which types they have.
func (p *plan) askRegistry(ctx context.Context, n census) (err error) {
	if rec := n.lastFramed; rec != nil && p.Records == "" {
		client := registry.New(registryName, p.source.Registries[registryName])
		if p.content.form, err = formOfSchema(ctx, client, rec); err != nil {
			return err
		}
		p.content.debeziumTypes = hasDebeziumTypes(client, rec)
	}
	if p.content.form != Registry {
		return nil
	}
	types, err := p.recordTypes(ctx)
	if err != nil {
		return err
	}
	p.content.lacksFields = p.content.hasValues && len(types) == 0
	if len(types) > 1 && p.to.hasTables() && !p.hasManyTables() {
		p.warn(`the topic contains the record types %q, which will all be written to table %s. To use one table per type, set table = "{lower(recordType)}"`,
			types, p.table())
	}
	return nil
}

// recordTypes returns the sorted types of the sampled records that have fields.
func (p *plan) recordTypes(ctx context.Context) ([]string, error) {
	program, err := mapping.Compile(sinks.Mapping{
		Fields: sinks.FieldsRegistry, Registries: p.source.Registries, Columns: []sinks.Column{{Name: "type", Value: "recordType"}},
	})
	if err != nil {
		return nil, err
	}
	types, rows := map[string]bool{}, sinks.Rows{ColumnsOnly: true}
	for i := range p.records {
		if _, err := sinks.ApplyAll(ctx, program, &p.records[i], &rows); err != nil { // the step try reports refused records
			return nil, err
		}
		if len(rows.List) > 0 {
			types[string(rows.List[0].Cells[0].Bytes)] = true
		}
	}
	return slices.Sorted(maps.Keys(types)), nil
}

func formOfSchema(ctx context.Context, client *registry.Client, rec *record.Record) (Form, error) {
	ref, _ := schemaOf(rec)
	if err := client.FetchRef(ctx, ref); err != nil {
		return "", err
	}
	schema := client.CachedRef(ref)
	columns, _ := schema.Columns("") // a schema without fields is no envelope
	form := envelopeOf(func(field string) bool {
		return slices.ContainsFunc(columns, func(c *registry.Column) bool { return c.Name == field })
	}, Registry)
	if form != Registry && form != mongoDB && schema.Format != registry.Avro {
		return "", fmt.Errorf("the records are Debezium events in %v, but Forebay can unwrap only JSON and Avro events. Pass --records registry to store the complete envelopes", schema.Format)
	}
	return form, nil
}

// hasDebeziumTypes looks at the fields of a fetched Avro schema.
func hasDebeziumTypes(client *registry.Client, rec *record.Record) bool {
	ref, _ := schemaOf(rec)
	_, payload, err := registry.Split(string(rec.Value))
	if err != nil { // a header names the schema
		payload = string(rec.Value)
	}
	_, schema, err := client.CachedRef(ref).AppendConnect(nil, payload)
	if err != nil {
		return false
	}
	for i := range schema.Fields {
		if field := &schema.Fields[i]; strings.HasPrefix(field.Name, debeziumPrefix) && !field.IsNameImplied {
			return true
		}
	}
	return false
}
